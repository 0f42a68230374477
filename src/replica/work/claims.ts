import { addToCount, type Sizes } from '../../core/collections.ts';
import { type Answer, failure } from '../../core/errors.ts';
import type { AgentId, LogIndex, TaskId } from '../../core/ids.ts';
import { parsedBytesOf } from '../../core/json-text.ts';
import { validTraceparent } from '../../core/trace-headers.ts';
import { SortedList } from '../../registry/sorted-list.ts';
import { maxConcurrency, maxTags } from '../../state/bounds.ts';
import type { ClusterState } from '../../state/state.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { handedLength, type HandedTexts, textsOf } from '../../tasks/handed-texts.ts';
import { defaultQueue, firstIndexOf, lastAttemptOf, type Task, timeoutTsOf, wasLost } from '../../tasks/task.ts';
import type { Context } from '../context.ts';
import type { Deliveries } from './deliveries.ts';
import type { LeaderPort } from './ports.ts';

export interface ClaimRequest {
  readonly agent: AgentId;
  readonly generation: number;
  /** 1..256. */
  readonly max: number;
  /** Up to `maxClaimWaitMs`, which is an hour. */
  readonly waitMs: number;
  readonly types: readonly string[] | undefined;
  /** The leader assigns no further task once their `handedLength` has reached this. */
  readonly maxText?: number | undefined;
}

export interface HandedTask extends HandedTexts {
  readonly taskId: TaskId;
  readonly type: string;
  readonly attempt: number;
  readonly fence: number;
  readonly leaseMs: number;
  readonly deadlineMs: number | undefined;
  /**
   * The agent should begin it in the log before it works on it. Otherwise a task that crashes its agents at once would
   * be tried again, although this was its last attempt, or again and again. Or it would cost its budget nothing.
   */
  readonly mustBegin: boolean;
  /** Absent for the queue `default`. */
  readonly queue?: string;
  readonly correlation?: string | undefined;
  readonly traceparent?: string | undefined;
  /** The time that is left until the attempt times out. */
  readonly attemptTimeoutMs?: number;
  /** The number of its saved steps; absent while the cluster knows no steps. */
  readonly steps?: number;
  readonly hasCheckpoint?: boolean;
  /** Both are parts of its steps' keys (`stepKeyOf`). */
  readonly createdIndex?: LogIndex;
  readonly rewinds?: number;
}

/** Its size for the limit of an answer. */
export const handedWeight = (task: HandedTask): number =>
  (task.after ?? []).reduce((sum, { result = '' }) => sum + parsedBytesOf(result), handedLength(task) + parsedBytesOf(task.payload));

interface Claim {
  /** Counts claims in the order in which they were opened. */
  readonly number: number;
  readonly request: ClaimRequest;
  readonly done: (answer: Answer<readonly HandedTask[]>) => void;
  readonly waitUntilMs: number;
  /** `ending`: its wait is over, and the leader was told. It stays until no task can be on its way to it. */
  phase: 'waiting' | 'ending';
  /** Index that the leader's last reply named. Once it is applied here, all tasks assigned to this claim are known. */
  afterIndex: LogIndex | undefined;
  /** Rises when the replies to earlier reports no longer say that. */
  round: number;
}

/** How long a claim waits for the leader's reply after its own wait is over. */
const graceMs = 5000;
/** How long it may ask the leader again in that time, because other claims of its agent got tasks first. */
const askAgainMs = 1000;
/** Open claims at one node. Beyond it, each agent may still open one, so a few agents can't shut out the others. */
const defaultClaims = 10_000;
/** Limit of open claims of one agent at one node, because each assignment scans them all. */
const maxClaimsOfAgent = 256;
/** The `handedWeight` after which a claim's answer is closed. The agent's next claim gets the rest. */
const maxClaimText = 4 * 1024 * 1024;
/**
 * Limit of the text that is weighed for the assignments of one entry, which may hand out 256 MB. Further tasks count
 * with the highest weight that their length allows.
 */
