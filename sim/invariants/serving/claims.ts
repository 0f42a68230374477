import type { AgentId, LogIndex } from '../../../src/core/ids.ts';
import type { Clock } from '../../../src/core/time.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import type { ClaimRequest, HandedTask } from '../../../src/replica/work/claims.ts';
import { maxTags } from '../../../src/state/bounds.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import type { QuestionOf, Reply } from '../../../src/wire/questions.ts';
import { hold } from '../../violation.ts';
import { addsUp, fits, isTrueTo } from './claim-terms.ts';
import type { DeliveriesModel } from './deliveries.ts';

interface OpenClaim extends ClaimRequest {
  readonly untilMs: number;
  /** False after anything that makes the leader forget it, until the next report. */
  isReported: boolean;
  /** For each report since then and since the end of its wait, the index of the reply; Infinity without one. */
  replies: { index: LogIndex }[];
}

/** The time after the end of its wait for which a claim asks the leader again. */
const askAgainMs = 1000;
/** The time after the end of its wait until a claim fails. */
const graceMs = 5000;
const reportAgainMs = 100;
const maxClaimsOfAgent = 256;

/**
 * The open claims at one process (`src/replica/work/claims.ts`).
 * - `claims-are-reported`: the leader is told just what is open, and again whenever it may have forgotten.
 * - `claims-are-answered`: a claim gets the tasks that it asks for. It ends empty only when none can be on its way.
 */
export class ClaimsModel {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #deliveries: DeliveriesModel;
  readonly #maxClaims: number;
  /** Oldest first. */
  readonly #open = new Set<OpenClaim>();
  /** When the leader must have been told that a claim of the agent is gone. */
  readonly #reportMs = new Map<AgentId, number>();
  #hasCaughtUp = false;

