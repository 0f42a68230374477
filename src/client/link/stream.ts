import { failure, type Failure, QuorateError } from '../../core/errors.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { SingleCommand } from '../../state/commands.ts';
import { encodeStreamRequest, type StreamReply, type StreamRequest } from '../../wire/stream.ts';
import type { Surroundings } from '../surroundings.ts';
import { checkLimits, limit, type Limits } from '../timers.ts';
import { Dialer } from './dialer.ts';
import { nextStep } from './failover.ts';
import type { Nodes } from './nodes.ts';
import { ClientSession, encoded, type SessionReply } from './session.ts';
import { SharedTimer } from './shared-timer.ts';
import { replyOf } from './stream-connection.ts';
import type { Expected } from './stream-watch.ts';
import type { WriteDone } from './write-calls.ts';

interface PendingRequest {
  /**
   * - `due`: the node should answer at once.
   * - `waiting`: a claim, which may wait at the node for as long as the caller wants.
   * - `listening`: a wait for a result or a lock. The node needn't answer once the caller has aborted it.
   * - `withdrawn`: a claim that the caller has aborted, and the node has yet to answer.
   * - `probe`: only asks whether the node answers.
   *
   * The last two concern one connection, and end with it.
   */
  readonly is: 'due' | 'waiting' | 'listening' | 'withdrawn' | 'probe';
  /** The same bytes are sent to every node tried. */
  readonly bytes: Uint8Array;
  readonly done: (reply: SessionReply) => void;
}

/** A subscription to events. */
export interface Subscription {
  readonly kinds: readonly string[];
  /**
   * Index of the newest event received, and time of the newest one that a node noticed by itself at that index. A node
   * resumes after them.
   */
  readonly index: number;
  readonly ts: number;
  /** Set once a node has served it. From then on it outlasts an overload, and the refusals of all nodes. */
  hasBegun: boolean;
  /** The cluster in whose log `index` counts, once a node has named it. */
  clusterId: string | undefined;
  onEvents(events: readonly unknown[]): void;
  /** The subscription was rejected, or the client was closed. */
  onEnd(why: Failure | undefined): void;
}

/** The ties of a stream to the cells of a cluster. */
interface CellHooks {
  /** Nodes of other cells refuse the connection. */
  readonly cell?: number;
  onHello?(hello: object): void;
  /** All endpoints have failed in turn. */
  onUnreached?(): void;
}

/** Bytes of a long request, as with output. */
const longRequestBytes = 1024;
/** Bytes of so many long requests that other calls may be late behind them. */
const muchBytes = 32 * 1024;

/**
 * The calls that a client has open on its stream to one cell. Whenever the `Dialer` reaches another node, all of them
 * are sent again. Writes are still executed once (`ClientSession`); other requests are safe to repeat.
 */
export class ClientStream {
  readonly #dialer: Dialer;
  readonly #hooks: CellHooks;
  readonly #timer: SharedTimer;
  readonly #session: ClientSession;
  readonly #requests = new TransientMap<number, PendingRequest>();
  readonly #subscriptions = new Map<number, Subscription>();
  /** Subscriptions that this node couldn't serve. Each tick sends them again. */
  readonly #postponed = new Set<number>();
  /** Called with an agent when messages wait for it at the node. */
  readonly onCall = new Set<(agent: unknown, inherited: unknown) => void>();
  #nextId = 1;
  /** A program that only awaits results need not close its client, so the stream hangs up after the last one. */
  #usedFor: 'results' | 'anything' = 'results';
  /** `blocked`: all nodes were tried, and no stream has ever opened, as behind some proxies. Results then use HTTP. */
  #path: 'untried' | 'blocked' | 'proven' = 'untried';
  /** As the node's greeting has it. A node of 1.4.0 tells none. */
  #clusterId: string | undefined;

