import type { Event as ChatEvent, Mirror } from "chat-client";

/** sharedRoomOf returns the room whose members all receive an event, or "". */
export function sharedRoomOf({ kind }: ChatEvent): string {
  switch (kind.case) {
    case "message":
    case "messageAppended":
    case "memberChanged":
      return kind.value.roomId;
    case "messageChanged":
      return kind.value.message!.roomId;
    case "roomChanged":
      return kind.value.room!.id;
    default:
      return "";
  }
}

/**
 * changesAccess reports whether an event may change what the user can read. Call
 * it in a listener of the mirror, which has the old rules of a room until then.
 */
export function changesAccess(mirror: Mirror, { kind }: ChatEvent): boolean {
  switch (kind.case) {
    case "blocksChanged":
      return true;
    case "memberChanged":
      return kind.value.member?.name === mirror.user;
    case "roomChanged": {
      const { id, deleteTime, rules } = kind.value.room!;
      return !!deleteTime || !rules?.hideHistory !== !mirror.get(id)?.room.rules?.hideHistory;
    }
    default:
      return false;
  }
}

/** The milliseconds for which the page rests after it has drawn a large room. */
const restTime = 100;

/**
 * DrawLimiter merges the changes of lively rooms. A page that drew each of 50
 * messages a second would have no time for its user, and a slow device would
 * fall further and further behind. So the page rests after it has drawn an
 * event of a large room. The events of other rooms never wait.
 */
export class DrawLimiter {
  #mirror: Mirror;
  #draw: () => void;
  #isResting = false;
  #hasChanges = false; // that wait for the end of the rest

  /** draw plans a drawing for the next frame. */
  constructor(mirror: Mirror, draw: () => void) {
    this.#mirror = mirror;
    this.#draw = draw;
  }

  /** add takes a change of the mirror, and the event that has caused it. */
  add(event?: ChatEvent) {
    const isLarge = !!event && this.#mirror.isLarge(sharedRoomOf(event));
    // Each drawing moves the read marker, which is a change without an event.
    if (this.#isResting && (isLarge || !event)) this.#hasChanges = true;
    else if (isLarge) void this.#drawAndRest();
    else this.#draw();
  }

  async #drawAndRest() {
    this.#isResting = true;
    do {
      this.#hasChanges = false;
      this.#draw();
      await waitForFrame();
      await new Promise((resolve) => setTimeout(resolve, restTime));
    } while (this.#hasChanges);
    this.#isResting = false;
  }
}

/** waitForFrame ends after the next frame, or soon if the page gets none. */
function waitForFrame(): Promise<void> {
  return new Promise((resolve) => {
    if (!document.hidden) requestAnimationFrame(() => setTimeout(resolve));
    setTimeout(resolve, 5 * restTime);
  });
}