  constructor(replica: Replica, clock: Clock, deliveries: DeliveriesModel, maxClaims = 10_000) {
    this.#replica = replica;
    this.#clock = clock;
    this.#deliveries = deliveries;
    this.#maxClaims = maxClaims;
    this.#watchClaims();
    this.#watchNews();
    const { questions } = replica.requests.queues;
    const ask = questions.ask.bind(questions);
    questions.ask = (question, done, timeoutMs, by) =>
      ask(question, question.kind === 'claim' ? this.#onReport(question, done) : done, timeoutMs, by);
  }

  look(nowMs: number): void {
    for (const [agent, dueMs] of this.#reportMs) this.#reported(nowMs < dueMs, () => `doesn't report that a claim of ${agent} is gone`);
    for (const { agent, isReported, untilMs, replies } of this.#open) {
      this.#reported(isReported, () => `doesn't report a claim of ${agent} again`);
      const mayWait = nowMs < untilMs || (nowMs < untilMs + graceMs && !replies.every((reply) => this.#hasApplied(reply)));
      this.#answered(mayWait, () => `keeps a claim of ${agent} open ${nowMs - untilMs} ms after its wait`);
    }
  }

  #watchClaims(): void {
    const { claims } = this.#replica.requests.queues;
    const open = claims.open.bind(claims);
    claims.open = (request, done) => {
      const claim: OpenClaim = { ...request, untilMs: this.#clock.monotonicMs() + request.waitMs, isReported: false, replies: [] };
      const hasRoom = this.#hasRoomFor(claim);
      this.#open.add(claim);
      const withdraw = open(request, (answer) => {
        if (answer.ok) for (const { taskId, fence } of answer.value) this.#deliveries.onHanded(taskId, fence);
        this.#onAnswer(claim, answer.ok ? answer.value : undefined);
        this.#close(claim);
        done(answer);
      });
      this.#answered(claim.isReported === hasRoom, () => `${hasRoom ? 'refuses' : 'exceeds a limit with'} a claim of ${claim.agent}`);
      return () => {
        if (this.#close(claim)) this.#reportMs.set(claim.agent, 0);
        withdraw();
      };
    };
    const failAll = claims.failAll.bind(claims);
    claims.failAll = (code, detail) => {
      for (const claim of this.#open) this.#reportMs.set(claim.agent, 0);
      failAll(code, detail);
      this.#answered(claims.isBehind && this.#open.size === 0, () => `goes on serving claims, although ${detail}`);
    };
  }

  #watchNews(): void {
    const { claims } = this.#replica.requests.queues;
    const before = (method: 'begin' | 'resend' | 'onInstalled', job: () => void): void => {
      const call = claims[method].bind(claims);
      claims[method] = () => {
        job();
        call();
      };
    };
    const forgetAll = (): void => {
      for (const claim of this.#open) {
        claim.isReported = false;
        claim.replies = [];
      }
    };
    before('resend', forgetAll);
    before('begin', () => {
      this.#hasCaughtUp = true;
      if (claims.isBehind) forgetAll();
    });
    before('onInstalled', () => {
      this.#deliveries.onInstalled();
      forgetAll();
    });
    const onEvents = claims.onEvents.bind(claims);
    claims.onEvents = (events) => {
      const open = [...this.#open];
      for (const event of events) this.#beforeEvent(event);
      onEvents(events);
      for (const event of events) this.#afterEvent(event, open);
    };
  }

  #beforeEvent(event: StateEvent): void {
    if (event.kind !== 'agent' && (event.kind !== 'task' || event.state !== 'assigned')) return;
    for (const claim of this.#of(event.agent)) {
      claim.isReported = false;
      if (this.#clock.monotonicMs() < claim.untilMs + askAgainMs) claim.replies = [];
    }
  }

  #afterEvent(event: StateEvent, openBefore: readonly OpenClaim[]): void {
    if (event.kind !== 'task' || event.state !== 'assigned' || !this.#hasCaughtUp) return;
    const task = this.#replica.state.tasks.get(event.task);
    if (task?.state !== 'assigned' || task.via !== this.#replica.id || this.#deliveries.wasHanded(task.fence)) return;
    this.#answered(!openBefore.some((claim) => this.#open.has(claim) && fits(claim, task)), () => `keeps ${task.id} from an open claim`);
  }

  #onAnswer(claim: OpenClaim, tasks: readonly HandedTask[] | undefined): void {
    const { id, state } = this.#replica;
    const { agent, max, replies } = claim;
    this.#answered(this.#open.has(claim), () => `answers a claim of ${agent} that has ended`);
    if (tasks === undefined) return;
    const isDue = tasks.length === 0 ? replies.some((reply) => this.#hasApplied(reply)) : this.#hasCaughtUp;
    this.#answered(isDue, () => `answers ${agent} with ${tasks.length} tasks before it knows enough of the log`);
    this.#answered(tasks.length <= max, () => `gives ${tasks.length} tasks to a claim for ${max}`);
    for (const handed of tasks) {
      const task = state.tasks.get(handed.taskId);
      const isTrue = task?.state === 'assigned' && task.via === id && isTrueTo(task, handed, state);
      this.#answered(isTrue, () => `hands out ${JSON.stringify(handed)} for ${JSON.stringify(task)}`);
      const fitting = this.#of(agent).filter((each) => task !== undefined && fits(each, task));
      const first = fitting.findLast(({ types }) => types !== undefined) ?? fitting.at(-1);
      this.#answered(claim === first, () => `gives ${handed.taskId} to the wrong claim of ${agent}`);
    }
  }

  /** Returns what to call with the reply. */
  #onReport(report: QuestionOf<'claim'>, done: (reply: Reply) => void): (reply: Reply) => void {
    const { agent, generation } = report;
    const { state, appliedIndex, requests } = this.#replica;
    const nowMs = this.#clock.monotonicMs();
    const claims = this.#of(agent).filter((claim) => claim.generation === generation);
    const waitMs = Math.max(nowMs, ...claims.map(({ untilMs }) => untilMs)) - nowMs;
    const isTrue = requests.isBehind ? report.slots === 0 : addsUp(report, claims, state.version) && Math.abs(report.waitMs - waitMs) <= 1;
    this.#reported(isTrue && report.applied === appliedIndex, () => `reports ${JSON.stringify(report)} for ${JSON.stringify(claims)}`);
    const awaited = { index: Infinity };
    for (const claim of claims) {
      claim.isReported = true;
      if (nowMs >= claim.untilMs) claim.replies.push(awaited);
    }
    this.#reportMs.delete(agent);
    return (reply) => {
      if (reply.kind === 'claim') awaited.index = reply.index;
      done(reply);
      if (reply.kind !== 'failure') return;
      const { code } = reply.failure;
      this.#answered(!claims.some((claim) => this.#open.has(claim)), () => `doesn't tell ${agent} of ${code}`);
      const isLost = (code === 'no_leader' || code === 'overloaded') && this.#replica.state.registry.get(agent)?.generation === generation;
      if (isLost && this.#of(agent).length === 0) this.#reportMs.set(agent, this.#clock.monotonicMs() + reportAgainMs);
    };
  }

  #hasRoomFor(claim: OpenClaim): boolean {
    const own = this.#of(claim.agent);
    const named = new Set([...own, claim].flatMap(({ generation, types = [] }) => (generation === claim.generation ? types : [])));
    return (own.length === 0 || this.#open.size < this.#maxClaims) && own.length < maxClaimsOfAgent && named.size <= maxTags;
  }

  #hasApplied({ index }: { readonly index: LogIndex }): boolean {
    return !this.#replica.requests.isBehind && index <= this.#replica.appliedIndex;
  }

  #of(agent: AgentId | undefined): readonly OpenClaim[] {
    return [...this.#open].filter((claim) => claim.agent === agent);
  }

  #close(claim: OpenClaim): boolean {
    return this.#open.delete(claim);
  }

  #reported(condition: boolean, detail: () => string): void {
    hold(condition, 'claims-are-reported', () => `${this.#replica.id} ${detail()}`);
  }

  #answered(condition: boolean, detail: () => string): void {
    hold(condition, 'claims-are-answered', () => `${this.#replica.id} ${detail()}`);
  }
}