  constructor(nodes: Nodes, surroundings: Surroundings, token?: string, hooks: CellHooks = {}) {
    this.#hooks = hooks;
    this.#timer = new SharedTimer(surroundings);
    this.#dialer = new Dialer(nodes, surroundings, {
      token,
      cell: hooks.cell,
      expected: () => this.#expected(),
      probe: () => void this.#ask('probe', 'status', [], () => {}),
      onTick: () => this.#onTick(),
      onConnected: () => this.#onConnected(),
      onDisconnected: () => this.#onDisconnected(),
      onReply: (reply) => this.#onReply(reply),
      onPush: (name, value, more) => this.#onPush(name, value, more),
      onUnreached: () => this.#onUnreached(),
      onLockedOut: (why) => this.#refuseAll(why),
    });
    this.#session = new ClientSession({
      id: () => surroundings.id(),
      now: () => surroundings.now(),
      after: (ms, job) => this.#timer.after(ms, job),
      isConnected: () => this.#dialer.isOpen,
      nextRequestId: () => this.#nextId++,
      send: (request) => this.#send(request),
      beforeSending: (job) => this.#dialer.beforeSending(job),
      onGivenUp: (why) => {
        this.#dialer.doubt();
        return why.code === 'timeout' ? this.#dialer.explain(why) : unsent;
      },
      ask: (kind, args, done) => void this.#ask('due', kind, args, done),
      moveOn: () => this.#dialer.moveOn(),
    });
  }

  /**
   * Retries a write until it is answered or its limits end the wait. The write itself may still take effect. `done` is
   * called once.
   */
  write(command: SingleCommand, idempotencyKey: string | undefined, limits: Limits, done: WriteDone): void {
    if (this.#dialer.isClosed || limits.signal?.aborted === true) {
      done({ ok: false, failure: this.#dialer.isClosed ? closed : unsent });
      return;
    }
    this.#usedFor = 'anything';
    this.#dialer.connect();
    this.#session.write(command, idempotencyKey, limits, done);
  }

  get isCrowded(): boolean {
    return this.#session.isCrowded;
  }

  /** True if many other clients share its node. */
  get isInFleet(): boolean {
    return this.#dialer.fleet.isMember;
  }

  /** True while it has a node, which greets it again after each change of the members. */
  get hearsOfMembers(): boolean {
    return this.#dialer.isOpen;
  }

  /** True from the loss of a node until one answers again. */
  get isCutOff(): boolean {
    return this.#dialer.isCutOff;
  }

  /** Sends a request that is safe to repeat. */
  request(kind: string, args: readonly unknown[], limits: Limits): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const settle = (reply: SessionReply): void => {
        end();
        if (reply.ok) resolve(reply.value);
        else reject(new QuorateError(reply.failure));
      };
      let end = (): void => {};
      if (this.#dialer.isClosed || limits.signal?.aborted === true) {
        settle({ ok: false, failure: this.#dialer.isClosed ? closed : unsent });
        return;
      }
      checkLimits(limits);
      if (kind !== 'result') this.#usedFor = 'anything';
      else if (this.#path === 'blocked') {
        this.#dialer.connect();
        throw new QuorateError(unopened);
      }
      const id = this.#ask(
        kind === 'claim' ? 'waiting' : ['result', 'turn', 'loss', 'tail'].includes(kind) ? 'listening' : 'due',
        kind,
        args,
        settle,
      );
      end = limit(this.#timer, limits, (why) => this.#giveUp(id, why));
    });
  }

  /**
   * Subscribes to events after `subscription.index`, and resubscribes after every reconnect. The returned function
   * unsubscribes.
   */
  subscribe(subscription: Subscription): () => void {
    if (this.#dialer.isClosed) {
      subscription.onEnd(undefined);
      return () => {};
    }
    const id = this.#nextId++;
    this.#usedFor = 'anything';
    this.#subscriptions.set(id, subscription);
    this.#dialer.connect();
    this.#sendSubscription(id, subscription);
    this.#checkCluster(subscription);
    return () => this.#unsubscribe(subscription);
  }

  #unsubscribe(subscription: Subscription): void {
    for (const [id, each] of this.#subscriptions)
      if (each === subscription && this.#subscriptions.delete(id)) this.#send([this.#nextId++, 'unsub', id]);
  }

  /** If the cluster was founded again, the subscription gets a gap, and begins again under another id. */
  #checkCluster(subscription: Subscription): void {
    const before = subscription.clusterId;
    subscription.clusterId = this.#clusterId ?? before;
    if (before === undefined || before === subscription.clusterId) return;
    this.#unsubscribe(subscription);
    const id = this.#nextId++;
    this.#subscriptions.set(id, subscription);
    subscription.onEvents([{ kind: 'gap', index: 0 }]);
    if (this.#subscriptions.has(id)) this.#sendSubscription(id, subscription);
  }

  /** Switches to another node, because this one doesn't respond. Not if it has had less than `graceMs` to do so. */
  reconnect(graceMs = 0): void {
    // Another node would need all of it again. The dialer still leaves one that stays silent.
    if (graceMs > 0 && this.#dialer.isOpen && this.#isSendingMuch) return;
    this.#dialer.reconnect(graceMs);
  }

  endPause(): void {
    this.#dialer.endPause();
  }

  /** With `why`, all that is pending fails with it. */
  close(why?: Failure): void {
    if (this.#dialer.isClosed) return;
    this.#timer.stop();
    this.#dialer.close();
    if (why !== undefined) {
      // The writes first: a session that fails to open would give them another error.
      this.#session.refuse(why);
      this.#refuseAll(why);
    }
    this.#session.close();
    for (const { done } of this.#requests.values()) done({ ok: false, failure: closed });
    this.#requests.clear();
    for (const subscription of this.#subscriptions.values()) subscription.onEnd(undefined);
    this.#subscriptions.clear();
  }

  /** @throws QuorateError if the arguments can't be encoded or are too large. */
  #ask(is: PendingRequest['is'], kind: string, args: readonly unknown[], done: (reply: SessionReply) => void): number {
    const id = this.#nextId++;
    const bytes = encoded(`${kind} request`, () => encodeStreamRequest([id, kind, ...args]));
    if (!(bytes instanceof Uint8Array)) throw new QuorateError(bytes);
    this.#requests.set(id, { is, bytes, done });
    this.#dialer.connect();
    this.#dialer.send(bytes);
    return id;
  }

  #send(request: StreamRequest): void {
    this.#dialer.send(encodeStreamRequest(request));
  }

  /**
   * Aborts a request. One that waits at the node is cancelled there and its answer awaited: it may contain tasks that
   * were assigned just before.
   */
  #giveUp(id: number, why: Failure): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    this.#dialer.doubt();
    if (request.is === 'listening') this.#send([this.#nextId++, 'cancel', id]);
    const gaveUp: SessionReply = { ok: false, failure: why.code === 'timeout' ? this.#dialer.explain(why) : why };
    if (request.is !== 'waiting' || !this.#dialer.isOpen) {
      this.#requests.delete(id);
      request.done(gaveUp);
      return;
    }
    this.#requests.set(id, { ...request, is: 'withdrawn', done: (reply) => request.done(reply.ok ? reply : gaveUp) });
    this.#send([this.#nextId++, 'cancel', id]);
  }

  get #isSendingMuch(): boolean {
    const long = [...this.#requests.values()].filter(({ bytes }) => bytes.length >= longRequestBytes);
    return this.#session.isSendingMuch || long.reduce((sum, { bytes }) => sum + bytes.length, 0) >= muchBytes;
  }

  #expected(): Expected {
    const requests = [...this.#requests.values()];
    const isAnswerDue = !this.#session.isIdle || requests.some(({ is }) => is !== 'waiting' && is !== 'listening');
    if (this.#subscriptions.size > 0 || requests.some(({ is }) => is === 'listening')) return { isAnswerDue, listensFor: 'events' };
    return { isAnswerDue, listensFor: requests.some(({ is }) => is === 'waiting') ? 'tasks' : 'nothing' };
  }

  #refuseAll(why: Failure): void {
    const requests = [...this.#requests.values()];
    this.#requests.clear();
    for (const { done } of requests) done({ ok: false, failure: why });
    this.#session.refuse(why);
    for (const [id, subscription] of this.#subscriptions) if (this.#subscriptions.delete(id)) subscription.onEnd(why);
  }

  #onDisconnected(): void {
    this.#session.onDisconnected();
    this.#postponed.clear();
    for (const [id, { is, done }] of this.#requests) {
      if ((is === 'withdrawn' || is === 'probe') && this.#requests.delete(id)) done({ ok: false, failure: closed });
    }
  }

  #onTick(): void {
    if (this.#usedFor === 'results' && this.#requests.size === 0) this.#dialer.disconnect();
    else this.#sendPostponed();
  }

  #onUnreached(): void {
    this.#hooks.onUnreached?.();
    if (this.#path === 'proven') return;
    this.#path = 'blocked';
    for (const [id, { is, done }] of this.#requests)
      if (is === 'listening' && this.#requests.delete(id)) done({ ok: false, failure: unopened });
  }

  #onConnected(): void {
    this.#path = 'proven';
    for (const { bytes } of this.#requests.values()) this.#dialer.send(bytes);
    for (const [id, subscription] of this.#subscriptions) this.#sendSubscription(id, subscription);
    this.#session.onConnected();
  }

  #sendSubscription(id: number, subscription: Subscription): void {
    if (!this.#dialer.isOpen) return;
    const { index, ts, kinds } = subscription;
    const bytes = encoded('request for events', () => encodeStreamRequest([id, 'sub', index, kinds, ts]));
    if (bytes instanceof Uint8Array) this.#dialer.send(bytes);
    else if (this.#subscriptions.delete(id)) subscription.onEnd(bytes);
  }

  #sendPostponed(): void {
    for (const [id, subscription] of this.#subscriptions) if (this.#postponed.has(id)) this.#sendSubscription(id, subscription);
    this.#postponed.clear();
  }

  #onReply(reply: StreamReply): void {
    if (this.#session.onReply(reply)) return;
    const id = Number(reply[0]);
    const request = this.#requests.get(id);
    if (request === undefined) this.#onSubscribed(id, replyOf(reply));
    else this.#onAnswer(id, request, replyOf(reply));
  }

  #onAnswer(id: number, request: PendingRequest, answer: SessionReply): void {
    // The rejection of a withdrawn claim says nothing about the node.
    const isRefused = !answer.ok && request.is !== 'withdrawn';
    if (isRefused && nextStep(answer, { isRepeatable: true }) === 'try another node' && this.#dialer.moveOn()) return;
    this.#requests.delete(id);
    request.done(answer);
  }

  #onSubscribed(id: number, answer: SessionReply): void {
    const subscription = this.#subscriptions.get(id);
    if (subscription === undefined) return;
    if (answer.ok) {
      subscription.hasBegun = true;
      return;
    }
    const step = nextStep(answer, { isRepeatable: true, waitsForRoom: subscription.hasBegun });
    if (step === 'try another node' && this.#dialer.moveOn()) return;
    if (step === 'retry here' || (step === 'try another node' && subscription.hasBegun)) this.#postponed.add(id);
    else if (this.#subscriptions.delete(id)) subscription.onEnd(answer.failure);
  }

  #onPush(name: string, value: unknown, more: unknown): void {
    if (name === 'events' && Array.isArray(value)) this.#subscriptions.get(Number(more))?.onEvents(value);
    if (name === 'beat') for (const listener of this.onCall) listener(value, more);
    if (name !== 'hello' || typeof value !== 'object' || value === null || !('leader' in value)) return;
    this.#clusterId = 'clusterId' in value ? String(value.clusterId) : undefined;
    for (const subscription of this.#subscriptions.values()) this.#checkCluster(subscription);
    this.#dialer.fleet.onGreeting('crowded' in value && value.crowded === true);
    this.#hooks.onHello?.(value);
    this.#dialer.follow(value.leader);
  }
}

const closed = failure('unavailable', 'the client is closed');
const unopened = failure('unavailable', 'no node has opened a stream');
const unsent = failure('aborted', 'the caller aborted the request before it was sent');
