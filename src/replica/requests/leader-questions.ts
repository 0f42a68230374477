import { unreachable } from '../../core/assert.ts';
import type { Sizes } from '../../core/collections.ts';
import { failure } from '../../core/errors.ts';
import type { AgentId, NodeId } from '../../core/ids.ts';
import { TransientMap } from '../../core/transient-map.ts';
import { Budgets, prices } from '../../intake/budgets.ts';
import { FairTokens } from '../../intake/fair-queue.ts';
import { SharedCapacity } from '../../intake/shared-capacity.ts';
import { members } from '../../raft/configuration.ts';
import type { Agent } from '../../registry/agent.ts';
import type { ClusterState } from '../../state/state.ts';
import { priceOfQuestion } from '../../wire/frame-price.ts';
import { type Question, type QuestionOf, type Reply, weightOfQuestion } from '../../wire/questions.ts';
import type { Context } from '../context.ts';
import { inFrames } from '../outbox.ts';
import { heartbeatSign } from '../work/liveness.ts';
import type { LeaderPort } from '../work/ports.ts';

/** The agent that a question is about, or else its kind. */
type Sender = string;

interface Open {
  readonly id: number;
  /** The token that asks, or that has registered the agent. Empty if there is none, or it isn't known. */
  readonly token: string;
  readonly from: Sender;
  readonly bytes: { readonly length: number };
  readonly question: Question;
  readonly deadlineMs: number;
  readonly done: (reply: Reply) => void;
  /** When to ask it again; Infinity while it is queued. */
  resendMs: number;
  /** Pause before the next retry; it doubles each time. */
  pauseMs: number;
  wasAsked: boolean;
  /** The node to which it was last sent. */
  sentTo: NodeId | undefined;
}

/**
 * Limits of the unanswered questions of one token; more are rejected as `overloaded`. One sender may use half of each,
 * and all tokens together twice as much.
 */
const maxOpen = 32_768;
const maxOpenBytes = 64 * 1024 * 1024;
/**
 * Price of the questions that the leader gets in a second: half of its budget for this node. Otherwise one client could
 * spend it all, and the leader would drop the writes of others, and acknowledgements.
 */
const askedPerSecond = 62_500;
const bytesPerPrice = 256;
/** Questions by which a leader changes the cluster. It may have done so if its answer is lost. */
export const isChanging = (question: Question): boolean =>
  question.kind === 'upgrade' ? question.finish : ['members', 'transfer', 'enact'].includes(question.kind);
/**
 * Signs of life. The time of an agent or a key passes while they wait for an election, so the client asks another node,
 * which may still have a leader.
 */
const urgent: ReadonlySet<Question['kind']> = new Set(['beat', 'taskBeat', 'ttl', 'ticket']);

/**
 * Questions to the leader that wait for a reply. Any of them may be repeated, so a lost frame or a new leader costs
 * only time. They wait even without a known leader, because one may be elected before the deadline.
 */
export class LeaderQuestions implements LeaderPort {
  readonly #context: Context;
  readonly #tokens = new SharedCapacity<string>(2 * maxOpen, 2 * maxOpenBytes);
  /** For each token with open questions. */
  readonly #senders = new Map<string, SharedCapacity<Sender>>();
  readonly #open = new TransientMap<number, Open>();
  readonly #unsent = new FairTokens<Sender, Open>();
  readonly #asked: Budgets<NodeId>;
  #nextId: number;

  /** @param firstId differs from that of an earlier process of this node, whose replies may still arrive. */
  constructor(context: Context, firstId: number) {
    this.#context = context;
    this.#asked = new Budgets(context.clock, askedPerSecond);
    this.#nextId = firstId;
  }

