import { errorMetadata, reason, timestampDate, timestampFromDate, type Restriction } from "chat-client";
import { formatDayAndTime, t } from "./locale.ts";
import { isolateText } from "./person.ts";

/** Terms is what a restricted user learns about a mute or a ban. */
export type Terms = Partial<Pick<Restriction, "endTime" | "reason">>;

/** listTerms returns the end and the reason of a mute or a ban, as far as it has them. */
export const listTerms = ({ endTime, reason }: Terms = {}): string[] => [
  ...(endTime ? [t("restrictedUntil", { time: formatDayAndTime(timestampDate(endTime)) })] : []),
  ...(reason ? [t("restrictedFor", { reason: isolateText(reason) })] : []),
];

/** withTerms returns a sentence about a mute or a ban, followed by its terms. */
export const withTerms = (sentence: string, terms?: Terms) => `${sentence} ${listTerms(terms).join(" · ")}`.trim();

/** termsOf returns the terms of the mute or the ban that has caused an error, if any. */
export function termsOf(err: unknown): Terms | undefined {
  const { end_time: end, reason } = errorMetadata(err);
  if (end !== undefined) return { endTime: end ? timestampFromDate(new Date(end)) : undefined, reason };
}

/** banOf is termsOf for a ban from a room, which has no reason of its own. */
export const banOf = (err: unknown) => (["MUTED", "ACCOUNT_DISABLED"].includes(reason(err)) ? undefined : termsOf(err));
