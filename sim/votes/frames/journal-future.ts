import { equalBytes } from '../../../src/core/bytes.ts';
import type { Random } from '../../../src/core/random.ts';
import type { VoteChange, VoteRecord } from '../../../src/storage/store.ts';
import { Journal } from '../../../src/voting/journal.ts';
import { hold } from '../../violation.ts';
import { VoteDisk } from './vote-disk.ts';

const name = 'journal-keeps-records';
const writes = 40;

/**
 * Continues a copy of a member's journal with drawn writes and restarts, beside a disk that keeps each record by
 * itself. A single vote is too short for that: few of its pages are deleted, and none is copied.
 */
export function checkJournalFuture(records: readonly VoteRecord[], random: Random): void {
  const paged = new VoteDisk();
  const plain = new VoteDisk();
  const open = (): Journal => new Journal(paged.records, () => true);
  paged.write(records);
  let journal = open();
  plain.write([...journal.records()]);
  const keys = [...plain.records.map(({ key }) => key), ...[0, 1, 2, 3].map((byte) => Uint8Array.of(byte))];
  const maxBytes = random.below(3) === 0 ? 200_000 : 20;
  const write = (changes: readonly VoteChange[]): void => {
    paged.write(journal.pack(changes));
    plain.write(changes);
  };
  for (let count = 0; count < writes; count++) {
    const value = (): Uint8Array | undefined => (random.below(3) === 0 ? undefined : new Uint8Array(random.below(maxBytes)).fill(count));
    // Later keys change rarely, and so keep old pages alive. One write may change a key twice.
    write([...keys, ...keys].filter((key) => random.below(2 + keys.indexOf(key) ** 3) === 0).map((key) => ({ key, value: value() })));
    if (random.below(6) > 0) continue;
    journal = open();
    hold(areSame([...journal.records()], plain.records), name, () => 'after a restart, a journal has other records than were written');
  }
  write(keys.map((key) => ({ key, value: undefined })));
  hold([...open().records()].length === 0, name, () => 'deleted records of a journal are back after a restart');
  hold(paged.records.length <= records.length + 1, name, () => 'an empty journal keeps its pages');
}

function areSame(found: readonly VoteRecord[], written: readonly VoteRecord[]): boolean {
  const isFound = ({ key, value }: VoteRecord): boolean => found.some((one) => equalBytes(one.key, key) && equalBytes(one.value, value));
  return found.length === written.length && written.every(isFound);
}
