export const pickEmoji = async (_anchor: HTMLElement): Promise<string | undefined> => "🎉";

export const searchEmoji = async (_prefix: string): Promise<{ emoji: string; shortcode: string }[]> => [];

export const replaceShortcodes = async (text: string): Promise<string> => text;
