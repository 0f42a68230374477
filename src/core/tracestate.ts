// The `tracestate` of W3C Trace Context (§3.3): what vendors of tracing add to a `traceparent`.

/** The length that the standard asks every system to pass on. */
export const maxTracestateLength = 512;
const maxMembers = 32;
/** If a list is too long, members of more than this length go first. */
const longMemberLength = 128;

const memberPattern = /^[a-z\d][a-z\d_*/@-]{0,255}=[ -+\--<>-~]{1,256}$/;

const membersOf = (text: string): string[] => text.split(',').flatMap((member) => member.replace(/^[ \t]+/, '').trimEnd() || []);

/** Whether a text can be the field of a task. It reaches headers and variables as it is. */
export function isTracestate(text: string): boolean {
  if (text.length > maxTracestateLength || !/^[ -~]+$/.test(text)) return false;
  const members = membersOf(text);
  return members.length > 0 && members.length <= maxMembers && members.every((member) => memberPattern.test(member));
}

/** The valid members of a header, as far as they fit. Undefined if none is left. */
export function fittingTracestate(header: string): string | undefined {
  const members = membersOf(header)
    .filter((member) => memberPattern.test(member))
    .slice(0, maxMembers);
  // Without a long member, the index is -1, and the last member goes.
  const lastLong = (): number => members.findLastIndex((member) => member.length > longMemberLength);
  while (members.join(',').length > maxTracestateLength) members.splice(lastLong(), 1);
  return members.length === 0 ? undefined : members.join(',');
}
