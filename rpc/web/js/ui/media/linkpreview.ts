import type { Attachment } from "chat-client";
import { css, html, nothing } from "lit";
import { attachmentName } from "./file.ts";
import { icon } from "../core/icons.ts";

/** isLinkPreview is true for the attachments that rpc/linkpreview adds. */
export const isLinkPreview = (a: Attachment) => a.mediaType === "text/x-link-preview" && /^https?:/.test(a.uri);

/** withoutLinkPreview returns the attachments that an edit repeats. */
export const withoutLinkPreview = (attachments: Attachment[] = []) => attachments.filter((a) => !isLinkPreview(a));

/**
 * renderLinkPreview shows the title and the description of a page, and loads
 * nothing. A page can claim any title, so the host is that of the link which
 * opens. URL has it in Punycode, in which no letter looks like another one.
 */
export function renderLinkPreview(a: Attachment, url: URL) {
  const host = url.host.length > 48 ? `…${url.host.slice(-47)}` : url.host; // Its end names the owner.
  return html`<a class="card link-preview" part="link-preview" href=${url.href} title=${url.href} target="_blank"
    rel="noopener noreferrer ugc">
    <b dir="auto">${attachmentName(a)}</b>
    ${a.data ? html`<span dir="auto">${a.data}</span>` : nothing}
    <small>${icon("link")}<bdi dir="ltr">${host}</bdi></small>
  </a>`;
}

export const linkPreviewStyles = css`
  chat-attachments .link-preview {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 2px;
    padding: 8px 12px;
    color: inherit;
    line-height: 1.35;
    text-decoration: none;
    overflow-wrap: anywhere;
    outline-offset: -2px;
  }
  @media (hover) {
    chat-attachments .link-preview:hover {
      background: var(--side);
    }
  }
  chat-attachments .link-preview > :is(b, span) {
    display: -webkit-box;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 2;
    overflow: hidden;
  }
  chat-attachments .link-preview > b {
    font-size: 0.93em;
    font-weight: 600;
  }
  chat-attachments .link-preview > span {
    color: var(--soft);
    font-size: 0.87em;
  }
  chat-attachments .link-preview > small {
    display: flex;
    align-items: center;
    gap: 5px;
    margin-top: 2px;
    color: var(--accent);
    font-size: 0.82em;
  }
  chat-attachments .link-preview bdi {
    line-break: anywhere;
  }
  chat-attachments .link-preview svg {
    flex: none;
    width: 13px;
    height: 13px;
  }
`;
