import { css } from "lit";

/**
 * bubbleStyles changes the rows of messageStyles for layout="bubbles": a text
 * is in a bubble, and the user's own messages are on the other side.
 */
export const bubbleStyles = css`
  .bubbles .row > .message {
    --bubble: var(--chat-bubble, var(--hover));
    display: flex;
    flex-direction: column;
    align-items: flex-start;
    padding-inline: calc(var(--gutter) + 38px) max(12%, var(--gutter) + 38px);
    background: none;
  }
  .bubbles .row.own > .message {
    --bubble: var(--chat-own-bubble, color-mix(in srgb, var(--accent) 16%, var(--paper)));
    align-items: flex-end;
    padding-inline: max(12%, var(--gutter) + 38px) var(--gutter);
  }
  .bubbles .message > * {
    max-width: 100%;
  }
  .bubbles .message > .body {
    max-width: min(100% + 8px, 42em);
  }
  .bubbles .message > .body:has(chat-code, .card, chat-attachments) {
    width: calc(100% + 8px);
  }
  .bubbles .message > .avatar {
    --size: 30px;
    top: 24px;
  }
  .bubbles .row.starts:not(.own) > .message {
    min-height: 54px;
  } /* for the avatar */
  .bubbles .message > .head {
    padding: 0 4px 2px;
    font-size: 0.87em;
    font-weight: 600;
  }
  .bubbles .message > .head time {
    font-size: 0.9em;
  }
  .bubbles .message > time {
    top: 9px;
    width: calc(var(--gutter) + 36px);
  }
  .bubbles .message > .quote {
    width: auto;
  }
  .bubbles .own > .message > .avatar,
  .bubbles .own .head .person {
    display: none;
  }
  .bubbles .own chat-attachments {
    justify-items: end;
  }
  .bubbles .own chat-content {
    display: grid;
    grid-template-columns: minmax(0, auto);
    justify-content: end;
  }
  .bubbles chat-content:has(> .text > :not(.large)),
  .bubbles .deleted .body {
    width: fit-content;
    max-width: 100%;
    padding: 7px 13px;
    border-radius: calc(var(--radius) * 1.8);
    background: var(--bubble);
  }
  .bubbles .deleted .message > .body {
    margin: 0;
  }
  .bubbles .own chat-content:has(> .text) {
    margin-inline-start: auto;
  }
  .bubbles .row.starts:not(.own) chat-content {
    border-start-start-radius: calc(var(--radius) * 0.5);
  }
  .bubbles .row.starts.own chat-content {
    border-start-end-radius: calc(var(--radius) * 0.5);
  }

  /* Files and their caption are one bubble, which is as wide as the files. */
  .bubbles .row > .message > .body:has(> chat-attachments > *):has(> chat-content > .text) {
    display: flex;
    flex-direction: column-reverse;
    width: fit-content;
    min-width: min(100%, 13em);
    max-width: 100%;
    margin: 0;
    padding: 4px;
    border-radius: calc(var(--radius) * 1.5);
    background: var(--bubble);
  }
  .bubbles .row .body:has(> chat-attachments > *) > chat-content:has(> .text) {
    display: block;
    width: auto;
    margin: 0;
    padding: 5px 9px 3px;
    background: none;
    contain: inline-size;
  }
  .bubbles .row .body > chat-content:has(> .text) + chat-attachments {
    justify-items: center;
    margin: 0;
  }
  /* A narrow photo is cropped to fill the bubble. */
  .bubbles .row chat-content:has(> .text) + chat-attachments > .photo {
    min-width: 100% !important;
    max-height: 300px;
  }
  .bubbles .row chat-content:has(> .text) + chat-attachments > .photo > * {
    object-fit: cover;
  }
`;
