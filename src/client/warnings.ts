/** Warnings that this process has given. Limited, because their texts may come from data. */
const given = new Set<string>();
const maxWarnings = 100;

/** For a call that is carried out, but not quite as it was written. */
export function warnOnce(warning: string): void {
  if (given.has(warning) || given.size >= maxWarnings) return;
  given.add(warning);
  process.emitWarning(warning);
}
