/** The text in quotes, as one word in which a POSIX shell expands nothing. */
export const shellWord = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`;
