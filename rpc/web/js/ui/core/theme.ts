import { css } from "lit";

/**
 * theme has the colors and the styles that all elements share. The
 * application's page sets the variables that begin with --chat. The other
 * colors derive from them, so that a few variables give a complete look.
 */
export const theme = css`
  :host {
    display: block;
  }
  :host([hidden]),
  [hidden] {
    display: none !important;
  }

  /* A shadow root inherits the styles of the page, unless they are reset. */
  .frame {
    all: initial;
    color-scheme: inherit;
    visibility: inherit;
    pointer-events: inherit;
    interactivity: inherit;
    --size: 28px;
    --behind: initial;
    --paper: var(--chat-background, light-dark(#fff, #17181b));
    --ink: var(--chat-color, light-dark(#1d1e21, #e8e8ea));
    --accent: var(--chat-accent, light-dark(#0f6e63, #5cc6b6));
    --on-accent: var(--chat-on-accent, light-dark(#fff, #07211d));
    --bad: var(--chat-danger, light-dark(#b3261e, #ff9d93));
    --radius: var(--chat-radius, 8px);
    --mono: var(--chat-code-font, ui-monospace, SFMono-Regular, Menlo, Consolas, monospace);
    --side: color-mix(in srgb, var(--ink) 3.5%, var(--paper));
    --hover: color-mix(in srgb, var(--ink) 8%, var(--paper));
    --line: var(--chat-border-color, color-mix(in srgb, var(--ink) 13%, var(--paper)));
    --soft: color-mix(in srgb, var(--ink) 69%, var(--paper));
    --tint: color-mix(in srgb, var(--accent) 12%, var(--paper));
    --raised: light-dark(var(--paper), color-mix(in srgb, var(--ink) 6%, var(--paper)));
    --shadow: 0 8px 28px light-dark(#0002, #000c);
    --warn: light-dark(#8a5a00, #f0b64c);
    --online: light-dark(#1c9a6c, #4cd39b);
    display: block;
    position: relative;
    box-sizing: border-box;
    height: 100%;
    border-radius: inherit;
    font: var(--chat-font-size, 15px) / 1.45 var(--chat-font, system-ui, sans-serif);
    color: var(--ink);
  }
  .frame:focus-visible {
    outline-offset: -2px;
  }
  .frame * {
    box-sizing: border-box;
    scrollbar-width: thin;
  }
  h1,
  h2,
  h3,
  p,
  ul,
  ol {
    margin: 0;
    padding: 0;
    font-size: inherit;
  }
  ul,
  ol {
    list-style: none;
  }
  a {
    color: var(--accent);
    text-underline-offset: 2px;
  }
  :focus-visible {
    outline: 2px solid var(--accent);
    outline-offset: 1px;
  }
  svg {
    display: block;
    flex: none;
    width: 20px;
    height: 20px;
    fill: none;
    stroke: currentColor;
    stroke-width: 1.6;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  svg[data-directed]:dir(rtl) {
    scale: -1 1;
  }
  .spoken {
    position: absolute;
    width: 1px;
    height: 1px;
    overflow: hidden;
    clip-path: inset(50%);
    white-space: nowrap;
  }
  .ellipsis {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .file-name {
    display: flex;
    width: fit-content;
    max-width: 100%;
    overflow: hidden;
    font-weight: 550;
    white-space: nowrap;
  }
  .error {
    color: var(--bad);
    font-size: 0.9em;
  }
  .tag {
    padding: 0 6px;
    border-radius: 5px;
    background: var(--hover);
    color: var(--ink);
    font-size: 0.77em;
    font-weight: 600;
    white-space: nowrap;
  }

  button,
  input,
  textarea,
  select {
    font: inherit;
    color: inherit;
  }
  button {
    padding: 0;
    border: 0;
    background: none;
    text-align: inherit;
    cursor: pointer;
  }
  button:disabled {
    opacity: 0.45;
    cursor: default;
  }
  .icon {
    flex: none;
    padding: 6px;
    border-radius: var(--radius);
    color: var(--soft);
  }
  .button {
    padding: 7px 14px;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    font-weight: 550;
  }
  .button.primary {
    --fill: var(--accent);
    color: var(--on-accent);
  }
  .button.danger {
    --fill: var(--bad);
    color: light-dark(#fff, #2b0805);
  }
  .button:is(.primary, .danger) {
    border-color: transparent;
    background: var(--fill);
  }
  /* On a touch screen, :hover stays at the place of the last tap. */
  @media (hover) {
    .icon:enabled:hover {
      background: var(--hover);
      color: var(--ink);
    }
    .button:enabled:hover {
      background: var(--hover);
    }
    .button:is(.primary, .danger):enabled:hover {
      background: color-mix(in oklab, var(--fill), var(--ink) 14%);
    }
  }
  .field {
    width: 100%;
    min-width: 0;
    padding: 8px 11px;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--raised);
    outline-offset: -1px;
  }
  @media (pointer: coarse) {
    .field {
      font-size: max(1em, 16px);
    } /* iOS zooms into smaller ones */
    /* A finger needs 44 pixels. No rule of a single control may undercut that. */
    button,
    .field,
    [role="option"],
    label:has(> [type="checkbox"]) {
      min-height: 44px !important;
    }
    button,
    select {
      min-width: 44px !important;
      touch-action: manipulation;
    }
    .frame {
      -webkit-tap-highlight-color: #8882;
    }
    .icon > svg {
      margin: auto;
    }
  }
  ::-webkit-search-cancel-button {
    filter: grayscale(1);
  }
  ::placeholder {
    color: var(--soft);
  }

  .avatar {
    position: relative;
    display: grid;
    place-items: center;
    flex: none;
    width: var(--size);
    height: var(--size);
    border-radius: var(--chat-avatar-radius, 50%);
    background: light-dark(oklch(0.89 0.055 var(--hue)), oklch(0.41 0.065 var(--hue)));
    color: light-dark(oklch(0.38 0.09 var(--hue)), oklch(0.93 0.04 var(--hue)));
    font-size: calc(var(--size) * 0.44);
    font-weight: 600;
    line-height: 1;
    -webkit-user-select: none;
    user-select: none;
  }
  .avatar img {
    position: absolute;
    width: 100%;
    height: 100%;
    border-radius: inherit;
    object-fit: cover;
  }
  .avatar:is([data-presence="online"], [data-presence="away"])::after {
    content: "";
    position: absolute;
    inset-inline-end: -1px;
    bottom: -1px;
    box-sizing: border-box;
    width: 9px;
    height: 9px;
    border-radius: 50%;
    background: var(--online);
    box-shadow: 0 0 0 2px var(--behind, var(--paper));
  }
  .avatar[data-presence="away"]::after {
    border: 2px solid var(--warn);
    background: var(--behind, var(--paper));
  }
  .avatar.sign {
    background: none;
    color: var(--soft);
  }
  .avatar.sign svg {
    width: 17px;
    height: 17px;
  }

  /* A display name becomes shorter before the unique name does. */
  .person {
    display: inline-flex;
    align-items: baseline;
    gap: 0.35em;
    min-width: 0;
    max-width: 100%;
  }
  .person > bdi {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .person > .unique {
    flex: none;
    max-width: 70%;
    font-size: 0.87em;
    font-weight: 400;
    color: var(--soft);
  }

  /* A control that appears by itself ignores the click that was aimed at its predecessor. */
  .frame .sudden {
    animation: sudden 0.6s !important;
  }
  @keyframes sudden {
    from,
    to {
      pointer-events: none;
    }
  }

  @media (prefers-reduced-motion) {
    .frame * {
      animation: none !important;
      transition: none !important;
    }
  }
`;

/**
 * fillParent makes an element as high as its parent. If the parent has no height,
 * the frame gives the element one.
 */
export const fillParent = css`
  :host {
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr);
    height: 100%;
  }
  .frame {
    height: 560px;
    min-height: 100%;
    max-height: 100%;
  }
`;
