import { createHmac, hash } from 'node:crypto';
import { BoundedMap } from '../../core/bounded-map.ts';
import type { TaskId } from '../../core/ids.ts';
import type { Clock } from '../../core/time.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { EventGap, NodeEvent } from '../../replica/event-log.ts';
import type { ClusterState } from '../../state/state.ts';
import { exhaustedUnitOf } from '../../tasks/families.ts';
import { isDecidedBy } from '../../tasks/graph.ts';
import { isWaiting, type Task } from '../../tasks/task.ts';
import type { VoteView } from '../../voting/vote-views.ts';
import { hasFailed, waitingAtBatch, waitingAtPayer, waitingAtQueue, waitingAtTask, type WaitingItem } from '../work/waiting.ts';
import type { Receiver } from './batch-exporter.ts';
import type { Posting } from './channel.ts';
import { HttpChannel } from './http-channel.ts';
import type { TaskChange } from './task-spans.ts';

export interface NotifySettings {
  readonly url: string;
  /** The key of the signature `v1`, if there is to be one. */
  readonly secret: Uint8Array | undefined;
}

type Item = WaitingItem | { readonly gate: 'vote'; readonly vote: string; readonly detail: string; readonly next: string };

/** Something that began to wait for a person. */
export interface Notice {
  /** The same at every node. */
  readonly name: string;
  readonly ts: number;
  /** Undefined once it no longer waits. */
  readonly itemOf: () => Item | undefined;
}

interface NotificationsParts {
  readonly state: () => ClusterState;
  readonly voteOf: (id: string) => VoteView | undefined;
  /** Whether an event was sent before this node's start, as far as it can tell. */
  readonly isOld: (event: NodeEvent) => boolean;
  readonly clock: Pick<Clock, 'unixMs'>;
  readonly send: (notice: Notice) => void;
}

/** A vote that machines decide has ended by then. */
const voteGraceMs = 3000;
/** Limit of the notices that wait to be sent, and of the votes that are watched. */
const maxNotices = 10_000;

/** The gates that a change of a queue may close. */
const closedBy: Readonly<Record<string, readonly string[]>> = {
  paused: ['paused', 'budget'],
  resumed: ['budget'],
  set: ['budget'],
  exhausted: ['budget'],
  outage: ['outage'],
};

/** Finds the events with which something begins to wait for a person: the items of `/v1/waiting`, and votes. */
export class Notifications {
  readonly #parts: NotificationsParts;
  /** The gates of each queue that wait for a person. */
  readonly #gates = new Map<string, readonly string[]>();
  /** When this node saw each open vote begin. */
  readonly #votes = new TransientMap<string, number>();
  /** The used-up budgets of tasks and batches that were told. Each blocks many tasks. */
  readonly #budgets = new BoundedMap<string, true>(maxNotices);

  constructor(parts: NotificationsParts) {
    this.#parts = parts;
    this.#readGates();
  }

