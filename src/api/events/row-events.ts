import type { NodeService } from '../../node/service.ts';

const intervalMs = 1000;
/** An unchanged matrix is sent again after so many intervals, so that a reader notices a node that stands still. */
const maxQuiet = 5;

type Reader = (text: string) => void;

/**
 * Server-sent events of the kind `row`: the answer of `/v1/partition` when it has changed, at most once a second. They
 * have no id and are not kept, because each replaces all earlier ones. Without readers, nothing runs.
 */
export class RowEvents {
  readonly #node: Pick<NodeService, 'partition' | 'state'>;
  readonly #readers = new Set<Reader>();
  #timer: NodeJS.Timeout | undefined;
  #told = '';
  #event = {};
  #quiet = 0;

  constructor(node: Pick<NodeService, 'partition' | 'state'>) {
    this.#node = node;
  }

  join(reader: Reader): void {
    if (this.#timer === undefined) this.#look(true);
    this.#timer ??= setInterval(() => this.#look(++this.#quiet >= maxQuiet), intervalMs);
    this.#readers.add(reader);
    reader(this.#text());
  }

  leave(reader: Reader): void {
    this.#readers.delete(reader);
    if (this.#readers.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #look(isDue: boolean): void {
    const status = this.#node.partition.status();
    const told = JSON.stringify({ ...status, rows: status.rows.map((row) => ({ ...row, ageMs: 0, evidence: 0 })) });
    if (told === this.#told && !isDue) return;
    this.#told = told;
    this.#quiet = 0;
    this.#event = { kind: 'row', index: this.#node.state().index, ...status };
    const text = this.#text();
    for (const reader of this.#readers) reader(text);
  }

  /** With the time at which it is sent, by which the dashboard sets its clock. */
  #text(): string {
    return `event: row\ndata: ${JSON.stringify({ ...this.#event, ts: Date.now() })}\n\n`;
  }
}