  get sizes(): Sizes {
    return { questions: this.#open.size, questionRoom: this.#tokens.items, askers: this.#senders.size };
  }

  get hasOpen(): boolean {
    return this.#open.size > 0;
  }

  ask(question: Question, done: (reply: Reply) => void, timeoutMs = this.#context.requestTimeoutMs, by = ''): void {
    const { applier, clock, electionTimeoutMs, turns } = this.#context;
    // This node reports open claims again by itself, for example to a new leader.
    const agent = question.kind === 'claim' ? agentIn(question, applier.state)?.id : this.hear(question);
    const from = agent === undefined ? question.kind : `agent ${agent}`;
    const token = registrationIn(question, applier.state)?.by ?? by;
    // The leader charges this node for held tasks, so they count in the pace and in the token's share.
    const held = question.kind === 'beat' ? (applier.state.registry.get(question.agent)?.load ?? 0) : 0;
    const bytes = { length: bytesOf(question) + bytesPerPrice * Math.floor(prices.heldTask * held) };
    if (!this.#takeRoom(token, from, bytes.length)) {
      done({ kind: 'failure', failure: failure('overloaded', 'too many requests are waiting at this node; try again later') });
      return;
    }
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const again = { resendMs: Infinity, pauseMs: electionTimeoutMs, wasAsked: false, sentTo: undefined };
    const open: Open = { id: this.#nextId++, token, from, bytes, question, deadlineMs, done, ...again };
    this.#open.set(open.id, open);
    this.#unsent.add(open);
    turns.request();
  }

  #takeRoom(token: string, from: Sender, bytes: number): boolean {
    const senders = this.#senders.get(token) ?? new SharedCapacity<Sender>(maxOpen, maxOpenBytes);
    if (!this.#tokens.fits(token, bytes) || !senders.take(from, bytes)) return false;
    this.#tokens.add(token, bytes);
    this.#senders.set(token, senders);
    return true;
  }

  #freeRoom({ token, from, bytes }: Open): void {
    const senders = this.#senders.get(token);
    senders?.free(from, bytes.length);
    if (senders?.items === 0) this.#senders.delete(token);
    this.#tokens.free(token, bytes.length);
  }

  /** Notes that the agent behind a question is alive, which counts even if the question can't be asked. Returns it. */
  hear(question: Question): AgentId | undefined {
    const agent = agentIn(question, this.#context.applier.state);
    if (agent !== undefined) this.#noteSign(agent, question.kind === 'beat' ? question : undefined);
    return agent?.id;
  }

  /** The same for an agent that asks for work. */
  hearClaim({ agent: id, generation }: { readonly agent: AgentId; readonly generation: number }): void {
    const agent = this.#context.applier.state.registry.get(id);
    if (agent?.generation === generation && agent.state !== 'down') this.#noteSign(agent, undefined);
  }

  #noteSign(agent: Agent, beat: QuestionOf<'beat'> | undefined): void {
    const { id, clock, liveness, onHeard } = this.#context;
    const atMs = clock.monotonicMs();
    liveness.listen(atMs);
    liveness.beat(agent.id, agent.generation, beat === undefined ? { atMs, by: id } : heartbeatSign(id, atMs, beat.report));
    onHeard?.(agent);
  }

  /** Sends the leader the questions that are new or have to be repeated, as many as it has time for. */
  flush(leader: NodeId, nowMs: number): void {
    const hasTime = ({ question, bytes }: Open): boolean =>
      this.#asked.serve(leader, priceOfQuestion(question) + bytes.length / bytesPerPrice, () => {});
    const taken = this.takeUnsent(nowMs, hasTime);
    for (const open of taken) open.sentTo = leader;
    for (const questions of inFrames(taken, ({ bytes }) => bytes.length)) this.#context.outbox.frame(leader, { kind: 'ask', questions });
  }

  get hasUnsent(): boolean {
    return !this.#unsent.isEmpty;
  }

  takeUnsent(nowMs: number, hasTime?: (open: Open) => boolean): readonly Open[] {
    const taken: Open[] = [];
    for (let open = this.#unsent.take(hasTime); open !== undefined; open = this.#unsent.take(hasTime)) {
      open.resendMs = nowMs + open.pauseMs;
      open.pauseMs *= 2;
      open.wasAsked = true;
      taken.push(open);
    }
    return taken;
  }

  /** Asks a new leader everything again. */
  resend(): void {
    for (const open of this.#open.values()) this.#queueAgain(open);
  }

  #queueAgain(open: Open): void {
    if (open.resendMs === Infinity) return;
    open.resendMs = Infinity;
    this.#unsent.add(open);
  }

  onReply(from: NodeId, id: number, reply: Reply): void {
    const open = this.#open.get(id);
    // Any member can guess the id, and could confirm a lease that the leader has ended.
    if (open === undefined || (from !== open.sentTo && from !== this.#context.id)) return;
    // A former leader's refusal proves nothing: its successor is asked too, and may make the change.
    if (reply.kind === 'failure' && isChanging(open.question) && from !== this.#context.leader.id) return;
    this.#end(open, reply);
  }

  /**
   * Fails questions that have timed out, and repeats those that may have been lost. Called once per heartbeat interval.
   * A leader repeats its own too, because it drops questions for which it has no room.
   */
  maintain(nowMs: number): void {
    const { leader, electionTimeoutMs } = this.#context;
    const isLeaderless = leader.id === undefined && nowMs - leader.heardMs > 2 * electionTimeoutMs;
    for (const open of this.#open.values()) {
      if (nowMs >= open.deadlineMs || (isLeaderless && urgent.has(open.question.kind)))
        this.#fail(open, 'no_leader', 'no leader answered in time');
      else if (nowMs >= open.resendMs) this.#queueAgain(open);
    }
  }

  /** Answers the requests for this node's own removal from its log. The commit may overtake the leader's reply. */
  confirmRemoval(): void {
    const { id, raft } = this.#context;
    const { configuration } = raft;
    if (members(configuration).includes(id)) return;
    for (const open of this.#open.values()) {
      const [first, more] = open.question.kind === 'members' ? open.question.change.changes : [];
      if (first?.type === 'remove' && first.node === id && more === undefined) this.#end(open, { kind: 'members', configuration });
    }
  }

  failAll(code: 'no_quorum' | 'unavailable', detail: string): void {
    for (const open of this.#open.values()) this.#fail(open, code, detail);
  }

  #fail(open: Open, code: 'no_quorum' | 'no_leader' | 'unavailable', detail: string): void {
    const isUnknown = open.wasAsked && isChanging(open.question);
    const why = isUnknown ? failure('outcome_unknown', `${detail}; the change may still be made`) : failure(code, detail);
    this.#end(open, { kind: 'failure', failure: why });
  }

  #end(open: Open, reply: Reply): void {
    this.#open.delete(open.id);
    this.#unsent.delete(open);
    this.#freeRoom(open);
    open.done(reply);
  }
}

/** Estimated size: 100 bytes, plus the fields that can be large. */
export function bytesOf(question: Question): number {
  if (question.kind === 'enact') return 100 + question.certificate.length + question.action.payload.length;
  // More than their size, because the leader charges for their weight.
  const weighed = 100 + Math.ceil(bytesPerPrice * prices.value * weightOfQuestion(question));
  if (question.kind === 'ttl') return 100 + 3 * question.key.length;
  if (question.kind === 'taskBeat') return weighed + Buffer.byteLength(question.note ?? '');
  if (question.kind !== 'claim') return weighed;
  let bytes = 100 + (question.types ?? []).join('').length;
  // A frame also has a limit of values, and each type takes three.
  for (const type of question.byType?.keys() ?? []) bytes += 8 + (type?.length ?? 0);
  return bytes;
}

/** The agent that a question shows to be alive. */
function agentIn(question: Question, state: ClusterState): Agent | undefined {
  // A report without slots may mean that the agent is gone.
  const agent = question.kind === 'claim' && question.slots === 0 ? undefined : registrationIn(question, state);
  return agent?.state === 'down' ? undefined : agent;
}

/**
 * The agent that a question is about. Undefined if there is none, or if the log here has another registration of the
 * agent or another holder of the task.
 */
function registrationIn(question: Question, { registry, tasks }: ClusterState): Agent | undefined {
  const known = (id: Agent['id'], generation: number): Agent | undefined => {
    const agent = registry.get(id);
    return agent?.generation === generation ? agent : undefined;
  };
  switch (question.kind) {
    case 'beat':
    case 'claim':
      return known(question.agent, question.generation);
    case 'taskBeat': {
      const task = tasks.get(question.task);
      return task?.agent === undefined || task.fence !== question.fence ? undefined : known(task.agent, task.generation);
    }
    case 'members':
    case 'transfer':
    case 'enact':
    case 'upgrade':
    case 'autopilot':
    case 'state':
    case 'ttl':
    case 'ticket':
      return undefined;
    default:
      return unreachable(question);
  }
}
