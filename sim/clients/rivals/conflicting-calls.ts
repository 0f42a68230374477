import type { QuorateClient } from '../../../src/client/client.ts';
import type { FailureCode } from '../../../src/core/errors.ts';
import { taskId } from '../../../src/core/ids.ts';
import { hold } from '../../violation.ts';
import { retryUntilAnswered, type RivalPorts, usual } from './ports.ts';

const sides = ['heads', 'heads', 'tails'];
/** Refusals of a completion whose attempt is over, or whose task was removed. They don't tell who has won. */
const tooLate: readonly FailureCode[] = ['stale_fence', 'wrong_state', 'unknown_task'];

/**
 * Three clients submit one id, or complete one attempt, at nearly the same moment. Two of them send equal content. All
 * that agree with the first are accepted, and the others are told of the conflict.
 */
export class ConflictingCalls {
  readonly #ports: RivalPorts;
  readonly #clients: readonly { readonly client: QuorateClient; readonly side: string }[];
  #count = 0;

  constructor(ports: RivalPorts) {
    this.#ports = ports;
    this.#clients = sides.map((side) => ({ client: ports.client(), side }));
  }

  async submit(): Promise<void> {
    const id = taskId(`contested-${this.#count++}`);
    let creators = 0;
    await this.#compete(id, 'id_conflict', async (client, side) => {
      // The order of fields is not part of the content.
      const payload = this.#ports.below(2) === 0 ? { id, side } : { side, id };
      const { created } = await client.tasks.submit({ ...usual, id, type: 'contested', payload });
      hold(!created || ++creators === 1, 'first-content-wins', () => `two clients are told that they have created ${id}`);
      this.#ports.observer.submitted(id);
    });
  }

  complete(id: string, fence: number): Promise<void> {
    return this.#compete(id, 'already_completed', async (client, side) => {
      await client.tasks.complete(id, fence, side);
      this.#ports.observer.completed(taskId(id), JSON.stringify(side));
    });
  }

  async #compete(id: string, conflict: FailureCode, send: (client: QuorateClient, side: string) => Promise<void>): Promise<void> {
    const ports = this.#ports;
    const answers = await Promise.all(
      this.#clients.map(async ({ client, side }) => {
        await ports.pause(ports.below(3));
        return { side, told: await retryUntilAnswered(ports, () => send(client, side).then(() => 'ok'), conflict, ...tooLate) };
      }),
    );
    const telling = answers.filter(({ told }) => told === 'ok' || told === conflict);
    const hasWinner = sides.some((winner) => telling.every(({ side, told }) => (side === winner) === (told === 'ok')));
    if (telling.length > 1) hold(hasWinner, 'first-content-wins', () => `the answers about ${id} are ${JSON.stringify(answers)}`);
  }
}
