// Cameras write the place, the time and the device into their files. Drawing a
// photo on a canvas would remove these data, but also quality, colors and
// animation. So this module copies the parts of a file that a decoder needs,
// byte for byte, and leaves all other parts out.

import { canMakeBlob, readBlob, toContent, type Bytes, type Content } from "../base/blob.ts";
import { ChatError } from "../base/errors.ts";
import { concat } from "../transport/watchdog.ts";

/**
 * removeMetadata returns a JPEG, PNG, WebP, GIF, HEIC or AVIF image without its
 * EXIF, XMP and IPTC data, comments and appended files, and an MP4 or QuickTime
 * video without its tags. The orientation and the color profile stay. The first
 * bytes decide the format, and files of other formats are returned unchanged.
 *
 * Corrupt files lose what follows the corruption, or fail with a RangeError.
 * A file whose location would remain fails with LOCATION_NOT_REMOVED.
 */
export async function removeMetadata(file: Blob): Promise<Content> {
  const head = text(await readBlob(file, 0, 64), 0, 64);
  const clean = formats.find(([signature]) => signature.test(head))?.[1];
  if (clean) {
    // Firefox looks for the format only in the first part of a blob, so the
    // parts are joined.
    const joined = concat(clean(await readBlob(file)));
    const { type } = file;
    return { body: canMakeBlob() ? new Blob([joined], { type }) : joined, size: joined.length, type };
  }

  if (await mayHaveLocation(file, head)) throw locationRemains("a photo of this format; convert it to JPEG");

  const isVideo = /^\0\0..ftyp(?!M4[AB])/s.test(head); // not music
  if (isVideo && !canMakeBlob()) throw locationRemains("a video in this runtime; remove it yourself");
  return toContent(isVideo ? await cleanVideo(file) : file);
}

const locationRemains = (what: string) =>
  new ChatError("LOCATION_NOT_REMOVED", `the client cannot remove the location from ${what}, or set keepMetadata`);

/**
 * mayHaveLocation is for the photos that this module cannot clean. Most raw
 * photos are TIFF files, whose first directory shows whether they have GPS data
 * or XMP data with a location. The formats CR3 and RAF, and the container of
 * JPEG XL, always count as having one.
 */
async function mayHaveLocation(file: Blob, head: string): Promise<boolean> {
  if (/^(\0\0..ftypcrx|FUJIFILMCCD-RAW|\0\0\0\x0cJXL )/s.test(head)) return true;
  if (!/^(II[*U]\0|MM\0\*|IIR[OS]\x08\0|MMOR\0)/.test(head)) return false;

  const isLittle = head[0] === "I";
  const start = view(bytes(head)).getUint32(4, isLittle);
  const directory = view(await readBlob(file, start, start + 2 + 12 * 0xffff));
  for (let i = 0; i < directory.getUint16(0, isLittle); i++) {
    const tag = directory.getUint16(2 + 12 * i, isLittle);
    if (tag === gpsTag) return true;
    if (tag !== xmpTag) continue;

    const size = directory.getUint32(6 + 12 * i, isLittle);
    const at = directory.getUint32(10 + 12 * i, isLittle);
    if (new TextDecoder().decode(await readBlob(file, at, at + size)).includes("GPSLatitude")) return true;
  }
  return false;
}

const gpsTag = 0x8825;
const xmpTag = 0x2bc;

const formats: [RegExp, (b: Bytes) => Bytes[]][] = [
  [/^\xff\xd8\xff/, cleanJPEG],
  [/^\x89PNG\r\n\x1a\n/, cleanPNG],
  [/^RIFF....WEBP/s, cleanWebP],
  [/^GIF8[79]a/, cleanGIF],
  [/^\0\0..ftyp(....)*(avi[fs]|hei[cx]|m[is]f[12])/s, cleanHEIF],
];

const text = (b: Bytes, at: number, length: number) => String.fromCharCode(...b.subarray(at, at + length));
const bytes = (s: string) => Uint8Array.from(s, (c) => c.charCodeAt(0));
const view = (b: Bytes) => new DataView(b.buffer, b.byteOffset, b.length);

/** readOrientation returns the orientation in EXIF data. 1 is upright. */
function readOrientation(exif: Bytes): number {
  const tiff = view(exif.subarray(text(exif, 0, 4) === "Exif" ? 6 : 0));
  try {
    const isLittle = tiff.getUint8(0) === 0x49;
    const directory = tiff.getUint32(4, isLittle);
    for (let i = 0; i < tiff.getUint16(directory, isLittle); i++) {
      const entry = directory + 2 + 12 * i;
      if (tiff.getUint16(entry, isLittle) !== 0x112) continue;
      const orientation = tiff.getUint16(entry + 8, isLittle);
      return orientation >= 1 && orientation <= 8 ? orientation : 1;
    }
  } catch {
    // Browsers also show a photo with corrupt EXIF data upright.
  }
  return 1;
}

