import { css } from "lit";

export const styles = css`
  chat-admin-view {
    --margin: max(16px, 50% - 28rem);
    display: block;
    container-type: inline-size;
  }
  .bar {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 28px;
    padding: 0 var(--margin);
    border-bottom: 1px solid var(--line);
    background: var(--side);
  }
  nav {
    display: flex;
    flex: auto;
    gap: 22px;
    overflow-x: auto;
  }
  nav button {
    flex: none;
    padding: 15px 0;
    color: var(--soft);
    font-weight: 550;
    outline-offset: -2px;
  }
  nav button:is(:hover, [aria-current="page"]) {
    color: var(--ink);
  }
  nav [aria-current="page"] {
    box-shadow: inset 0 -2px var(--accent);
  }

  .section,
  .loader,
  .list > .report {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 14px;
  }
  .section {
    padding: 26px var(--margin) 48px;
    overflow-wrap: anywhere;
  }
  .section > header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: 10px;
    min-height: 38px;
  }
  .section h2 {
    font-size: 1.45em;
    letter-spacing: -0.01em;
    outline: none;
    scroll-margin-top: 100px;
  }
  .section small {
    color: var(--soft);
    font-size: 0.87em;
  }
  .loader > h3 {
    margin: 12px 0 -4px;
  }
  select.filter {
    justify-self: start;
    width: auto;
  }
  .buttons {
    display: flex;
    flex-wrap: wrap;
    justify-content: flex-end;
    gap: 8px;
  }
  .buttons:not(:has(*)),
  .section:has(.denied) :is(.buttons, .filter) {
    display: none;
  }
  .button.link {
    flex: none;
    padding: 4px 0;
    border: 0;
    color: var(--accent);
  }
  .button.link:enabled:hover {
    background: none;
    text-decoration: underline;
  }
  .tag.bad {
    color: var(--bad);
  }
  .tag.warn {
    color: var(--warn);
  }
  .dialog [name="token"] {
    font-family: var(--mono);
    word-break: break-all;
  }

  .notice {
    padding: 14px 16px;
    border-radius: calc(var(--radius) * 1.5);
    background: var(--side);
    color: var(--soft);
  }
  .loader > .waiting {
    position: sticky;
    bottom: 16px;
    animation: late 1.5s step-end !important;
  }
  .loader > .waiting > .notice {
    border: 1px solid var(--warn);
  }
  @keyframes late {
    from {
      visibility: hidden;
      position: absolute;
    }
  }

  .list,
  .health {
    border: 1px solid var(--line);
    border-radius: calc(var(--radius) * 1.5);
    background: var(--raised);
  }
  .list > li {
    display: flex;
    align-items: center;
    gap: 12px;
    padding: 10px 16px;
  }
  .list > li + li {
    border-top: 1px solid var(--line);
  }
  .list > li > :first-child {
    flex: 1;
    min-width: 0;
    overflow: clip;
  }
  .list .name {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 6px;
    font-weight: 600;
  }
  .list :is(div, blockquote) > small {
    display: block;
  }
  .list small > span + span::before {
    content: " · ";
  }
  .value {
    display: flex;
    flex: none;
    align-items: baseline;
    gap: 0 20px;
  }
  .health {
    --state: var(--online);
    padding: 14px 16px;
  }
  .health.warn {
    --state: var(--warn);
  }
  .health.bad {
    --state: var(--bad);
  }
  .health p {
    font-weight: 600;
  }
  .health p::before {
    content: "";
    display: inline-block;
    width: 10px;
    height: 10px;
    margin-inline-end: 8px;
    border-radius: 50%;
    background: var(--state);
  }

  .list > .report {
    gap: 10px;
    padding: 16px;
  }
  .report :is(h3, b) {
    font-weight: 600;
  }
  .report .text {
    max-height: 12rem;
    overflow: auto;
    white-space: pre-wrap;
  }
  blockquote {
    margin: 0;
    padding: 8px 12px;
    border-inline-start: 3px solid var(--line);
  }
  blockquote > small {
    margin-top: 6px;
  }
  blockquote > .link {
    display: block;
    max-width: 100%;
  }
  blockquote.reported {
    border-color: var(--bad);
    background: var(--side);
  }
  summary {
    width: fit-content;
    padding-block: 3px;
    color: var(--accent);
    font-size: 0.9em;
    cursor: pointer;
  }

  @container (width < 46rem) {
    .bar {
      justify-content: space-between;
    }
    nav {
      order: 1;
      justify-content: space-between;
      gap: 8px;
      width: 100%;
      font-size: 0.93em;
    }
    nav button {
      padding: 11px 0;
    }
    .section {
      padding-top: 16px;
    }
    .section .buttons > .button {
      flex: auto;
      text-align: center;
    }
    .list small > span {
      display: block;
    }
    .list small > span + span::before {
      content: none;
    }
    .value {
      flex-direction: column;
      align-items: end;
    }
  }
`;
