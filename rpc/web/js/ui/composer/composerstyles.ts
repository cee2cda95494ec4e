import { css } from "lit";

/** composerStyles has the look of the composer and of its files. */
export const composerStyles = css`
  /* Each part scrolls before the composer takes the place of the messages. */
  chat-composer {
    position: relative;
    display: flex;
    flex-direction: column;
    flex: none;
    min-width: 0;
    max-height: 60%;
    padding: 0 var(--gutter);
  }
  chat-composer form {
    display: flex;
    flex-direction: column;
    min-height: 44px;
    border: 1px solid color-mix(in srgb, var(--ink) 22%, var(--paper));
    border-radius: calc(var(--radius) * 1.5);
    background: var(--raised);
  }
  chat-composer form:has(textarea:focus) {
    border-color: var(--accent);
    box-shadow: 0 0 0 1px var(--accent);
  }
  chat-composer form:has(textarea:disabled) {
    border-color: var(--line);
    background: var(--side);
  }
  /* The page's notice replaces our reason, and the field unless it has a draft. */
  chat-composer:has(> chat-addition slot) .rejection,
  chat-composer:has(.mute) form.blank,
  chat-composer > chat-addition:has(slot) + form.blank {
    display: none;
  }
  chat-composer .mute {
    max-height: 9em;
    margin-bottom: 4px;
    padding: 9px 12px;
    overflow: hidden auto;
    border: 1px solid var(--line);
    border-radius: calc(var(--radius) * 1.5);
    background: var(--side);
    overflow-wrap: anywhere;
  }
  chat-composer .mute div {
    color: var(--soft);
    font-size: 0.9em;
  }
  chat-composer > slot {
    display: flex;
    flex: none;
    flex-wrap: wrap;
    gap: 0 6px;
  }
  chat-composer > ::slotted(*) {
    margin-block: 2px 8px;
  }
  chat-composer small {
    color: var(--soft);
    font-size: 0.83em;
  }
  chat-composer .line {
    display: flex;
    align-items: flex-end;
    gap: 2px;
    min-height: 42px;
    padding: 5px;
  }
  chat-composer .send {
    margin-inline-start: 2px;
  }
  chat-composer .line .icon.send:enabled {
    background: var(--accent);
    color: var(--on-accent);
  }
  chat-composer .line .icon.record {
    margin-inline-start: 2px;
    background: var(--tint);
    color: var(--accent);
  }
  chat-composer .line .record + .icon.send {
    display: none;
  }
  chat-composer .link {
    color: var(--accent);
    font-weight: 600;
  }
  chat-composer .link:hover {
    text-decoration: underline;
  }

  /* Only Chromium lets a textarea grow. So a hidden copy sets its height. */
  chat-composer .grow {
    position: relative;
    flex: 1;
    align-self: stretch;
    min-width: 0;
    overflow: hidden;
  }
  chat-composer :is(.copy, textarea) {
    padding: 5px 6px;
    line-height: 1.47;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  chat-composer .copy {
    min-height: 32px;
    max-height: 15em;
    overflow: hidden;
    visibility: hidden;
  }
  chat-composer .copy::after {
    content: attr(data-text) " ";
  }
  chat-composer .grow textarea {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    margin: 0;
    border: 0;
    outline: 0;
    background: none;
    resize: none;
  }
  chat-composer textarea:placeholder-shown {
    overflow: hidden;
  }
  /* A textarea cuts its placeholder within a letter, so the copy shows it. */
  chat-composer textarea::placeholder {
    opacity: 0;
    white-space: nowrap;
  }
  chat-composer .copy.empty {
    visibility: inherit;
    color: var(--soft);
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  /* The user must be able to read the whole reason for a disabled field. */
  chat-composer .copy.empty:has(+ :disabled) {
    white-space: normal;
  }
  @media (forced-colors: active) {
    chat-composer form:focus-within {
      outline: 2px solid;
    }
  }

  /* Safari zooms into a field with a smaller font. */
  @media (pointer: coarse) {
    chat-composer .grow {
      font-size: max(1em, 16px);
    }
    chat-composer .grow :is(.copy, textarea) {
      min-height: 44px;
      padding-block: 10px;
    }
    chat-composer form .line {
      gap: 0;
      padding: 2px;
    }
    chat-composer .grow:first-child {
      margin-inline-start: 6px;
    }
    /* A button looks smaller than the area that a finger can hit. */
    chat-composer .line .icon {
      border: 3px solid transparent;
      border-radius: calc(var(--radius) + 3px);
      background-clip: padding-box !important;
    }
  }

  chat-composer .subject {
    display: flex;
    align-items: center;
    gap: 8px;
    padding-block: 2px;
    padding-inline: 12px 5px;
    color: var(--soft);
    font-size: 0.87em;
  }
  chat-composer form .subject {
    border-bottom: 1px solid var(--line);
  }
  chat-composer .subject svg {
    width: 16px;
    height: 16px;
  }
  chat-composer .subject .icon {
    padding: 6px 8px;
  }
  chat-composer .subject p {
    display: flex;
    gap: 8px;
    flex: 1;
    min-width: 0;
  }
  chat-composer .subject b {
    flex: none;
    max-width: 100%;
    color: var(--ink);
    font-weight: 600;
  }
  chat-composer .notice p {
    padding: 0 2px 6px;
  }

  chat-composer .uploads {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    padding: 8px 8px 0;
  }
  chat-composer form .uploads {
    overflow-y: auto;
  }
  chat-composer .upload {
    display: flex;
    align-items: center;
    gap: 8px;
    flex: 1 1 200px;
    min-width: 0;
    max-width: 280px;
    padding: 5px;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--paper);
  }
  chat-composer .upload.failed {
    flex-basis: 400px;
    max-width: 566px;
    border-color: var(--bad);
  }
  chat-composer .upload > div {
    display: grid;
    flex: 1;
    min-width: 0;
    line-height: 1.3;
  }
  chat-composer .upload div > bdi {
    justify-self: start;
    max-width: 100%;
    font-size: 0.9em;
    font-weight: 550;
  }
  chat-composer .upload .error {
    font-size: 1em;
    overflow-wrap: anywhere;
  }
  chat-composer .upload .icon svg {
    width: 16px;
    height: 16px;
  }
  chat-composer .preview {
    position: relative;
    display: grid;
    place-items: center;
    flex: none;
    width: 40px;
    height: 40px;
    overflow: hidden;
    border-radius: calc(var(--radius) * 0.6);
    background: var(--tint);
    color: var(--accent);
  }
  chat-composer .preview canvas {
    position: absolute;
    width: 100%;
    height: 100%;
    object-fit: cover;
  }
  chat-composer .size-choice {
    display: flex;
    flex: none;
    align-items: center;
    gap: 8px;
    width: fit-content;
    padding: 8px 10px 2px;
    color: var(--soft);
    font-size: 0.87em;
    cursor: pointer;
  }
  chat-composer .size-choice input {
    width: 18px;
    height: 18px;
    margin: 0;
    accent-color: var(--accent);
  }

  /* The line keeps its height, so that typing moves no message. */
  chat-composer .status {
    display: flex;
    justify-content: space-between;
    flex: none;
    gap: 12px;
    height: 2em;
    padding: 0 4px;
    color: var(--soft);
    font-size: 0.8em;
    line-height: 2em;
  }
  chat-composer .pause {
    flex: none;
    max-width: 100%;
    font-variant-numeric: tabular-nums;
  }
`;
