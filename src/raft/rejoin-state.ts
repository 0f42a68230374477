/**
 * Says whether a node still has everything that it once saved. A node that is not `whole` may have forgotten votes or
 * acknowledgements, so `rejoin.ts` restricts it. The `nonce` is a random number that tells one loss from another.
 */
export type RejoinState =
  /** The node has lost nothing, or has recovered from its last loss. */
  | { readonly kind: 'whole' }
  /** The node has lost its store, with its votes. It neither votes nor counts until the others readmit it. */
  | { readonly kind: 'lost-disk'; readonly nonce: number }
  /** The node has lost its entries, but knows its term, its vote and where its log ended. It still votes. */
  | { readonly kind: 'lost-log'; readonly nonce: number }
  /** The node's directory was made for a first start, but may be a copy. It votes only for candidates without a log. */
  | { readonly kind: 'maybe-new'; readonly nonce: number }
  /** The node has its key but no store. It can't tell a first start from a lost disk, so it asks the other founders. */
  | { readonly kind: 'empty-volume'; readonly nonce: number };

export const wholeNode: RejoinState = { kind: 'whole' };

/**
 * A `RejoinState` as the store, the wire and `rejoin` entries have it. `src/storage` relies on the sign too.
 *
 * - `lost-log`: `code < 0`
 * - `whole`: `code = 0`
 * - `lost-disk`: `0 < code < firstMaybeNew`
 * - `maybe-new`: `firstMaybeNew <= code < firstEmptyVolume`
 * - `empty-volume`: `firstEmptyVolume <= code`
 */
export type RejoinCode = number;

const rangeSize = 2 ** 46;
const firstMaybeNew = 2 ** 47;
const firstEmptyVolume = firstMaybeNew + rangeSize;

export function rejoinCodeOf(state: RejoinState): RejoinCode {
  switch (state.kind) {
    case 'whole':
      return 0;
    case 'lost-disk':
      return state.nonce;
    case 'lost-log':
      return -state.nonce;
    case 'maybe-new':
      return firstMaybeNew + state.nonce;
    case 'empty-volume':
      return firstEmptyVolume + state.nonce;
  }
}

export function rejoinStateOf(code: RejoinCode): RejoinState {
  if (code >= firstEmptyVolume) return { kind: 'empty-volume', nonce: code - firstEmptyVolume };
  if (code >= firstMaybeNew) return { kind: 'maybe-new', nonce: code - firstMaybeNew };
  if (code > 0) return { kind: 'lost-disk', nonce: code };
  if (code < 0) return { kind: 'lost-log', nonce: -code };
  return wholeNode;
}

/** The code for a new store whose node can't know whether it had one before. Cuts the nonce to the kind's range. */
export const uncertainLoss = (kind: 'maybe-new' | 'empty-volume', nonce: number): RejoinCode =>
  rejoinCodeOf({ kind, nonce: nonce % rangeSize });

/** True if the code says `lost-disk`. */
export const isCertainLoss = (code: RejoinCode): boolean => rejoinStateOf(code).kind === 'lost-disk';

/** True while the node can't tell whether it is new or has lost its disk. */
export const mayBeNew = ({ kind }: RejoinState): boolean => kind === 'maybe-new' || kind === 'empty-volume';

/** True if the node knows every vote that it has given. */
export const knowsItsVotes = ({ kind }: RejoinState): boolean => kind === 'whole' || kind === 'lost-log';

export const isSameLoss = (a: RejoinState, b: RejoinState): boolean => rejoinCodeOf(a) === rejoinCodeOf(b);

/** The `lost-disk` state of a node that `mayBeNew`, once it has learned that the cluster is older than its store. */
export const confirmedLoss = (state: RejoinState): RejoinState => rejoinStateOf(rejoinCodeOf(state) - firstMaybeNew);
