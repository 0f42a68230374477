import { AgingMap } from '../../core/aging-map.ts';
import type { NodeId } from '../../core/ids.ts';
import type { Reply } from '../../wire/questions.ts';

type Respond = (reply: Reply) => void;

/** Limit of remembered questions; the oldest makes room. */
const maxKept = 1024;

/**
 * Gives all copies of a question the answer to the first. A node repeats a question that takes long. If each copy were
 * judged by itself, the client could get the refusal of one, and the next would make the change.
 */
export class FirstReplies {
  #asked = new AgingMap<string, { reply: Reply | undefined }>();

  /** Calls `answer` for the first copy only. If it `mayDrop` a question, also for the others until one is answered. */
  once(from: NodeId, id: number, mayDrop: boolean, respond: Respond, answer: (respond: Respond) => void): void {
    const key = `${id} ${from}`;
    const known = this.#asked.get(key);
    if (known?.reply !== undefined) return respond(known.reply);
    if (known !== undefined && !mayDrop) return undefined;
    const first = known ?? { reply: undefined };
    this.#asked.set(key, first);
    const { oldest } = this.#asked;
    if (oldest !== undefined && this.#asked.size > maxKept) this.#asked.delete(oldest);
    return answer((reply) => {
      first.reply ??= reply;
      respond(first.reply);
    });
  }

  /** Leadership is over, and with it the work on all questions. */
  clear(): void {
    this.#asked = new AgingMap();
  }
}