/** newEXIF returns 26 bytes of EXIF data that have only an orientation. */
const newEXIF = (orientation: number) =>
  `MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0${String.fromCharCode(orientation)}\0\0\0\0\0\0`;

function cleanJPEG(b: Bytes): Bytes[] {
  const parts = [b.subarray(0, 2)];
  for (let at = findMarker(b, 2); at + 4 <= b.length && b[at + 1] !== 0xd9;) {
    const marker = b[at + 1];
    const end = at + 2 + view(b).getUint16(at + 2);
    const next = findMarker(b, end);
    const name = text(b, at + 4, 5);
    const describesColors = (marker === 0xe2 && name === "ICC_P") || (marker === 0xee && name === "Adobe");

    if (marker === 0xda) {
      parts.push(b.subarray(at, next)); // The pixels follow this segment.
    } else if (marker < 0xe0 || describesColors) {
      parts.push(b.subarray(at, end));
    } else if (marker === 0xe0 && name === "JFIF\0" && end >= at + 18) {
      parts.push(bytes(`\xff\xe0\0\x10${text(b, at + 4, 12)}\0\0`)); // without its preview
    } else if (marker === 0xe1 && name === "Exif\0") {
      const orientation = readOrientation(b.subarray(at + 4, end));
      if (orientation > 1) parts.push(bytes(`\xff\xe1\0\x22Exif\0\0${newEXIF(orientation)}`));
    }
    at = next;
  }

  // Phones append further images and videos, which have their own metadata.
  return [...parts, bytes("\xff\xd9")];
}

/** findMarker returns the start of the next segment of a JPEG, or its end. */
function findMarker(b: Bytes, from: number): number {
  for (let at = b.indexOf(0xff, from); at >= 0; at = b.indexOf(0xff, at + 1)) {
    const marker = b[at + 1];
    const isRestartOrStart = marker >= 0xd0 && marker <= 0xd8;
    if (marker >= 0xc0 && marker < 0xff && !isRestartOrStart) return at;
  }
  return b.length;
}

/** These chunks of a PNG have its pixels, colors, density and animation. */
const pngChunks = /IHDR|PLTE|IDAT|IEND|CgBI|tRNS|gAMA|cHRM|sRGB|iCCP|cICP|mDCV|cLLI|sBIT|bKGD|pHYs|acTL|fcTL|fdAT/;

function cleanPNG(b: Bytes): Bytes[] {
  const parts = [b.subarray(0, 8)];
  for (let at = 8, type = ""; at + 12 <= b.length && type !== "IEND";) {
    const end = at + 12 + view(b).getUint32(at);
    type = text(b, at + 4, 4);
    if (pngChunks.test(type)) parts.push(b.subarray(at, end));
    if (type === "eXIf") {
      const chunk = bytes(`\0\0\0\x1aeXIf${newEXIF(readOrientation(b.subarray(at + 8, end)))}\0\0\0\0`);
      view(chunk).setUint32(chunk.length - 4, crc32(chunk.subarray(4, -4)));
      parts.push(chunk);
    }
    at = end;
  }
  return parts;
}

function crc32(b: Bytes): number {
  let crc = ~0;
  for (const byte of b) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc;
}

function cleanWebP(b: Bytes): Bytes[] {
  const parts = [b.subarray(0, 12)];
  const fileEnd = Math.min(b.length, 8 + view(b).getUint32(4, true));
  for (let at = 12; at + 8 <= fileEnd;) {
    const size = view(b).getUint32(at + 4, true);
    const end = at + 8 + size + (size % 2);
    const chunk = b.subarray(at, end);
    at = end;

    const type = text(chunk, 0, 4);
    if (type === "VP8X") chunk[8] &= ~4; // This flag announces XMP.
    if (/VP8[ LX]|ALPH|ANIM|ANMF|ICCP/.test(type)) parts.push(chunk);
    if (type === "EXIF") parts.push(bytes(`EXIF\x1a\0\0\0${newEXIF(readOrientation(chunk.subarray(8)))}`));
  }

  const size = parts.reduce((sum, part) => sum + part.length, 0);
  view(b).setUint32(4, size - 8, true);
  return parts;
}

function cleanGIF(b: Bytes): Bytes[] {
  const paletteSize = (flags: number) => (flags & 0x80 ? 6 << (flags & 7) : 0);
  let at = 13 + paletteSize(b[10]);
  const parts = [b.subarray(0, at)];

  while (b[at] === 0x21 || b[at] === 0x2c) {
    const start = at;
    const isFrame = b[at] === 0x2c;
    const isNeeded = isFrame || b[at + 1] === 0xf9 || /NETSCAPE|ICCRGBG1/.test(text(b, at + 3, 8));

    at += isFrame ? 11 + paletteSize(b[at + 9]) : 2;
    while (b[at]) at += 1 + b[at];
    at++;
    if (isNeeded) parts.push(b.subarray(start, at));
  }
  return [...parts, bytes(";")];
}

