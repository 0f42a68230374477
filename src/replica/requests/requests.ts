import type { Sizes } from '../../core/collections.ts';
import { type Answer, failure, type Failure } from '../../core/errors.ts';
import type { AgentId, NodeId } from '../../core/ids.ts';
import { type Command, notYetKnown, type SessionCommand } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';
import { floorRefusal, newestVersion } from '../../state/versions.ts';
import { fieldCountOf } from '../../wire/commands.ts';
import type { Question, QuestionOf, Reply } from '../../wire/questions.ts';
import type { Context } from '../context.ts';
import { refusalBelowFloor, refusalOfWriter } from '../senders.ts';
import type { ClaimRequest, Claims, HandedTask } from '../work/claims.ts';
import type { Deliveries } from '../work/deliveries.ts';
import type { HeartbeatRelay } from '../work/heartbeat-relay.ts';
import type { CommandPipeline } from './command-pipeline.ts';
import type { LeaderQuestions } from './leader-questions.ts';
import { nodeNoncePrefix } from './node-sessions.ts';
import type { Freshness, ReadConsistency, ReadPoint, Reads } from './reads.ts';

/** The queues in which requests wait. */
export interface RequestQueues {
  readonly pipeline: CommandPipeline;
  readonly questions: LeaderQuestions;
  readonly reads: Reads;
  readonly claims: Claims;
  readonly heartbeatRelay: HeartbeatRelay;
  readonly deliveries: Deliveries;
}

/** A leader forgets which state version a member knows when their link breaks, so members repeat it. */
const tellVersionEveryMs = 10_000;

const minorityDetail = 'this node can reach only a minority of the cluster; ask another node';

const removedDetail = 'this node was removed from the cluster; ask another';

const hungDetail = "this node's disk doesn't answer; ask another node";

const stoppingDetail = 'this node is stopping';

const drainingDetail = 'this node is draining; claim at another node';

const behindDetail = 'this node has yet to catch up with the log; ask another node';

type Done<T> = (answer: Answer<T>) => void;
export type ReplyTo<Q extends Question> = Extract<Reply, { readonly kind: Q['kind'] }>;

const versionUnsure = failure('unavailable', "this node may have missed a change of the cluster's state version; try again");

/**
 * Entry point of requests to this node. If a request can't be decided here, it is rejected at once. Otherwise it waits,
 * with a deadline, in the queue for its kind: commands, reads, questions to the leader or claims. Each request is
 * answered exactly once.
 */
export class Requests {
  readonly #context: Context;
  readonly #queues: RequestQueues;
  #isRemoved = false;
  #isDraining = false;
  #wasHung = false;
  /** Set while this node lacks more of the log than it can apply in the time of a request. */
  #isFarBehind = false;
  /** Reason why this node rejects all requests at present. */
  #suspended: string | undefined;
  /** When to report the newest state version that this node knows to the leader again. */
  #tellVersionMs = 0;
  /** When to tell the leader again that clients wait here. */
  #tellWaitingMs = 0;
  /** When to look for timeouts again during a long write. */
  #expireMs = 0;

  constructor(context: Context, queues: RequestQueues) {
    this.#context = context;
    this.#queues = queues;
  }

  /** For the simulator, which checks what the queues ask of each other. */
  get queues(): RequestQueues {
    return this.#queues;
  }

  get sizes(): Sizes {
    const { pipeline, questions, reads, claims, deliveries } = this.#queues;
    return { ...pipeline.sizes, ...questions.sizes, ...reads.sizes, ...claims.sizes, ...deliveries.sizes };
  }

