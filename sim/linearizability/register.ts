import type { Model } from './checker.ts';

/** Requests about one key of the key-value store. `ifVersion` 0 means "only if absent". */
export type RegisterInput =
  | { readonly kind: 'get' }
  | { readonly kind: 'put'; readonly value: string; readonly ifVersion?: number }
  | { readonly kind: 'delete'; readonly ifVersion?: number }
  /** Only within a transaction. */
  | { readonly kind: 'check'; readonly ifVersion: number };

export type RegisterOutput =
  | { readonly kind: 'value'; readonly value: string; readonly version: number }
  /** Answer to a get, and to a delete of a missing key. */
  | { readonly kind: 'missing' }
  /** `version`: the log index of the write. */
  | { readonly kind: 'written'; readonly version: number }
  | { readonly kind: 'deleted'; readonly index: number }
  /** Answer to a delete within a transaction, which doesn't say whether the key existed. */
  | { readonly kind: 'absent'; readonly index: number }
  | { readonly kind: 'checked' }
  /** `version`: the key's current version, or 0 if it is missing. */
  | { readonly kind: 'version_mismatch'; readonly version: number };

interface RegisterState {
  readonly value: string | undefined;
  /** 0 if the key is missing; undefined after an unanswered write, until an answer reveals its version. */
  readonly version: number | undefined;
  /** The highest log index that is known to have changed the key. Later writes have higher ones. */
  readonly newest: number;
}

/**
 * One key as in `src/state/commands/put-key.ts`. Versions are log indices, and they rise strictly, even across a
 * deletion.
 */
export const registerModel: Model<RegisterState, RegisterInput, RegisterOutput> = {
  initial: { value: undefined, version: 0, newest: 0 },

  step(state, input, output) {
    if (input.kind === 'get') return output === undefined ? state : read(state, output);
    if (output?.kind === 'version_mismatch')
      return input.ifVersion === undefined || input.ifVersion === output.version ? undefined : withVersion(state, output.version);
    const found = input.ifVersion === undefined ? state : withVersion(state, input.ifVersion);
    if (found === undefined || input.kind === 'check') return found;
    return input.kind === 'put' ? put(found, input.value, output) : remove(found, output);
  },

  keyOf: ({ value, version, newest }) => `${version ?? '?'} ${newest} ${value ?? ''}`,
};

/** Requests about several keys that take effect at one moment, by key. */
export type KeysInput = Readonly<Record<string, RegisterInput>>;
/** Answers by key. That to a rejected transaction has only the key whose version differs. */
export type KeysOutput = Readonly<Record<string, RegisterOutput>>;

/** Several keys as one object, because a transaction is one operation on all of them. */
export const keysModel = (keys: readonly string[]): Model<Readonly<Record<string, RegisterState>>, KeysInput, KeysOutput> => ({
  initial: Object.fromEntries(keys.map((key) => [key, registerModel.initial])),

  step(state, input, output) {
    const after = { ...state };
    for (const [key, one] of Object.entries(input)) {
      if (output !== undefined && output[key] === undefined) continue;
      const next = registerModel.step(state[key] ?? registerModel.initial, one, output?.[key]);
      if (next === undefined) return undefined;
      after[key] = next;
    }
    return after;
  },

  keyOf: (state) =>
    Object.values(state)
      .map((register) => registerModel.keyOf(register))
      .join(' '),
});

function read(state: RegisterState, output: RegisterOutput): RegisterState | undefined {
  if (output.kind === 'missing') return withVersion(state, 0);
  return output.kind === 'value' && output.value === state.value ? withVersion(state, output.version) : undefined;
}

function put(state: RegisterState, value: string, output: RegisterOutput | undefined): RegisterState | undefined {
  if (output === undefined) return { value, version: undefined, newest: state.newest };
  return output.kind === 'written' && output.version > state.newest
    ? { value, version: output.version, newest: output.version }
    : undefined;
}

function remove(state: RegisterState, output: RegisterOutput | undefined): RegisterState | undefined {
  const isAbsent = state.version === 0;
  if (output?.kind === 'missing') return isAbsent ? state : undefined;
  if (output === undefined) return { value: undefined, version: 0, newest: state.newest };
  if (output.kind === 'absent' && isAbsent) return state;
  return (output.kind === 'deleted' || output.kind === 'absent') && !isAbsent && output.index > state.newest
    ? { value: undefined, version: 0, newest: output.index }
    : undefined;
}

/**
 * The state if the key can have this version. An unanswered write gets its version here: any that is higher than all
 * before it.
 */
function withVersion(state: RegisterState, version: number): RegisterState | undefined {
  if (state.version !== undefined) return state.version === version ? state : undefined;
  return version > state.newest ? { value: state.value, version, newest: version } : undefined;
}