const maxWeighedText = 16 * 1024 * 1024;
/** The highest `handedWeight` of a character. */
const maxCharacterWeight = 72;
/** Reports that were lost are repeated at this interval, and so many at once. */
const tellAgainMs = 100;
const maxToldAgain = 1024;

/**
 * Open claims of agents at this node. A claim tells the leader that the agent has free slots. The leader's assignments
 * come through the log, and each names the node that delivers the task (`Deliveries`).
 *
 * The leader forgets an agent's free slots when it assigns a task to it. So after each assignment, the node reports
 * again how many are still open.
 *
 * An idle claim costs nothing while others write: only assignments to its agent and its own deadline touch it.
 */
export class Claims {
  readonly #context: Context;
  readonly #questions: LeaderPort;
  readonly #deliveries: Deliveries;
  readonly #claims = new Map<AgentId, readonly Claim[]>();
  /**
   * The `TypedSlots` of each registration. The claims are not all read again for each new one, because an agent may
   * have 256 that name 64 types.
   */
  readonly #named = new Map<string, Map<string | undefined, number>>();
  readonly #byDeadline = new SortedList<Claim>((a, b) => a.waitUntilMs - b.waitUntilMs || a.number - b.number);
  /** Generations whose report was lost. Until it hears again, the leader keeps their claims with all their types. */
  readonly #untold = new Map<AgentId, number>();
  #tellAgainMs = 0;
  #opened = 0;
  /** Time of the newest entry, and when it was applied here. */
  #newest = { ts: 0, atMs: 0 };

  constructor(context: Context, questions: LeaderPort, deliveries: Deliveries) {
    this.#context = context;
    this.#questions = questions;
    this.#deliveries = deliveries;
  }

