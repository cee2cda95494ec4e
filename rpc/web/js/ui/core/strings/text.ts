/**
 * Text is an entry of a table of strings. It can have placeholders such as
 * {name}. If it depends on {count}, it has a form for each plural category of
 * its language; see Intl.PluralRules.
 */
export type Text = string | (Partial<Record<Intl.LDMLPluralRule, string>> & { other: string });
