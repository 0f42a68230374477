/** One call that a coding tool has made for its model. */
export interface CodingCall {
  readonly name: string;
  /** `other`, such as a command, may change files too. */
  readonly kind: 'edit' | 'read' | 'other';
  readonly isDenied: boolean;
}

/** A denied call that has kept a tool from its work, unless the tool has changed a file in another way. */
export interface Denial {
  readonly call: CodingCall;
  /** `none` if no call that was permitted could change a file. */
  readonly changes: 'none' | 'unknown';
}

/**
 * A tool that lacks a permission says so in its answer, and reports success. A denied edit counts unless another edit
 * was permitted. Any other denial counts only if the tool has made no call after it.
 */
export function denialIn(calls: readonly CodingCall[]): Denial | undefined {
  const permitted = calls.filter(({ isDenied }) => !isDenied);
  const call = calls.find(({ kind, isDenied }) => kind === 'edit' && isDenied) ?? calls.at(-1);
  if (call?.isDenied !== true || permitted.some(({ kind }) => kind === 'edit')) return undefined;
  return { call, changes: permitted.every(({ kind }) => kind === 'read') ? 'none' : 'unknown' };
}

/** Returns a function that tells the kind of a call by its name. */
export const kindsOf =
  (edits: RegExp, reads: RegExp) =>
  (name: string): CodingCall['kind'] =>
    edits.test(name) ? 'edit' : reads.test(name) ? 'read' : 'other';