  get sizes(): Sizes {
    return { claims: this.size, claimants: this.#claims.size, claimedTypes: this.#named.size, untoldClaims: this.#untold.size };
  }

  get size(): number {
    return this.#byDeadline.size;
  }

  /** The time until `onTick` has something to do. */
  restMs(nowMs: number): number {
    if (this.isBehind || this.#untold.size > 0 || this.#deliveries.hasReturns) return 0;
    return (this.#byDeadline.first()?.waitUntilMs ?? Infinity) - nowMs;
  }

  /** Opens a claim. Returns a function that withdraws it. */
  open(request: ClaimRequest, done: Claim['done']): () => void {
    const { maxClaims = defaultClaims } = this.#context;
    if (this.size >= maxClaims && this.#claims.has(request.agent)) {
      done({ ok: false, failure: failure('overloaded', `this node has ${maxClaims} open claims, which is the limit; ask another node`) });
      return () => {};
    }
    if (this.#of(request.agent).length >= maxClaimsOfAgent) {
      const detail = `agent ${request.agent} has ${maxClaimsOfAgent} open claims at this node; wait for their answers`;
      done({ ok: false, failure: failure('overloaded', detail) });
      return () => {};
    }
    const named = this.#typesNamedWith(request);
    if (named > maxTags) {
      const detail = `the open claims of agent ${request.agent} name ${named} types of tasks; the limit is ${maxTags}; claim without types to get all`;
      done({ ok: false, failure: failure('invalid_argument', detail) });
      return () => {};
    }
    const waitUntilMs = this.#context.clock.monotonicMs() + request.waitMs;
    const phase = request.waitMs === 0 ? 'ending' : 'waiting';
    const claim: Claim = { number: this.#opened++, request, done, waitUntilMs, phase, afterIndex: undefined, round: 0 };
    this.#claims.set(request.agent, [...this.#of(request.agent), claim]);
    this.#byDeadline.add(claim);
    this.#countTypes(request, 1);
    this.#tellLeader(request);
    return () => {
      if (this.#remove(claim)) this.#tellLeader(request);
    };
  }

  /**
   * True after this node was started or cut off, until a linearizable read is confirmed. It may have to catch up for
   * minutes. Until then, tasks would wait for it, so the leader hears of no slots.
   */
  get isBehind(): boolean {
    return this.#deliveries.standing !== 'current';
  }

  /** A linearizable read was confirmed. */
  begin(): void {
    if (!this.isBehind) return;
    this.#deliveries.becomeCurrent();
    this.resend();
  }

  /** Reports all claims to a new leader, which doesn't know them. */
  resend(): void {
    for (const claim of this.#byDeadline) nextRound(claim);
    this.#endAndTell(new Set(this.#claims.keys()), this.#context.clock.monotonicMs());
  }

  /** Fails all claims, because this node can't serve them. Another one may. */
  failAll(code: 'no_quorum' | 'unavailable', detail: string): void {
    this.#deliveries.fallBehind();
    for (let claim = this.#byDeadline.first(); claim !== undefined; claim = this.#byDeadline.first()) {
      this.#remove(claim);
      this.#tellLeader(claim.request);
      claim.done({ ok: false, failure: failure(code, detail) });
    }
  }

  onEvents(events: readonly StateEvent[]): void {
    // Each agent once: an agent may hold thousands of tasks, have hundreds of claims, and get many tasks together.
    const agents = new Set<AgentId>();
    for (const event of events) {
      const isNews = event.kind === 'agent' || (event.kind === 'task' && event.state === 'assigned');
      if (isNews && event.agent !== undefined && this.#claims.has(event.agent)) agents.add(event.agent);
    }
    const scales = { textLeft: maxWeighedText };
    for (const agent of agents) this.#deliver(agent, scales);
    this.#deliveries.onEvents(events);
    // The leader needs to hear how many slots are still open. For a lost agent, its reply gives the reason.
    // The claims wait for that reply, because it may assign tasks to them.
    const nowMs = this.#context.clock.monotonicMs();
    for (const agent of agents) for (const claim of this.#of(agent)) if (nowMs < claim.waitUntilMs + askAgainMs) nextRound(claim);
    this.#endAndTell(agents, nowMs);
    this.#deliveries.onTick(nowMs);
  }

  /** Reports all claims after a snapshot has replaced the state, because no events report what it changed. */
  onInstalled(): void {
    this.#deliveries.onInstalled();
    this.resend();
  }

  /**
   * Ends the claims whose wait is over. Called when time has passed, entries were applied or the leader has replied.
   */
  onTick(): void {
    const nowMs = this.#context.clock.monotonicMs();
    this.#noteTs(nowMs);
    if (this.#claims.size > 0) this.#endAndTell(new Set(), nowMs);
    this.#tellAgain(nowMs);
    this.#deliveries.onTick(nowMs);
  }

  #tellAgain(nowMs: number): void {
    if (this.#untold.size === 0 || nowMs < this.#tellAgainMs) return;
    this.#tellAgainMs = nowMs + tellAgainMs;
    let left = Math.min(this.#untold.size, maxToldAgain);
    for (const [agent, generation] of this.#untold) {
      if (left-- === 0) return;
      this.#untold.delete(agent);
      // A claim that was opened since has its own report.
      if (!this.#named.has(nameOf({ agent, generation }))) this.#tellLeader({ agent, generation });
    }
  }

  /**
   * Ends the claims whose wait is over, and then reports what is left of these agents and theirs. A report in between
   * would count claims that are about to end, and the leader would assign tasks to them.
   */
  #endAndTell(agents: Set<AgentId>, nowMs: number): void {
    this.#noteTs(nowMs);
    for (const claim of this.#due(nowMs)) {
      if (claim.phase === 'waiting') {
        // A task may be on its way. The leader's reply says how far this node must apply the log to know.
        claim.phase = 'ending';
        nextRound(claim);
        agents.add(claim.request.agent);
      }
      const isHeard = this.#isHeard(claim);
      if ((!isHeard && nowMs < claim.waitUntilMs + graceMs) || !this.#remove(claim)) continue;
      agents.add(claim.request.agent);
      claim.done(
        isHeard ? { ok: true, value: [] } : { ok: false, failure: failure('no_leader', 'no leader answered the claim in time; try again') },
      );
    }
    for (const agent of agents) this.#tellOf(agent);
  }

  #noteTs(nowMs: number): void {
    const { ts } = this.#context.applier.state;
    if (ts !== this.#newest.ts) this.#newest = { ts, atMs: nowMs };
  }

  /** The log's present time. Its newest entry may be minutes old. */
  get #ts(): number {
    const nowMs = this.#context.clock.monotonicMs();
    this.#noteTs(nowMs);
    return this.#newest.ts + Math.round(nowMs - this.#newest.atMs);
  }

  #due(nowMs: number): readonly Claim[] {
    const due: Claim[] = [];
    for (const claim of this.#byDeadline) {
      if (nowMs < claim.waitUntilMs) break;
      due.push(claim);
    }
    return due;
  }

  /**
   * True once this node has applied every assignment that the leader had made when it heard of the claim. While this
   * node is behind, the leader hears of no slots.
   */
  #isHeard({ afterIndex }: Claim): boolean {
    return !this.isBehind && afterIndex !== undefined && this.#context.applier.index >= afterIndex;
  }

  /** Sends one report per generation that the agent's claims name. At most one of them is current. */
  #tellOf(agent: AgentId): void {
    for (const generation of new Set(this.#of(agent).map(({ request }) => request.generation))) this.#tellLeader({ agent, generation });
  }

  #tellLeader({ agent, generation }: Pick<ClaimRequest, 'agent' | 'generation'>): void {
    const nowMs = this.#context.clock.monotonicMs();
    const claims = this.#of(agent).filter(({ request }) => request.generation === generation);
    const asked = claims.reduce((sum, { request }) => sum + request.max, 0);
    const slots = this.isBehind ? 0 : Math.min(asked, maxConcurrency);
    const waitMs = Math.round(Math.max(0, ...claims.map(({ waitUntilMs }) => waitUntilMs - nowMs)));
    const named = this.#named.get(nameOf({ agent, generation })) ?? new Map<undefined, number>();
    const maxText = claims.reduce((sum, { request }) => sum + (request.maxText ?? Infinity), 0);
    const isMixed = named.values().some((count) => count < asked);
    const question = {
      agent,
      generation,
      slots,
      types: this.#typesOf({ agent, generation }),
      ...(isMixed ? { byType: new Map(named) } : {}),
      ...(slots > 0 && maxText < Infinity ? { maxText } : {}),
      waitMs,
      applied: this.#context.applier.index,
    };
    const rounds = claims.map(({ round }) => round);
    this.#questions.ask({ kind: 'claim', ...question }, (reply) => {
      if (reply.kind === 'claim') {
        for (const [at, claim] of claims.entries()) if (claim.round === rounds[at]) claim.afterIndex = reply.index;
      } else if (reply.kind === 'failure') {
        const isLost = reply.failure.code === 'overloaded' || reply.failure.code === 'no_leader';
        if (isLost && this.#context.applier.state.registry.get(agent)?.generation === generation) this.#untold.set(agent, generation);
        for (const claim of claims) if (this.#remove(claim)) claim.done({ ok: false, failure: reply.failure });
      }
    });
  }

  /** Answers the agent's claims with the tasks that were just assigned. */
  #deliver(agent: AgentId, scales: { textLeft: number }): void {
    const { state } = this.#context.applier;
    const ts = this.#ts;
    const open = new Set(this.#deliveries.openTasksOf(agent));
    // The newest first, because the connection of an earlier one may be broken without a sign.
    // But those for all types come last, as the leader has counted them (`takeSlot`).
    const claims = this.#of(agent).toReversed();
    for (const claim of claims.toSorted((a, b) => Number(a.request.types === undefined) - Number(b.request.types === undefined))) {
      // The answer to another claim may have withdrawn it.
      if (!this.#of(agent).includes(claim)) continue;
      const { generation, max, types } = claim.request;
      const handed: HandedTask[] = [];
      let text = 0;
      for (const task of open) {
        if (handed.length >= max || text > maxClaimText) break;
        if (task.generation !== generation) continue;
        if (types !== undefined && !types.includes(task.type)) continue;
        open.delete(task);
        const each = claimed(task, ts, state);
        handed.push(each);
        const length = handedLength(each);
        scales.textLeft -= length;
        text += scales.textLeft < 0 ? length * maxCharacterWeight : handedWeight(each);
      }
      if (handed.length === 0) continue;
      this.#remove(claim);
      this.#deliveries.deliver(handed);
      claim.done({ ok: true, value: handed });
    }
  }

  /**
   * Number of types that the agent's claims name with this one. The leader can't hear of more than the limit, and tasks
   * of the others would wait although a claim is open for them.
   */
  #typesNamedWith(request: ClaimRequest): number {
    const named = this.#counted(request).filter((type) => type !== undefined);
    return new Set([...named, ...(request.types ?? [])]).size;
  }

  /** The types that any open claim of the registration accepts; undefined means all. */
  #typesOf(registration: Registration): readonly string[] | undefined {
    const types = this.#counted(registration);
    const named = types.filter((type) => type !== undefined);
    return named.length < types.length ? undefined : named;
  }

  #counted(registration: Registration): readonly (string | undefined)[] {
    return [...(this.#named.get(nameOf(registration))?.keys() ?? [])];
  }

  #countTypes(request: ClaimRequest, change: number): void {
    const name = nameOf(request);
    const counts = this.#named.getOrInsertComputed(name, () => new Map<string | undefined, number>());
    for (const type of new Set(request.types ?? [undefined])) addToCount(counts, type, change * request.max);
    if (counts.size === 0) this.#named.delete(name);
  }

  #of(agent: AgentId): readonly Claim[] {
    return this.#claims.get(agent) ?? [];
  }

  #remove(claim: Claim): boolean {
    if (!this.#byDeadline.delete(claim)) return false;
    this.#countTypes(claim.request, -1);
    const { agent } = claim.request;
    const rest = this.#of(agent).filter((other) => other !== claim);
    if (rest.length === 0) this.#claims.delete(agent);
    else this.#claims.set(agent, rest);
    return true;
  }
}

function nextRound(claim: Claim): void {
  claim.round++;
  claim.afterIndex = undefined;
}

type Registration = Pick<ClaimRequest, 'agent' | 'generation'>;

const nameOf = ({ agent, generation }: Registration): string => `${generation} ${agent}`;

export function claimed(
  task: Task,
  ts: number,
  { tasks, batches, queues }: Pick<ClusterState, 'tasks' | 'batches' | 'queues'>,
): HandedTask {
  const handed = {
    taskId: task.id,
    type: task.type,
    payload: task.payload,
    attempt: task.attempt,
    fence: task.fence,
    leaseMs: task.leaseMs,
    deadlineMs: task.deadlineTs === undefined ? undefined : Math.max(0, task.deadlineTs - ts),
    mustBegin: wasLost(task) || task.attempt === lastAttemptOf(task) || queues.get(task.queue)?.settings.budget !== undefined,
    steps: 0,
    createdIndex: firstIndexOf(task),
  };
  if (task.queue !== defaultQueue) Object.assign(handed, { queue: task.queue });
  if (task.extras === undefined) return handed;
  const { correlation, traceparent, attemptTimeoutMs, logbook } = task.extras;
  if (logbook !== undefined)
    Object.assign(handed, {
      steps: logbook.steps.length + logbook.retries.length + logbook.waits.length,
      hasCheckpoint: logbook.checkpoint !== undefined,
      rewinds: logbook.rewinds,
    });
  // Only an attempt that has begun in the log times out.
  if (attemptTimeoutMs !== undefined) Object.assign(handed, { mustBegin: true, attemptTimeoutMs: Math.max(0, timeoutTsOf(task) - ts) });
  return Object.assign(handed, { correlation, traceparent: validTraceparent(traceparent) }, textsOf(task, { tasks, batches }));
}
