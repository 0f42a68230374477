// The `traceparent` of W3C Trace Context (§3.2): the trace, and the span of the caller.

/** The four fields of version 00. A later version may have further ones. */
export const traceparentForm =
  /^(?:[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}|(?!00)[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}-[ -~]*)$/;
const knownLength = 55;

const asVersionZero = (text: string): string => `00${text.slice(2, knownLength)}`;

/** The text as a task can keep it. */
export const withoutLaterFields = (text: string): string =>
  text.length > knownLength && traceparentForm.test(text) ? asVersionZero(text) : text;

/** The context to pass on, in version 00. Undefined if the standard calls the text invalid. */
export function validTraceparent(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const trimmed = text.trim();
  return traceparentForm.test(trimmed) && !/^ff|^..-0{32}|^.{35}-0{16}/.test(trimmed) ? asVersionZero(trimmed) : undefined;
}
