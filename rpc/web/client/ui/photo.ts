import type { Attachment, UploadOptions } from "chat-client";
import { session } from "./session.ts";

export const uploadFile = (file: File, o: UploadOptions): Promise<Attachment> => session.client.files.upload(file, o);

export const uploadAvatar = (file: File): Promise<Attachment> => session.client.files.upload(file);
