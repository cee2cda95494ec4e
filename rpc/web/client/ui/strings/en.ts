/**
 * en has all texts of the elements in English. The type Text of locale.ts
 * describes the placeholders and the plural forms.
 */
export const en = {
  // Everywhere
  back: "Back",
  cancel: "Cancel",
  close: "Close",
  loading: "Loading…",
  retry: "Try again",
  save: "Save",

  // People
  away: "away",
  bot: "bot",
  deletedAccount: "deleted account",
  guest: "guest",
  lastSeen: "last seen {time}",
  offline: "offline",
  online: "online",
  others: { one: "{count} other", other: "{count} others" },
  system: "system",
  unnamedUser: "Unnamed user",

  // Notifications
  addFavorite: "Add to favorites",
  markUnread: "Mark as unread",
  muteDay: "Mute for a day",
  muteHour: "Mute for an hour",
  muteWeek: "Mute for a week",
  notifyAll: "Notify of all messages",
  notifyMentions: "Notify of mentions",
  notifyNever: "Never notify",
  removeFavorite: "Remove from favorites",
  unmute: "Unmute (muted until {time})",

  // Conversation and messages
  thread: "Thread",

  // Text and cards
  codeCopied: "Copied",
  copyCode: "Copy code",
  showLess: "Show less",
  showMore: "Show more",
  table: "Table",
  taskDone: "Done",
  taskOpen: "Not done",
  unknownCard: "This message cannot be shown here.",

  // Files and emoji
  emojiActivities: "Activities",
  emojiAnimals: "Animals and nature",
  emojiFlags: "Flags",
  emojiFood: "Food and drink",
  emojiFound: "Results",
  emojiNotFound: "No emoji has this name.",
  emojiObjects: "Objects",
  emojiPeople: "Gestures and persons",
  emojiPicker: "Emoji",
  emojiPlaces: "Travel and places",
  emojiRecent: "Recently used",
  emojiSearch: "Search emoji",
  emojiSmileys: "Smileys",
  emojiSymbols: "Symbols",
  emojiText: "Use the text “{text}”",
  fileDamaged: "This file is damaged, or cannot be read.",
  linkRefused: "This address cannot be opened.",
  nextPhoto: "Next photo",
  notAnImage: "This file is not a picture that the browser can read. Choose a JPEG or PNG file.",
  photoFailed: "Cannot be shown",
  photoNumber: "{number} of {count}",
  playFailed: "Cannot be played",
  playFile: "Play {name}",
  previousPhoto: "Previous photo",
  saveFile: "Save {name}",
  skinTone: "Skin tone",
  unnamedFile: "Unnamed file",
  viewFile: "View {name}",
  viewerFailed: "This photo could not be loaded. Try again, or save the file.",
  zoomPhoto: "Actual size",

  // Composer

  // List of rooms, login and account

  // Panels

  // Errors. A key in capitals is the reason of an error in the schema.
  failed: "That did not work",
  notLoaded: "This part of the chat could not be loaded. Try again, or reload the page.",
  unreachable: "The chat cannot be reached at the moment. Try again.",
  ACCOUNT_DISABLED: "An operator has disabled this account.",
  BAD_CREDENTIALS: "The name or the password is wrong.",
  BUCKET_UNAVAILABLE: "Files are not available at the moment. Try again later.",
  DIRECT_ROOM: "This is not possible in a direct room.",
  LIMIT: "The limit is reached. Remove something first.",
  NAME_TAKEN: "This name is taken, or looks like one that is. Choose another one.",
  NOT_ACCEPTED: "This user does not accept messages or invitations from you.",
  NOT_ALLOWED: "You may not do this in this room.",
  NOT_MEMBER: "You are no longer a member of this room.",
  NO_BUCKET: "This chat stores no files.",
  NO_SUCH_FILE: "This file no longer exists.",
  NO_SUCH_MESSAGE: "This message no longer exists.",
  NO_SUCH_ROOM: "This room no longer exists.",
  NO_SUCH_USER: "There is no user with this name.",
  REGISTRATION_CLOSED: "The registration is closed. Ask an operator for an account.",
  REVISION_CHANGED: "This message was edited elsewhere in the meantime. Close the edit and start again.",
  QUOTA_EXCEEDED: "Your storage is full. Delete messages, or ask an operator for more.",
  SLOW_DOWN: "This room is in slow mode. Wait a moment before you send again.",
  TOO_LATE: "This message is too old for this change. Send a new one, or ask a moderator or an operator to delete it.",
  UNAUTHENTICATED: "Your session has ended. Log in again.",
};
