import type { Message } from "chat-client";

export const renderText = (m: Message): unknown => m.text;

export const plainText = (m: Message): string => m.text;