  onEvents(events: readonly (NodeEvent | EventGap)[]): void {
    for (const event of events) {
      if (event.kind === 'task') this.#onTask(event);
      else if (event.kind === 'queue') this.#onQueue(event);
      else if (event.kind === 'gap') this.#readGates();
      else if (event.kind !== 'vote' || event.subjects.length > 1) continue;
      else if (event.ended !== undefined) this.#votes.delete(event.proposal);
      else if (this.#votes.size < maxNotices) this.#votes.set(event.proposal, event.ts);
    }
  }

  tick(): void {
    for (const [id, ts] of this.#votes) {
      if (this.#parts.clock.unixMs() - ts < voteGraceMs) return;
      this.#votes.delete(id);
      this.#parts.send({ name: `vote ${id}`, ts, itemOf: () => itemOfVote(this.#parts.voteOf(id)) });
    }
  }

  #onTask(event: TaskChange): void {
    const { state, reason, fence } = event;
    if ((event.ran?.usage !== undefined || event.state === 'dead') && !this.#parts.isOld(event)) this.#noteBatch(event);
    if (state === 'assigned' || state === 'running' || state === 'succeeded' || this.#parts.isOld(event)) return;
    const { tasks } = this.#parts.state();
    const task = tasks.get(event.task);
    if (task === undefined) return;
    if (state === 'blocked') this.#noteBudget(tasks.payerOf(task) ?? task, event);
    if (!isWaiting(state)) {
      if (hasFailed(task))
        for (const edge of tasks.graph.after(task)) if (!isDecidedBy(edge.task, task)) this.#noteTask(edge.task.id, 'after', event);
    } else if (state === 'pending') {
      if (task.requires.includes('person')) this.#noteTask(task.id, 'agent', event);
    } else if (reason === 'no_agreement') this.#noteTask(task.id, 'agreement', event);
    else if (state === 'blocked' && (reason === 'retried' || (reason === undefined && fence === 0)))
      for (const gate of ['approval', 'after']) this.#noteTask(task.id, gate, event);
  }

  #noteBudget(payer: Task, { ts }: TaskChange): void {
    if (exhaustedUnitOf(payer) === undefined) return;
    const name = `task ${payer.id} ${payer.createdIndex} budget ${Object.values(payer.extras?.budget ?? {}).join()}`;
    if (this.#budgets.has(name)) return;
    this.#budgets.set(name, true);
    this.#parts.send({ name, ts, itemOf: () => waitingAtPayer(this.#parts.state(), payer, this.#ts)[0] });
  }

  #noteBatch({ task: id, ts }: TaskChange): void {
    const { tasks, batches } = this.#parts.state();
    const task = tasks.get(id);
    const batch = task && batches.owning(task);
    if (batch === undefined || waitingAtBatch(batch).length === 0) return;
    const name = `batch ${batch.id} ${batch.createdIndex} budget ${Object.values(batch.budget?.limits ?? {}).join()} base ${batch.source?.commit}`;
    if (this.#budgets.has(name)) return;
    this.#budgets.set(name, true);
    this.#parts.send({ name, ts, itemOf: () => waitingAtBatch(this.#parts.state().batches.get(batch.id))[0] });
  }

  #noteTask(id: TaskId, gate: string, { index, ts }: TaskChange): void {
    const itemOf = (): Item | undefined => {
      const state = this.#parts.state();
      const task = state.tasks.get(id);
      return task && waitingAtTask(state, task, this.#ts).find((item) => item.gate === gate);
    };
    if (itemOf() !== undefined) this.#parts.send({ name: `task ${id} ${gate} ${index}`, ts, itemOf });
  }

  #onQueue(event: NodeEvent & { readonly kind: 'queue' }): void {
    const { queue, change, index, ts } = event;
    if (change === 'dropped' || change === 'skipped') return;
    // A new period refills a budget without an event.
    const known = (this.#gates.get(queue) ?? []).filter((gate) => gate !== 'budget' || change !== 'exhausted');
    const gates = this.#itemsAt(queue).map(({ gate }) => gate);
    // The state is that after the whole batch, so a gate may have been closed by a later event.
    const fresh = gates.filter((gate) => !known.includes(gate) && closedBy[change]?.includes(gate) === true);
    const kept = [...known.filter((gate) => gates.some((each) => each === gate)), ...fresh];
    if (kept.length === 0) this.#gates.delete(queue);
    else this.#gates.set(queue, kept);
    if (this.#parts.isOld(event)) return;
    for (const gate of fresh)
      this.#parts.send({
        name: `queue ${queue} ${gate} ${index}`,
        ts,
        itemOf: () => this.#itemsAt(queue).find((item) => item.gate === gate),
      });
  }

  #readGates(): void {
    this.#gates.clear();
    for (const name of this.#parts.state().queues.keys()) {
      const gates = this.#itemsAt(name).map(({ gate }) => gate);
      if (gates.length > 0) this.#gates.set(name, gates);
    }
  }

  #itemsAt(name: string): readonly WaitingItem[] {
    const state = this.#parts.state();
    const queue = state.queues.get(name);
    return queue === undefined ? [] : waitingAtQueue(state, queue, this.#ts);
  }

  get #ts(): number {
    return Math.max(this.#parts.state().ts, this.#parts.clock.unixMs());
  }
}

function itemOfVote(vote: VoteView | undefined): Item | undefined {
  if (vote?.state !== 'open') return undefined;
  const { id, kind, subject, ballots, quorum, options } = vote;
  const detail = `the vote on ${subject} (${kind}) has ${ballots.length} of the ${quorum} ballots that it needs`;
  return { gate: 'vote', vote: id, detail, next: `quorate vote cast ${id} ${options.includes('approve') ? 'approve' : 'OPTION'}` };
}

export interface WebhookSender {
  readonly cluster: string;
  readonly node: string;
  readonly sign: (message: Uint8Array) => Uint8Array;
  readonly clock: Pick<Clock, 'unixMs'>;
}

/** The URL for notifications, as the receiver of an exporter. Headers and signatures are those of Standard Webhooks. */
export const webhookOf = ({ url, secret }: NotifySettings, sender: WebhookSender): Receiver<Notice> => ({
  name: 'notify-url',
  connect: () => new HttpChannel(url),
  maxQueued: maxNotices,
  batchSize: 1,
  gatherMs: 0,
  requestMs: 10_000,
  giveUpMs: 120_000,
  isTemporary: (status) => status === 408 || status === 429 || status >= 500,
  requestFor([notice]) {
    const item = notice?.itemOf();
    if (notice === undefined || item === undefined) return undefined;
    return signedPosting(
      { type: 'waiting', id: messageIdOf(sender, notice.name), ts: notice.ts, text: textOf(item), data: item },
      secret,
      sender,
    );
  },
});

/** No other message that a node signs begins like this. */
export const messageIdOf = ({ cluster }: WebhookSender, name: string): string => `msg_${hash('sha256', `${cluster} ${name}`).slice(0, 32)}`;

interface WebhookEvent {
  readonly type: string;
  readonly id: string;
  readonly ts: number;
  readonly text: string;
  readonly data: object;
}

export function signedPosting(
  { type, id, ts, text, data }: WebhookEvent,
  secret: Uint8Array | undefined,
  { cluster, node, sign, clock }: WebhookSender,
): Posting {
  const body = JSON.stringify({ type, id, timestamp: new Date(ts).toISOString(), cluster, node, text, data });
  const seconds = String(Math.floor(clock.unixMs() / 1000));
  const signed = Buffer.from(`${id}.${seconds}.${body}`);
  const shared = secret === undefined ? [] : [`v1,${createHmac('sha256', secret).update(signed).digest('base64')}`];
  const signatures = [...shared, `v1a,${sign(signed).toBase64()}`];
  return { body, headers: { 'webhook-id': id, 'webhook-timestamp': seconds, 'webhook-signature': signatures.join(' ') } };
}

/** With angle brackets, a user's text could add a link to a chat, or call a whole channel. */
export const withoutBrackets = (text: string): string => text.replaceAll('<', '‹').replaceAll('>', '›');

/** One line for a chat. */
function textOf(item: Item): string {
  const title = 'title' in item && item.title !== undefined ? ` (${item.title})` : '';
  const subject = 'task' in item ? `task ${item.task}${title}: ` : '';
  const line = `${subject}${item.detail}${item.next === undefined ? '' : `. Next: ${item.next}`}`;
  return withoutBrackets(line);
}
