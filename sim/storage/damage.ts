import type { SeededRandom } from '../../src/core/random.ts';
import type { Entry } from '../../src/raft/messages.ts';
import type { StoredState } from '../../src/storage/store.ts';
import { laterCommandIn } from '../../src/wire/commands.ts';

/** The first bytes of a file or record have its lengths and checksums, on which its reader depends most. */
const frontBytes = 16;

/** Returns a copy of the bytes with one bit flipped, every other time in the front. */
export function flipBit(bytes: Uint8Array, random: SeededRandom): Uint8Array {
  const at = random.below(random.below(2) === 0 ? bytes.length : Math.min(frontBytes, bytes.length));
  return bytes.with(at, (bytes[at] ?? 0) ^ (1 << random.below(8)));
}

interface StoredLog extends Pick<StoredState, 'hardState' | 'entries'> {
  readonly snapshot: Pick<NonNullable<StoredState['snapshot']>, 'meta'> | undefined;
}

/**
 * Changes one committed batch of commands in a stored log, so that a node that starts with it reaches another state.
 * Returns the log from the changed entry on, or undefined if there is no such batch after the snapshot.
 */
export function rewriteOne({ hardState, snapshot, entries }: StoredLog, random: SeededRandom): readonly Entry[] | undefined {
  const from = snapshot?.meta.index ?? 0;
  const isApplied = ({ kind, index, data }: Entry): boolean =>
    kind === 'command' && index > from && index <= hardState.commitIndex && data.length > 0;
  const places = entries.flatMap((entry, place) => (isApplied(entry) ? [place] : []));
  const place = places[random.below(Math.max(1, places.length))];
  const entry = place === undefined ? undefined : entries[place];
  if (place === undefined || entry === undefined) return undefined;
  const at = random.below(entry.data.length);
  const data = entry.data.slice();
  data[at] = (data[at] ?? 0) ^ (1 << random.below(8));
  // A node stops at a command that only a later release knows, before anyone can compare its log.
  if (laterCommandIn(data) !== undefined) return undefined;
  return [{ ...entry, data }, ...entries.slice(place + 1)];
}
