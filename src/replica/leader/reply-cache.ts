import { AgingMap } from '../../core/aging-map.ts';
import type { NodeId } from '../../core/ids.ts';
import type { Reply } from '../../wire/questions.ts';

type Respond = (reply: Reply) => void;

type Asked = AgingMap<number, { reply: Reply | undefined }>;

/** Limit of remembered questions. The oldest of the node that has the most makes room. */
const maxKept = 1024;

/**
 * Gives all copies of a question the answer to the first. A node repeats a question that takes long. If each copy were
 * judged by itself, the client could get the refusal of one, and the next would make the change.
 */
export class ReplyCache {
  readonly #byNode = new Map<NodeId, Asked>();

  get size(): number {
    return this.#byNode.values().reduce((sum, { size }) => sum + size, 0);
  }

  /** Calls `answer` for the first copy only. If it `mayDrop` a question, also for the others until one is answered. */
  once(from: NodeId, id: number, mayDrop: boolean, respond: Respond, answer: (respond: Respond) => void): void {
    const asked: Asked = this.#byNode.get(from) ?? new AgingMap();
    const known = asked.get(id);
    if (known?.reply !== undefined) return respond(known.reply);
    if (known !== undefined && !mayDrop) return undefined;
    const first = known ?? { reply: undefined };
    this.#byNode.set(from, asked.set(id, first));
    this.#makeRoom();
    return answer((reply) => {
      first.reply ??= reply;
      respond(first.reply);
    });
  }

  #makeRoom(): void {
    if (this.size <= maxKept) return;
    const most = this.#byNode.values().reduce((a, b) => (b.size > a.size ? b : a));
    if (most.oldest !== undefined) most.delete(most.oldest);
  }

  /** Leadership is over, and with it the work on all questions. */
  clear(): void {
    this.#byNode.clear();
  }
}
