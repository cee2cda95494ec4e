import type { Message } from "chat-client";

export function showBlocked(_from: Element) {}
export function editProfile(_from: Element) {}
export function downloadData(_from: Element) {}
export function reportMessage(_from: Element, _message: Message) {}
export function toggleBlock(_from: Element, _user: string) {}
