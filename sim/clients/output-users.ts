import type { QuorateClient } from '../../src/client/client.ts';
import type { TaskContext } from '../../src/client/worker/handler.ts';
import { QuorateError } from '../../src/core/errors.ts';
import { fileBounds, maxOutputBytes } from '../../src/state/bounds.ts';
import { evaluated, refusalOf, Violation } from '../violation.ts';
import type { UserPorts } from './key-and-event-users.ts';

interface OutputUserPorts extends Pick<UserPorts, 'client' | 'pause' | 'fail'> {
  readonly below: (bound: number) => number;
  /** Without faults, no output may be missing. */
  readonly isCalm: boolean;
}

/** Time from a handler's last words to the check, in which its report arrives. */
const readAfterMs = 1000;

/** A text that no other attempt has, and in which a shifted or repeated part shows. */
const textOf = (fence: number, length: number): string =>
  Array.from({ length: Math.ceil(length / 1000) }, (_, line) => `${fence}:${line} `.padEnd(1000, 'ö.'))
    .join('')
    .slice(0, length);

/** The output and the files of the people's handlers, and a user who reads them afterwards. */
export class OutputUsers {
  readonly #ports: OutputUserPorts;
  readonly #reader: QuorateClient;

  constructor(ports: OutputUserPorts) {
    this.#ports = ports;
    this.#reader = ports.client();
  }

  /** Writes the first half of the output, and at times a file. The handler calls what this returns at its end. */
  async begin(id: string, context: TaskContext): Promise<() => void> {
    const { below } = this.#ports;
    const text = textOf(context.fence, 2 + below(below(8) === 0 ? 3 * maxOutputBytes : 100));
    context.output(text.slice(0, text.length / 2));
    if (below(4) === 0) await this.#attach(id, context);
    return () => {
      context.output(text.slice(text.length / 2));
      if (!context.signal.aborted) void this.#checkOutput(id, context, text);
    };
  }

  async #attach(id: string, context: TaskContext): Promise<void> {
    const { below, isCalm } = this.#ports;
    const name = `of-${context.fence}`;
    const content = textOf(context.fence, below(below(4) === 0 ? 2 * fileBounds.pieceBytes : 10));
    const answer = await context.attach(name, content).catch(refusalOf);
    if (answer instanceof QuorateError) this.#hold(!isCalm || context.signal.aborted, 'files-are-kept', `${id}: ${answer.message}`);
    else void this.#checkFile(id, name, content);
  }

  async #checkFile(id: string, name: string, content: string): Promise<void> {
    await this.#ports.pause(this.#ports.below(3000));
    const found = await this.#reader.tasks.file(id, name).catch(refusalOf);
    const isRight =
      found instanceof QuorateError
        ? found.code !== 'not_found' || found.failure.data?.['gaps'] !== undefined
        : Buffer.from(found).toString() === content;
    this.#hold(isRight, 'files-are-kept', `file ${name} of ${id} is not what was attached`);
  }

  async #checkOutput(id: string, { attempt, fence }: TaskContext, written: string): Promise<void> {
    await this.#ports.pause(readAfterMs);
    const found = await this.#reader.tasks.output(id, { attempt }).catch(refusalOf);
    if (found instanceof QuorateError || found.fence !== fence) return;
    const isTrue = [...(found.earlier ?? []), found].every(
      ({ offset, end, text }) => Buffer.from(written).toString('utf8', offset, end) === text,
    );
    this.#hold(isTrue && (!this.#ports.isCalm || found.text === written), 'output-is-kept', `the output of ${id} is not what was written`);
  }

  /** An exception would only reject a promise. */
  #hold(condition: boolean, invariant: string, detail: string): void {
    evaluated(invariant);
    if (!condition) this.#ports.fail(new Violation(invariant, detail));
  }
}
