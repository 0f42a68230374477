import * as z from 'zod';
import { mailboxAnswer } from '../contract/answers/messages.ts';
import { pickFields } from '../contract/lenient.ts';
import { QuorateError } from '../core/errors.ts';
import { Asker } from './cluster.ts';
import { jsonBytesOf, maxToolResultBytes } from './parts.ts';
import { agentPath, type AgentStanding } from './standing.ts';

/** Limit of the messages on one result. */
const maxShown = 3;
/** Limit of the broadcasts that wait for one agent. The oldest are dropped. */
const maxHeard = 100;
/** Limit of the characters that wait for all agents. */
const maxHeardText = 4 * 1024 * 1024;
const readTimeoutMs = 10_000;

const mailboxSchema = pickFields(mailboxAnswer, 'items', 'unread', 'dropped');

export const unreadOf = (ask: Asker, name: string): Promise<z.infer<typeof mailboxSchema>> =>
  ask.get(mailboxSchema, `${agentPath(name)}/messages`, { limit: maxShown });

export const markRead = (ask: Asker, name: string, upTo: number): Promise<unknown> =>
  ask.send(z.unknown(), 'POST', `${agentPath(name)}/messages/read`, { upTo });

interface OpenedInbox {
  readonly inbox?: readonly object[];
  /** The unread messages beyond these. */
  readonly unread?: number;
  readonly dropped?: number;
  readonly onSent?: () => void;
}

/**
 * Puts unread messages on results. They are marked as read only once the result was sent. So a lost answer loses no
 * message, and one that comes twice has the same number.
 */
export class Inboxes {
  /** The marks that are on their way into the log, by agent. */
  readonly #marking = new Map<string, Promise<unknown>>();
  /** Broadcasts are not in the log: they come with heartbeats, once. */
  #heard: { readonly agent: string; readonly swarm?: string; readonly from: string; readonly text: string }[] = [];

  /** Keeps the agent's broadcasts. Resolves when a list of its messages has none that were shown already. */
  async onRenewed({ name, broadcasts }: Pick<AgentStanding, 'name' | 'broadcasts'>): Promise<void> {
    for (const { swarm, message } of broadcasts) {
      const text = typeof message === 'string' ? message : JSON.stringify(message);
      this.#heard.push({ agent: name, swarm: String(swarm), from: `broadcast to ${String(swarm)}`, text });
    }
    if (broadcasts.length > 0) {
      let own = 0;
      let length = 0;
      const fits = ({ agent, text }: { agent: string; text: string }): boolean =>
        (agent !== name || ++own <= maxHeard) && (length += text.length + 1024) <= maxHeardText;
      this.#heard = this.#heard.toReversed().filter(fits).toReversed();
    }
    await this.#marking.get(name);
  }

  /** Puts a notice on the agent's next result. It replaces an equal one. */
  notice(agent: string, text: string): void {
    this.#heard = [{ agent, from: 'quorate', text }, ...this.#heard.filter((each) => each.agent !== agent || each.text !== text)];
  }

  /** Messages beyond `roomBytes` stay unread. One that could fit on no result comes alone with the next short one. */
  async open(
    ask: Asker,
    { name, swarms, hasMail = true }: Pick<AgentStanding, 'name' | 'swarms' | 'hasMail'>,
    roomBytes: number,
  ): Promise<OpenedInbox> {
    // The tool has had its effect, so its result must not turn into an error.
    const mailbox = hasMail ? await unreadOf(ask, name).catch(ignoreFailure) : undefined;
    const { items: mail = [], unread = 0, dropped = 0 } = mailbox ?? {};
    // An agent of another swarm, and so of another token, may have taken the name since.
    const waiting = this.#heard.filter(({ agent, swarm }) => agent === name && (swarm === undefined || swarms.includes(swarm)));
    let bytes = 0;
    const { length } = [...mail, ...waiting].slice(0, maxShown).filter((each) => (bytes += jsonBytesOf(each)) <= roomBytes);
    const shown = Math.max(length, roomBytes > 0.9 * maxToolResultBytes ? 1 : 0);
    const items = mail.slice(0, shown);
    const heard = waiting.slice(0, shown - items.length);
    const inbox = [
      ...items.map(({ task, ...message }) => ({ ...message, work: task })),
      ...heard.map(({ from, text }) => ({ from, text })),
    ];
    const onSent = (): void => {
      if (heard.length > 0) this.#heard = this.#heard.filter((each) => !heard.includes(each));
      const last = items.at(-1);
      if (last === undefined) return;
      // If this fails, the next result has the messages again.
      const marking = markRead(new Asker(ask.cluster, AbortSignal.timeout(readTimeoutMs)), name, last.number)
        .catch(() => {})
        .finally(() => this.#marking.get(name) === marking && this.#marking.delete(name));
      this.#marking.set(name, marking);
    };
    return { inbox, unread: unread + waiting.length - inbox.length, dropped, onSent };
  }

  /** Resolves when no mark is on its way. */
  async settled(): Promise<void> {
    await Promise.all(this.#marking.values());
  }
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof QuorateError)) throw error;
  return undefined;
}
