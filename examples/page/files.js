import { isStoredFile } from "/chat/client.js";
import { showError } from "./dialog.js";
import { h, icon } from "./dom.js";
import { attachmentName, fileLink } from "./text.js";

/** The largest width and height of an image in a message, in pixels. */
const maxSide = 320;

let chat;

/** startFiles sets the client that the other functions use. */
export function startFiles(client) {
  chat = client;
}

/** chooseFile lets the user choose a file, and then calls run with it. */
export function chooseFile(accept, run) {
  h("input", { type: "file", accept, onchange: ({ target }) => target.files[0] && run(target.files[0]) }).click();
}

export function chooseAvatar() {
  const update = async (file) => chat.accounts.updateAccount({ avatarUri: (await chat.files.upload(file)).uri });
  chooseFile("image/*", (file) => update(file).catch(showError));
}

/**
 * createFile returns the element for an attachment. A stored file is a button
 * that saves it, and shows an image if the browser can.
 */
export function createFile(a) {
  if (!isStoredFile(a.uri)) return fileLink(a);
  const name = attachmentName({ name: a.name || "file" });
  const label = () => [icon("file"), h("bdi", {}, name), h("small", {}, formatSize(Number(a.sizeBytes)))];
  const onclick = () => chat.files.save(a.uri).catch(showError);
  const button = h("button", { type: "button", className: "file", title: `Save ${name}`, onclick }, ...label());
  if (!/^image\/(png|jpeg|gif|webp|avif)$/.test(a.mediaType)) return button;
  // The size is known in advance, so that the list does not jump.
  const [width, height] = a.width && a.height ? [a.width, a.height] : [maxSide, 0.75 * maxSide];
  const scale = Math.min(1, maxSide / width, maxSide / height);
  const props = { alt: name, loading: "lazy", width: Math.ceil(scale * width), height: Math.ceil(scale * height) };
  const image = createImage(a.uri, props, () => button.replaceChildren(...label()));
  image.style.aspectRatio = `${props.width} / ${props.height}`; // A narrow window also reduces the height.
  button.replaceChildren(image);
  return button;
}

/** createImage returns an <img>, and passes it to onError if it fails. */
export function createImage(uri, props, onError) {
  const img = h("img", props);
  chat.files.show(img, uri, { onError: () => onError(img) });
  return img;
}

const formatSize = (bytes) => (bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${(bytes / 1e6).toFixed(1)} MB`);