  /** Proposes a command in this node's own session. `by`: the token that gave it. */
  submit(
    command: Command,
    idempotencyKey: string | undefined,
    timeoutMs: number | undefined,
    done: Done<CommandResult>,
    by?: string,
  ): void {
    if (this.#refuses(command, undefined, done)) return undefined;
    if (command.op === 'TakeTask') this.#queues.deliveries.take(command, this.#deadline(timeoutMs), done, by);
    else this.#queues.pipeline.submit(command, idempotencyKey, this.#deadline(timeoutMs), done, by);
    return this.#context.turns.request();
  }

  /** Proposes a command of a client's own session, already encoded. */
  submitEncoded(command: SessionCommand, bytes: Uint8Array, done: Done<CommandResult>): void {
    // Every member reads the nonces of nodes in the log, and could come as a client.
    if (command.command.op === 'OpenSession' && command.command.nonce.startsWith(nodeNoncePrefix))
      return done({
        ok: false,
        failure: failure('invalid_argument', `only nodes' nonces begin with ${nodeNoncePrefix}; use a random one`),
      });
    if (this.#refuses(command.command, fieldCountOf(bytes), done)) return undefined;
    this.#queues.pipeline.submitEncoded(command, bytes, this.#deadline(undefined), done);
    return this.#context.turns.request();
  }

  read(consistency: Freshness, timeoutMs: number | undefined, done: Done<ReadPoint>): void {
    if (typeof consistency === 'object') return this.#readWithin(consistency.maxAgeMs, timeoutMs, done);
    const answer = (): void => done({ ok: true, value: this.#readPoint(consistency) });
    const { leader, turns, electionTimeoutMs } = this.#context;
    // A leader that takes longer for a write sends no heartbeats, and the others may have elected another one.
    const isLeading = leader.isServing && turns.savingMs < electionTimeoutMs;
    const isConfirmed = consistency === 'local' || (consistency === 'leader' && isLeading);
    if (this.#suspended === undefined && isConfirmed) return answer();
    const refused = this.#refusal() ?? this.#refusalBehind();
    if (refused !== undefined) return done({ ok: false, failure: refused });
    this.#queues.reads.add(this.#deadline(timeoutMs), (confirmed) => (confirmed.ok ? answer() : done(confirmed)));
    return this.#context.turns.request();
  }

  /** Once the state is half as old as it may be, begins a round that no read waits for. */
  #readWithin(maxAgeMs: number, timeoutMs: number | undefined, done: Done<ReadPoint>): void {
    const { reads } = this.#queues;
    const { ageMs } = reads;
    if (ageMs >= maxAgeMs || this.#suspended !== undefined) return this.read('linearizable', timeoutMs, done);
    if (ageMs >= maxAgeMs / 2 && reads.isIdleFor(maxAgeMs / 2)) this.read('linearizable', undefined, () => {});
    return done({ ok: true, value: { ...this.#readPoint('local'), ageMs: Math.ceil(ageMs) } });
  }

  /** Asks the leader for something that only its memory holds, or that only a leader does. */
  ask<Q extends Question>(question: Q, timeoutMs: number | undefined, done: Done<ReplyTo<Q>>, by?: string): void {
    const refused = this.#refusal() ?? refusalBelowFloor(question, this.#context.applier.state.version);
    if (refused === undefined) {
      const known = question.kind === 'beat' ? this.#queues.heartbeatRelay.answer(question) : undefined;
      if (known !== undefined) return done(answerTo(question, known));
      return this.#queues.questions.ask(question, (reply) => done(answerTo(question, reply)), timeoutMs, by);
    }
    this.#queues.questions.hear(question);
    return done({ ok: false, failure: refused });
  }

  /**
   * Answers with the state versions that the members know. `finish` raises the cluster's version to the newest one,
   * without asking the nodes in `without`.
   */
  upgrade(
    finish: { readonly without: readonly NodeId[] } | undefined,
    timeoutMs: number | undefined,
    done: Done<ReplyTo<QuestionOf<'upgrade'>>>,
  ): void {
    this.ask(this.#aboutUpgrade(finish), timeoutMs, done);
  }

  /** Opens a claim. Returns a function that withdraws it. */
  claim(request: ClaimRequest, done: Done<readonly HandedTask[]>): () => void {
    this.#queues.questions.hearClaim(request);
    const refused = this.#isDraining
      ? failure('unavailable', drainingDetail)
      : (this.#refusal() ?? floorRefusal(this.#context.applier.state.version));
    if (refused === undefined) return this.#queues.claims.open(request, done);
    done({ ok: false, failure: refused });
    return () => {};
  }

  /** Requeues tasks whose answer did not reach the agent: those with these fences, or all that it has not begun. */
  takeBack(agent: AgentId, fences?: readonly number[], wasSent?: boolean): void {
    this.#queues.deliveries.takeBack(agent, fences, wasSent);
  }

  /** Returns tasks whose answer was not sent. Never refused: without a majority, it waits for one. */
  release(tasks: readonly HandedTask[], wasSent: boolean): void {
    for (const { taskId, fence } of tasks) this.#queues.deliveries.release(taskId, fence, wasSent);
  }

  /** See `LogTime.lagMs`. */
  get logTimeLagMs(): number {
    const { time, raft } = this.#context;
    return raft.role === 'leader' && raft.configuration.voters.length === 1 ? time.lagMs : 0;
  }

  /** The log's time at present, as far as this node can tell. */
  get logTs(): number {
    const { time, applier, raft } = this.#context;
    return time.estimate(applier.state.ts, raft.configuration.voters);
  }

  /** Number of commands without an outcome. */
  get pendingCommands(): number {
    return this.#queues.pipeline.size;
  }

  get writeDurations(): CommandPipeline['durations'] {
    return this.#queues.pipeline.durations;
  }

  /**
   * Tells this node whether it was removed from the cluster. If so, it rejects new requests and fails the pending ones.
   */
  setRemoved(isRemoved: boolean): void {
    this.#isRemoved = isRemoved;
    if (!isRemoved) return;
    this.#queues.questions.confirmRemoval();
    this.#failAll('unavailable', removedDetail);
  }

  /** Fails the open claims and all later ones. Tasks on their way to them return to the queue without an attempt. */
  drain(): void {
    this.#isDraining = true;
    this.#queues.claims.failAll('unavailable', drainingDetail);
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** Rejects all requests with this reason, until called with undefined. */
  suspend(reason: string | undefined): void {
    this.#suspended = reason;
    if (reason !== undefined) this.#failAll('unavailable', reason);
  }

  /** Reason why this node rejects all requests, if it does. */
  get suspended(): string | undefined {
    return this.#suspended ?? (this.isHung ? hungDetail : undefined);
  }

  /** Fails all pending requests, because the node stops. */
  stop(): void {
    this.#failAll('unavailable', stoppingDetail);
  }

  /**
   * Fails requests that have timed out, and repeats those that the leader may not have received. Called once per
   * heartbeat interval.
   */
  maintain(nowMs: number): void {
    const { leader, time, applier } = this.#context;
    time.note(applier.state.ts);
    this.#queues.pipeline.maintain(nowMs, !leader.isServing);
    this.#queues.questions.maintain(nowMs);
    if (leader.id === undefined) return;
    const { claims, reads } = this.#queues;
    if (claims.isBehind) reads.add(this.#deadline(undefined), (answer) => this.#onCompared(answer));
    this.#tellWaiting(leader.id, nowMs);
    this.#tellVersion(nowMs);
  }

  #tellVersion(nowMs: number): void {
    if (nowMs < this.#tellVersionMs) return;
    this.#tellVersionMs = nowMs + tellVersionEveryMs;
    this.#queues.questions.ask(this.#aboutUpgrade(undefined), ({ kind }) => {
      // A node that has just been cut off fails its questions for a moment longer.
      if (kind === 'failure') this.#tellVersionMs = Math.min(this.#tellVersionMs, nowMs + this.#context.electionTimeoutMs);
    });
  }

  /**
   * The leader sends each commit at once only to followers that pass on requests (`HeardPeers.hasClients`). Watchers
   * and open claims cause none, so an empty batch stands for them.
   */
  #tellWaiting(leader: NodeId, nowMs: number): void {
    const { id, outbox, electionTimeoutMs } = this.#context;
    if (leader === id || nowMs < this.#tellWaitingMs) return;
    if (this.#queues.claims.size === 0 && this.#context.hasWatchers?.() !== true) return;
    this.#tellWaitingMs = nowMs + electionTimeoutMs / 2;
    outbox.frame(leader, { kind: 'forward', commands: [] });
  }

  /** True after a start, and after this node was cut off, until it has caught up with the log. */
  get isBehind(): boolean {
    return this.#queues.claims.isBehind;
  }

  /** Fails all pending requests if this node can reach only a minority. */
  failMinority(): void {
    if (this.isMinority) this.#failAll('no_quorum', minorityDetail);
  }

  /** Stands in for `maintain`, which can't run during a write. If the disk hangs, all pending requests fail. */
  maintainDuringWrite(): void {
    if (!this.#context.turns.isSaving && !this.#wasHung) return;
    const { isHung } = this;
    const { logger } = this.#context;
    if (isHung && !this.#wasHung) logger.warn({}, "the disk doesn't answer, and this node refuses requests until it does: check the disk");
    if (!isHung && this.#wasHung) logger.info({}, 'the disk answers again');
    this.#wasHung = isHung;
    if (isHung) this.#failAll('unavailable', hungDetail);
    else this.#expireDuringWrite();
  }

  /** Ends requests that time out during a long write, because the next maintenance run may be five writes away. */
  #expireDuringWrite(): void {
    const { turns, clock, electionTimeoutMs } = this.#context;
    const nowMs = clock.monotonicMs();
    if (turns.savingMs < electionTimeoutMs || nowMs < this.#expireMs) return;
    this.#expireMs = nowMs + electionTimeoutMs / 5;
    const { pipeline, questions, reads, claims } = this.#queues;
    pipeline.expire(nowMs);
    reads.expire(nowMs);
    questions.maintain(nowMs);
    claims.onTick();
  }

  /** True while a write takes longer than a request may. */
  get isHung(): boolean {
    return this.#context.turns.savingMs >= this.#context.requestTimeoutMs;
  }

  /** Sends everything again, because there is a new leader. */
  resend(): void {
    this.#tellVersionMs = 0;
    this.#queues.pipeline.resend();
    this.#queues.questions.resend();
    this.#queues.claims.resend();
  }

  /** Handles the answer to a linearizable read that shows whether this node has caught up. */
  #onCompared(answer: Answer<undefined>): void {
    const { claims, pipeline } = this.#queues;
    this.#isFarBehind = !answer.ok && answer.failure.code === 'unavailable';
    if (answer.ok) return claims.begin();
    if (this.#isFarBehind) pipeline.failAll('unavailable', behindDetail);
    return claims.failAll('unavailable', behindDetail);
  }

  #failAll(code: 'no_quorum' | 'unavailable', detail: string): void {
    this.#queues.pipeline.failAll(code, detail);
    this.#queues.questions.failAll(code, detail);
    this.#queues.claims.failAll(code, detail);
    this.#queues.reads.failAll(code, detail);
  }

  #aboutUpgrade(finish: { readonly without: readonly NodeId[] } | undefined): QuestionOf<'upgrade'> {
    const { holdUpgrade: holds = false, knownVersion: knows = newestVersion } = this.#context;
    return { kind: 'upgrade', knows, holds, finish: finish !== undefined, without: finish?.without ?? [] };
  }

  /** The point in the log that an answer given now reflects. */
  #readPoint(consistency: ReadConsistency): ReadPoint {
    const { applier, clock, leader, raft } = this.#context;
    const ageMs = leader.isServing ? 0 : Math.max(0, Math.round(clock.monotonicMs() - leader.heardMs));
    return { index: applier.index, term: raft.term, ageMs, consistency };
  }

  /** Reason why a request can't be decided here at present, if known. */
  #refusal(): Failure | undefined {
    if (this.#context.turns.isStopped) return failure('unavailable', stoppingDetail);
    if (this.#isRemoved) return failure('unavailable', removedDetail);
    if (this.suspended !== undefined) return failure('unavailable', this.suspended);
    return this.isMinority ? failure('no_quorum', minorityDetail) : undefined;
  }

  /** True if it rejects the command. Members of the previous release would stop at one above the state version. */
  #refuses(command: Command, size: number | undefined, done: Done<CommandResult>): boolean {
    const { id, applier } = this.#context;
    const refused =
      this.#refusal() ?? this.#refusalBehind() ?? floorRefusal(applier.state.version) ?? refusalOfWriter(this.#context, id, command);
    const tooNew = (): Failure | undefined => notYetKnown(command, applier.state.version, size);
    if (refused !== undefined) done({ ok: false, failure: refused });
    else if (tooNew() === undefined) return false;
    // This node may only have missed the end of the upgrade, and the command may have taken effect through another.
    else this.read('linearizable', undefined, (read) => done({ ok: false, failure: (read.ok && tooNew()) || versionUnsure }));
    return true;
  }

  /** Reason to reject what waits for this node to apply the log. */
  #refusalBehind(): Failure | undefined {
    return this.#isFarBehind ? failure('unavailable', behindDetail) : undefined;
  }

  /** True if this node can reach only a minority of the voters. */
  get isMinority(): boolean {
    const { links, raft, clock } = this.#context;
    return links.isMinority(raft.configuration.voters, clock.monotonicMs());
  }

  #deadline(timeoutMs = this.#context.requestTimeoutMs): number {
    return this.#context.clock.monotonicMs() + timeoutMs;
  }
}

function answerTo<Q extends Question>(question: Q, reply: Reply): Answer<ReplyTo<Q>> {
  if (isReplyTo(question, reply)) return { ok: true, value: reply };
  if (reply.kind === 'failure') return { ok: false, failure: reply.failure };
  const detail = `unexpected reply from the leader: got "${reply.kind}", want "${question.kind}"`;
  return { ok: false, failure: failure('internal', detail) };
}

const isReplyTo = <Q extends Question>(question: Q, reply: Reply): reply is ReplyTo<Q> => reply.kind === question.kind;
