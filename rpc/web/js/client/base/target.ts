/** toRoom returns the target of a message to a room. */
export const toRoom = (id: string) => ({ to: { case: "roomId", value: id } }) as const;

/**
 * toKey returns the target of a message to the room with a key of the
 * application, such as "order:4711". The user must be a member.
 */
export const toKey = (key: string) => ({ to: { case: "roomKey", value: key } }) as const;

/**
 * toUser returns the target of a message to another user. The first message
 * creates the direct room of the two users.
 */
export const toUser = (name: string) => ({ to: { case: "user", value: name } }) as const;

/**
 * toThread returns the target of a reply in the thread of a message. The first
 * reply creates the thread.
 */
export const toThread = (roomId: string, seq: bigint) =>
  ({ to: { case: "threadRoot", value: { roomId, seq } } }) as const;