// HEIC, AVIF, MP4 and QuickTime consist of nested boxes, which refer to
// positions in the file. So metadata is overwritten here, and nothing moves.

interface Box {
  type: string;
  start: number;
  body: number; // where the content starts
  end: number;
}

/** readBox reads the header b of a box at start, which must end by limit. */
function readBox(b: Bytes, start: number, limit: number): Box {
  const size = view(b).getUint32(0);
  const body = start + (size === 1 ? 16 : 8);
  let end = start + size;
  if (size === 0) end = limit;
  if (size === 1) end = start + Number(view(b).getBigUint64(8));
  return { type: text(b, 4, 4), start, body, end: end < body ? limit : Math.min(end, limit) };
}

function listBoxes(b: Bytes, start: number, end: number): Box[] {
  const boxes: Box[] = [];
  for (let at = start; at + 8 <= end; at = boxes.at(-1)!.end) boxes.push(readBox(b.subarray(at), at, end));
  return boxes;
}

function eraseBox(b: Bytes, box: Box) {
  b.fill(0, box.body, box.end).set(bytes("free"), box.start + 4);
}

/** eraseTags erases the boxes with tags, such as the place of a video. */
function eraseTags(b: Bytes, boxes: Box[], depth = 0) {
  for (const box of boxes) {
    if (/udta|meta|uuid/.test(box.type)) eraseBox(b, box);
    else if (/moov|trak/.test(box.type) && depth < 2) eraseTags(b, listBoxes(b, box.body, box.end), depth + 1);
  }
}

/** cleanVideo reads only the boxes with tags, because a video can be huge. */
async function cleanVideo(file: Blob): Promise<Blob> {
  const parts: BlobPart[] = [];
  let copied = 0;
  // A recording in fragments has thousands of boxes, and its tags before them.
  for (let at = 0, count = 0; at + 8 <= file.size && count < 100; count++) {
    const { type, end } = readBox(await readBlob(file, at, at + 16), at, file.size);
    if (/moov|udta|meta|uuid/.test(type)) {
      const b = await readBlob(file, at, end);
      eraseTags(b, listBoxes(b, 0, b.length));
      parts.push(file.slice(copied, at), b);
      copied = end;
    }
    at = end;
  }
  return new Blob([...parts, file.slice(copied)], { type: file.type });
}

function cleanHEIF(b: Bytes): Bytes[] {
  for (const box of listBoxes(b, 0, b.length)) {
    if (box.type === "meta") eraseItems(b, listBoxes(b, box.body + 4, box.end));
    else if (box.type === "moov") eraseTags(b, [box]);
    else if (!/ftyp|mdat|mini/.test(box.type)) eraseBox(b, box); // such as an appended video
  }
  return [b];
}

/** eraseItems overwrites the EXIF and XMP items among the boxes of meta. */
function eraseItems(b: Bytes, meta: Box[]) {
  const [info, locations, data] = ["iinf", "iloc", "idat"].map((type) => meta.find((box) => box.type === type));
  if (!info || !locations) return;

  let at = 0;
  const next = (size: number) => {
    let value = 0;
    for (let i = 0; i < size; i++) value = value * 256 + view(b).getUint8(at + i);
    at += size;
    return value;
  };

  const types = new Map<number, string>();
  for (const { body } of listBoxes(b, info.body + (b[info.body] ? 8 : 6), info.end)) {
    at = body + 4;
    const id = next(b[body] < 3 ? 2 : 4);
    types.set(id, text(b, at + 2, 4));
  }

  const version = b[locations.body];
  at = locations.body + 4;
  const sizes = next(2);
  const [offsetSize, lengthSize, baseSize, indexSize] = [12, 8, 4, 0].map((shift) => (sizes >> shift) & 15);
  if (!lengthSize) return; // The file is one item.

  for (let items = next(version < 2 ? 2 : 4); items > 0; items--) {
    const type = types.get(next(version < 2 ? 2 : 4));
    const constructionMethod = version ? next(2) : 0;
    const origin = constructionMethod === 1 ? (data?.body ?? b.length) : 0;
    at += 2;
    const base = origin + next(baseSize);

    for (let extents = next(2); extents > 0; extents--) {
      at += version ? indexSize : 0;
      const start = base + next(offsetSize);
      const item = b.subarray(start, start + next(lengthSize));

      // Some decoders reject an image with an item that is not valid.
      if (type === "mime") item.fill(0x20).set(bytes(`<x:xmpmeta xmlns:x="adobe:ns:meta/"/>`).subarray(0, item.length));
      if (type !== "Exif") continue;
      const orientation = item.length < 4 ? 1 : readOrientation(item.subarray(4 + view(item).getUint32(0)));
      item.fill(0).set(bytes(`\0\0\0\0${newEXIF(orientation)}`).subarray(0, item.length));
    }
  }
}
