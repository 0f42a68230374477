import type { Answer } from '../../src/core/errors.ts';
import type { ReadConsistency, ReadPoint } from '../../src/replica/requests/reads.ts';
import type { SingleCommand } from '../../src/state/commands.ts';
import type { KeyEntry } from '../../src/state/key-value.ts';
import type { Observer } from '../invariants/observer.ts';
import type { RegisterInput, RegisterOutput } from '../linearizability/register.ts';
import { type ClientHistory, keysOutput } from './client-history.ts';
import type { Connection, WorkloadCounts } from './clients.ts';

type Write = Exclude<RegisterInput, { readonly kind: 'get' }>;

/** Clients that write, compare and set, delete and read keys. Some change, check or read two keys at once. */
export class KeyClients {
  /** The number of keys. */
  size = 8;
  readonly #connection: Connection;
  readonly #history: ClientHistory;
  readonly #observer: Observer;
  readonly #counts: WorkloadCounts;
  /** The version that a client last saw of each key, for compare-and-set. */
  readonly #versions = new Map<string, number>();

  constructor(connection: Connection, history: ClientHistory, observer: Observer, counts: WorkloadCounts) {
    this.#connection = connection;
    this.#history = history;
    this.#observer = observer;
    this.#counts = counts;
  }

  write(client: number): void {
    const connection = this.#connection;
    const { pair, key, other } = this.#pick();
    const kind = connection.below(16);
    const isDelete = kind < 2;
    const condition = kind % 4 === 1 ? { ifVersion: this.#versions.get(key) ?? 0 } : {};
    const value = `${client}.${++this.#counts.writes}`;
    // Deletions look alike in the log, so each gets an idempotency key. A batch with keys needs several such writes.
    const idempotencyKey = isDelete || kind >= (connection.joins ? 6 : 12) ? connection.newRequest() : undefined;
    const writes: Record<string, Write> = { [key]: isDelete ? { kind: 'delete', ...condition } : { kind: 'put', value, ...condition } };
    if (kind === 15 && this.#counts.writes % 2 === 0) writes[other] = { kind: 'check', ifVersion: this.#versions.get(other) ?? 0 };
    else if (kind >= 13) writes[other] = kind === 14 ? { kind: 'delete' } : { kind: 'put', value };
    const open = this.#history.keys(client, pair, writes, idempotencyKey ?? `put ${value}`);
    // Only a write with an idempotency key may be retried blindly.
    const attempts = idempotencyKey === undefined ? 1 : 4;
    connection.send(commandOf(writes), { open, idempotencyKey, attempts }, keysOutput, (result) => {
      if (result !== undefined) this.#counts.writesAcknowledged++;
      if (result?.ok === true) this.#versions.set(key, result.value.kind === 'key' ? result.value.version : 0);
      connection.after(50_000 + connection.below(250_000), () => this.write(client));
    });
  }

  /** Writes a key of its own, once. */
  writeNew(bytes: number): void {
    const key = `burst-${++this.#counts.writes}`;
    const value = key.padEnd(bytes, '.');
    const writes = { [key]: { kind: 'put', value } } as const;
    const open = this.#history.keys(0, [key], writes, `put ${value}`);
    this.#connection.send(commandOf(writes), { open, idempotencyKey: undefined, attempts: 1 }, keysOutput, (result) => {
      if (result !== undefined) this.#counts.writesAcknowledged++;
    });
  }

  read(client: number): void {
    const connection = this.#connection;
    const again = (): void => connection.after(100_000 + connection.below(300_000), () => this.read(client));
    const replica = connection.anyReplica();
    if (replica === undefined) return again();
    const { pair } = this.#pick();
    const kind = connection.below(10);
    const consistency: ReadConsistency = kind === 0 ? 'local' : kind === 1 ? 'leader' : 'linearizable';
    const after = connection.acknowledged;
    const beganUs = connection.nowUs;
    const input = Object.fromEntries(pair.map((key) => [key, { kind: 'get' } as const]));
    const open = consistency === 'linearizable' ? this.#history.keys(client, pair, input, undefined) : undefined;
    const ask = (done: (answer: Answer<ReadPoint>) => void): void => replica.requests.read(consistency, 2000, done);
    connection.ask(replica, ask, (answer) => {
      if (answer.ok) {
        this.#counts.reads++;
        open?.answered(Object.fromEntries(pair.map((key) => [key, readOutput(replica.state.keys.get(key))])));
        for (const key of pair) {
          const found = replica.state.keys.get(key);
          this.#versions.set(key, found?.version ?? 0);
          this.#observer.read({ consistency, key, found, index: answer.value.index, after, beganUs });
        }
      }
      again();
    });
    return undefined;
  }

  /** Draws a key. Transactions change it together with the other key of its pair. */
  #pick(): { readonly pair: readonly string[]; readonly key: string; readonly other: string } {
    const drawn = this.#connection.below(this.size);
    const key = `key-${drawn}`;
    const other = `key-${drawn ^ 1}`;
    return { pair: [key, other].toSorted(), key, other };
  }
}

function commandOf(writes: Readonly<Record<string, Write>>): SingleCommand {
  const changes = Object.entries(writes).map(([key, write]) => ({
    key,
    value: write.kind === 'put' ? write.value : undefined,
    delete: write.kind === 'delete',
    ifVersion: write.ifVersion,
  }));
  const [only, second] = changes;
  if (only === undefined || second !== undefined) return { op: 'TransactKeys', changes };
  const { key, value, ifVersion } = only;
  return value === undefined ? { op: 'DeleteKey', key, ifVersion } : { op: 'PutKey', key, value, ifVersion };
}

const readOutput = (found: KeyEntry | undefined): RegisterOutput =>
  found === undefined ? { kind: 'missing' } : { kind: 'value', value: found.value, version: found.version };
