/** Control and invisible characters. They can hide text, or turn it around. */
const unseen = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Escapes them as in JSON, except those in `kept`. */
export const escapeUnseen = (text: string, kept: string): string =>
  text.replaceAll(unseen, (found) => (kept.includes(found) ? found : found.replaceAll(/[^]/g, escapeUnit)));

const escapeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** A text for a page. Line breaks stay, and so do the joiners that emoji and some scripts need. */
export const pageText = (text: string): string => escapeUnseen(text, '\n\r\t\u200c\u200d');
