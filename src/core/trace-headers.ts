/** The headers of W3C Trace Context and W3C Baggage, which travel together. */
export interface TraceHeaders {
  readonly traceparent: string | undefined;
  readonly tracestate: string | undefined;
  readonly baggage: string | undefined;
}

/** The headers among the fields of a task or a request. On a stream, an absent one arrives as null. */
export const pickTraceHeaders = (fields: { readonly [Name in keyof TraceHeaders]?: string | null | undefined }): TraceHeaders => ({
  traceparent: fields.traceparent ?? undefined,
  tracestate: fields.tracestate ?? undefined,
  baggage: fields.baggage ?? undefined,
});

// The `traceparent` of W3C Trace Context (§3.2): the trace, and the span of the caller.

/** The four fields of version 00. A later version may have further ones. */
export const traceparentForm =
  /^(?:[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}|(?!00)[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}-[ -~]*)$/;
const traceparentLength = 55;

const asVersionZero = (text: string): string => `00${text.slice(2, traceparentLength)}`;

/** The text as a task can keep it. */
export const withoutLaterFields = (text: string): string =>
  text.length > traceparentLength && traceparentForm.test(text) ? asVersionZero(text) : text;

/** The context to pass on, in version 00. Undefined if the standard calls the text invalid. */
export function validTraceparent(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const trimmed = text.trim();
  return traceparentForm.test(trimmed) && !/^ff|^..-0{32}|^.{35}-0{16}/.test(trimmed) ? asVersionZero(trimmed) : undefined;
}

// The `tracestate` of W3C Trace Context (§3.3): what vendors of tracing add to a `traceparent`.

/** The length that the standard asks every system to pass on. */
export const maxTracestateLength = 512;
const maxTracestateMembers = 32;
/** If a list is too long, members of more than this length go first. */
const longMemberLength = 128;

const tracestateMemberPattern = /^[a-z\d][a-z\d_*/@-]{0,255}=[ -+\--<>-~]{1,256}$/;

const tracestateMembersOf = (text: string): string[] => text.split(',').flatMap((member) => member.replace(/^[ \t]+/, '').trimEnd() || []);

/** Whether a text can be the field of a task. It reaches headers and variables as it is. */
export function isTracestate(text: string): boolean {
  if (text.length > maxTracestateLength || !/^[ -~]+$/.test(text)) return false;
  const members = tracestateMembersOf(text);
  return members.length > 0 && members.length <= maxTracestateMembers && members.every((member) => tracestateMemberPattern.test(member));
}

/** The valid members of a header, as far as they fit. Undefined if none is left. */
export function fittingTracestate(header: string): string | undefined {
  const members = tracestateMembersOf(header)
    .filter((member) => tracestateMemberPattern.test(member))
    .slice(0, maxTracestateMembers);
  // Without a long member, the index is -1, and the last member goes.
  const lastLong = (): number => members.findLastIndex((member) => member.length > longMemberLength);
  while (members.join(',').length > maxTracestateLength) members.splice(lastLong(), 1);
  return members.length === 0 ? undefined : members.join(',');
}

/** W3C Baggage: `name=value` pairs with commas between, in printable ASCII. */
export const baggagePattern = /^[\w!#$%&'*+.^`|~-]+ *=[ -~]*$/;
/** Baggage goes with every attempt of its task. */
export const maxBaggageLength = 1024;

/** The members of W3C Baggage, without their properties. */
export function baggageOf(text: string): readonly (readonly [name: string, value: string])[] {
  return text.split(',').flatMap((member) => {
    const [, name, value = ''] = /^\s*([^\s=;]+)\s*=([^;]*)/.exec(member) ?? [];
    return name === undefined ? [] : [[name, decoded(value.trim())] as const];
  });
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
