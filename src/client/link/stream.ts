import { failure, QuorateError, type Failure } from '../../core/errors.ts';
import { isTemporaryCode } from '../../core/retry.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { Command } from '../../state/commands.ts';
import { encodeStreamRequest, type StreamReply, type StreamRequest } from '../../wire/stream.ts';
import { EndpointRotation } from './endpoint-rotation.ts';
import { farMs, scoutMs, Scouts } from './scouts.ts';
import { ClientSession, encoded, type PendingWrite, type SessionReply, type WriteDone } from './session.ts';
import { SharedTimer } from './shared-timer.ts';
import { replyOf, StreamConnection } from './stream-connection.ts';
import type { Surroundings } from '../surroundings.ts';
import { checkLimits, limit, type Limits } from '../timers.ts';
import { explainHandshake, handshakeStatus, proxyAdvice } from './handshake.ts';

interface PendingRequest {
  readonly kind: string;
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
  /** Set once a node has served it. From then on it waits for a node that is overloaded. */
  hasBegun: boolean;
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

/** How often the client checks that the node still answers. */
const lookMs = 500;
/**
 * Consecutive checks without an answer, while one is due, before the client switches nodes: this node may be frozen or
 * partitioned.
 */
const maxSilentLooks = 4;
/**
 * The same for some seconds after the client has left a node that did answer at first: a large message may take long on
 * a slow link. If an answer does take that long, the client stays as patient for a minute.
 */
const [patientLooks, trialMs, patientMs] = [16, 10_000, 60_000];
/** Consecutive checks without any sign of the node, which pings every 15 s, before the client switches nodes. */
const maxDeafLooks = 44;
/** The same while the node knows no leader and the client follows events: other nodes may still have new ones. */
const maxLeaderlessLooks = 20;
/** The same before a client that only follows events asks something, so that an answer is due. */
const maxQuietLooks = 6;
/** The same for one that only waits for tasks. Longer than the usual pause between the heartbeats of an idle worker. */
const maxClaimingLooks = 11;
/** Bytes of a long request, as with output, and of so many that other calls may be late behind them. */
const [longRequest, muchBytes] = [1024, 32 * 1024];
/** Requests that may wait at the node for as long as the caller wants. */
const patient: ReadonlySet<string> = new Set(['claim']);
/** Kind of a request that the caller aborted and the node has not answered yet. */
const cancelled = 'cancelled';

/**
 * One stream to the cluster, through any node that answers, preferably the leader. If the connection is lost, or its
 * node is silent or can't serve, the stream moves to another node with everything that is pending. Writes are executed
 * once (`ClientSession`); other requests are safe to repeat.
 */
export class ClientStream {
  readonly #rotation: EndpointRotation;
  readonly #hooks: CellHooks;
  readonly #surroundings: Surroundings;
  readonly #timer: SharedTimer;
  readonly #token: string | undefined;
  readonly #session: ClientSession;
  readonly #scouts: Scouts;
  readonly #requests = new TransientMap<number, PendingRequest>();
  readonly #subscriptions = new Map<number, Subscription>();
  /** Subscriptions for which this node had no room. Each check sends them again. */
  readonly #postponed = new Set<number>();
  /** Called with an agent when messages wait for it at the node. */
  readonly onCall = new Set<(agent: unknown, inherited: unknown) => void>();
  #connection: StreamConnection | undefined;
  /** The connection to leave once all answers in the node's message are read. */
  #refusing: StreamConnection | undefined;
  /** When it was begun, and then when it opened. */
  #openedMs = 0;
  #cancelConnect: (() => void) | undefined;
  #endWatch = (): void => {};
  /** Counted, not timed: a client that was itself frozen has missed one check, not many. */
  #silentLooks = 0;
  /** A caller has stopped waiting since the last answer. One is still due, or impatient callers would never move on. */
  #isDoubted = false;
  #patientUntilMs = 0;
  #deafLooks = 0;
  #leaderlessLooks = 0;
  #isLeaderless = false;
  #isClosed = false;
  /** The error of the last node that refused the token, until a node answers successfully. */
  #refusal: Failure | undefined;
  /** Why there is no connection; part of the error when a call times out. */
  #trouble = '';
  #nextId = 1;

  constructor(endpoints: readonly string[], surroundings: Surroundings, token?: string, hooks: CellHooks = {}) {
    this.#hooks = hooks;
    this.#rotation = new EndpointRotation(endpoints, surroundings, () => hooks.onUnreached?.());
    this.#surroundings = surroundings;
    this.#timer = new SharedTimer(surroundings);
    this.#token = token;
    this.#scouts = new Scouts(surroundings, (endpoint) => this.#open(endpoint));
    this.#session = new ClientSession({
      id: () => surroundings.id(),
      nextRequestId: () => this.#nextId++,
      send: (request) => this.#send(request),
      ask: (kind, args, done) => void this.#ask(kind, args, done),
      moveOn: () => this.#moveOn(),
    });
  }

  /**
   * Retries a write until it is answered or its limits end the wait. The write itself may still take effect. `done` is
   * called once.
   */
  write(command: Command, idempotencyKey: string | undefined, limits: Limits, done: WriteDone): void {
    if (this.#isClosed || limits.signal?.aborted === true) {
      done({ ok: false, failure: this.#isClosed ? closed : unsent });
      return;
    }
    this.#connect();
    let write: PendingWrite | undefined;
    const end = limit(this.#timer, limits, (why) => {
      this.#isDoubted = true;
      if (write !== undefined) this.#session.giveUp(write, why, why.code === 'timeout' ? this.#unreached(why) : unsent);
    });
    write = this.#session.write(command, idempotencyKey, (result) => {
      end();
      done(result);
    });
  }

  get isCrowded(): boolean {
    return this.#session.isCrowded;
  }

  /** True from the loss of a node until one answers again. */
  get isCutOff(): boolean {
    return this.#connection?.isOpen !== true || this.#rotation.isFailing;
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
      if (this.#isClosed || limits.signal?.aborted === true) {
        settle({ ok: false, failure: this.#isClosed ? closed : unsent });
        return;
      }
      checkLimits(limits);
      const id = this.#ask(kind, args, settle);
      end = limit(this.#timer, limits, (why) => this.#giveUp(id, why));
    });
  }

  /**
   * Subscribes to events after `subscription.index`, and resubscribes after every reconnect. The returned function
   * unsubscribes.
   */
  subscribe(subscription: Subscription): () => void {
    if (this.#isClosed) {
      subscription.onEnd(undefined);
      return () => {};
    }
    const id = this.#nextId++;
    this.#subscriptions.set(id, subscription);
    this.#connect();
    this.#sendSubscription(id, subscription);
    return () => {
      if (this.#subscriptions.delete(id)) this.#send([this.#nextId++, 'unsub', id]);
    };
  }

  /** Switches to another node, because this one doesn't respond. Not if it has had less than `graceMs` to do so. */
  reconnect(graceMs = 0): void {
    if (this.#connection?.isReceiving !== false || this.#surroundings.now() < this.#openedMs + graceMs) return;
    const longBytes = [...this.#requests.values()].reduce((sum, { bytes: { length } }) => (length < longRequest ? sum : sum + length), 0);
    // Another node would need all of it again. `#look` still leaves one that is silent.
    if (graceMs > 0 && this.#connection.isOpen && (this.#session.isSendingMuch || longBytes >= muchBytes)) return;
    this.#leave(this.#connection, 'the node did not answer');
  }

  /** For the next connections. */
  useEndpoints(endpoints: readonly string[]): void {
    this.#rotation.use(endpoints);
  }

  /** With `why`, all that is pending fails with it. */
  close(why?: Failure): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer.stop();
    this.#cancelConnect?.();
    this.#endWatch();
    this.#scouts.stop();
    this.#connection?.close();
    this.#connection = undefined;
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
  #ask(kind: string, args: readonly unknown[], done: (reply: SessionReply) => void): number {
    const id = this.#nextId++;
    const bytes = encoded(`${kind} request`, () => encodeStreamRequest([id, kind, ...args]));
    if (!(bytes instanceof Uint8Array)) throw new QuorateError(bytes);
    this.#requests.set(id, { kind, bytes, done });
    this.#connect();
    if (this.#connection?.isOpen === true) this.#connection.send(bytes);
    return id;
  }

  #send(request: StreamRequest): void {
    this.#connection?.send(encodeStreamRequest(request));
  }

  /**
   * Aborts a request. One that waits at the node is cancelled there and its answer awaited: it may contain tasks that
   * were assigned just before.
   */
  #giveUp(id: number, why: Failure): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    this.#isDoubted = true;
    const gaveUp: SessionReply = { ok: false, failure: why.code === 'timeout' ? this.#unreached(why) : why };
    if (!patient.has(request.kind) || this.#connection?.isOpen !== true) {
      this.#requests.delete(id);
      request.done(gaveUp);
      return;
    }
    this.#requests.set(id, { ...request, kind: cancelled, done: (reply) => request.done(reply.ok ? reply : gaveUp) });
    this.#send([this.#nextId++, 'cancel', id]);
  }

  /** A timeout without any connection is a failure to reach the cluster, unless a node has refused the token. */
  #unreached(why: Failure): Failure {
    if (this.#connection?.isOpen === true) return why;
    return this.#refusal ?? (this.#trouble === '' ? why : failure('unavailable', `${why.detail}: ${this.#trouble}`));
  }

  get #isNeeded(): boolean {
    return !this.#isClosed && (!this.#session.isIdle || this.#requests.size > 0 || this.#subscriptions.size > 0);
  }

  /** `aloneMs`: how long the next endpoint is the only one that is tried. */
  #connect(aloneMs = scoutMs): void {
    if (this.#connection !== undefined || this.#isClosed || this.#cancelConnect !== undefined) return;
    const { first, fresh, shunned } = this.#rotation.candidates();
    this.#use(this.#open(first));
    this.#scouts.start(fresh, aloneMs, shunned);
  }

  #open(endpoint: string): StreamConnection {
    const connection = new StreamConnection(endpoint, this.#token, this.#surroundings, {
      cell: this.#hooks.cell,
      onOpen: () => this.#onOpen(connection),
      onReply: (reply) => this.#onReply(connection, reply),
      onPush: (name, value, id) => this.#onPush(connection, name, value, id),
      onSign: () => {
        this.#deafLooks = 0;
      },
      onClose: (why) => this.#onLost(connection, why),
    });
    return connection;
  }

  #use(connection: StreamConnection): void {
    this.#connection = connection;
    this.#openedMs = this.#surroundings.now();
    this.#silentLooks = 0;
    this.#deafLooks = 0;
    this.#isDoubted = false;
    this.#isLeaderless = false;
    this.#watch();
  }

  #watch(): void {
    this.#endWatch();
    this.#endWatch = this.#surroundings.after(lookMs, () => {
      this.#watch();
      if (this.#connection?.isReceiving !== true) this.#look();
    });
  }

  #look(): void {
    for (const [id, subscription] of this.#subscriptions) if (this.#postponed.has(id)) this.#sendSubscription(id, subscription);
    this.#postponed.clear();
    const isDue = !this.#session.isIdle || [...this.#requests.values()].some(({ kind }) => !patient.has(kind));
    const quietLooks = this.#subscriptions.size > 0 ? maxQuietLooks : this.#requests.size > 0 ? maxClaimingLooks : Infinity;
    if (!isDue && (this.#isDoubted || this.#deafLooks >= quietLooks)) this.#ask('status', [], unheeded);
    this.#silentLooks = isDue || this.#isDoubted ? this.#silentLooks + 1 : 0;
    this.#leaderlessLooks = this.#isLeaderless && this.#subscriptions.size > 0 ? this.#leaderlessLooks + 1 : 0;
    const isCutOff = this.#leaderlessLooks > maxLeaderlessLooks;
    const nowMs = this.#surroundings.now();
    const isSilent = this.#silentLooks > (nowMs < this.#patientUntilMs ? patientLooks : maxSilentLooks);
    if (isSilent && !this.#rotation.isFailing) this.#patientUntilMs = nowMs + trialMs;
    if (isSilent || ++this.#deafLooks > maxDeafLooks || isCutOff) this.reconnect();
  }

  #leave(connection: StreamConnection, why: string): void {
    connection.drop();
    this.#onLost(connection, why);
  }

  #onLost(connection: StreamConnection, why: string): void {
    const status = handshakeStatus(why);
    if (status === 401 || status === 403) {
      const detail = `${connection.endpoint} accepts no stream with this token, or without one`;
      this.#refusal =
        status === 401 ? failure('unauthorized', detail) : failure('forbidden', `${detail}; if the token is right, ${proxyAdvice}`);
    }
    if (this.#connection !== connection) return;
    this.#connection = undefined;
    this.#endWatch();
    this.#scouts.stop();
    this.#trouble = `${connection.endpoint}: ${explainHandshake(why)}`;
    this.#rotation.onLost(connection.endpoint, this.#openedMs, connection === this.#refusing);
    this.#onDisconnected();
    if (this.#refusal !== undefined && this.#rotation.isLastOfRound) this.#refuseAll(this.#refusal);
    if (!this.#isNeeded) return;
    const pauseMs = this.#rotation.countFailure();
    this.#cancelConnect = this.#surroundings.after(pauseMs, () => {
      this.#cancelConnect = undefined;
      this.#connect();
    });
  }

  /** No node accepts this client, so waiting would not help: those that are down would refuse the token as well. */
  #refuseAll(why: Failure): void {
    this.#refusal = undefined;
    const requests = [...this.#requests.values()];
    this.#requests.clear();
    for (const { done } of requests) done({ ok: false, failure: why });
    this.#session.refuse(why);
    for (const [id, subscription] of this.#subscriptions) if (this.#subscriptions.delete(id)) subscription.onEnd(why);
  }

  #onDisconnected(): void {
    this.#session.onDisconnected();
    this.#postponed.clear();
    for (const [id, { kind, done }] of this.#requests) {
      if ((kind === cancelled || done === unheeded) && this.#requests.delete(id)) done({ ok: false, failure: closed });
    }
  }

  /** Takes a scout that has opened first. Those that it has overtaken count as left, unless they may just be far. */
  #adopt(scout: StreamConnection): void {
    const [first, earlier] = [this.#connection, this.#scouts.before(scout)];
    if (first === undefined || earlier === undefined) return;
    if (this.#surroundings.now() >= this.#openedMs + farMs) for (const { endpoint } of [first, ...earlier]) this.#rotation.shun(endpoint);
    this.#use(scout);
    first.drop();
  }

  #onOpen(connection: StreamConnection): void {
    this.#adopt(connection);
    if (this.#connection !== connection) return;
    this.#scouts.stop(connection);
    this.#openedMs = this.#surroundings.now();
    for (const { bytes } of this.#requests.values()) connection.send(bytes);
    for (const [id, subscription] of this.#subscriptions) this.#sendSubscription(id, subscription);
    this.#session.onConnected();
  }

  #sendSubscription(id: number, subscription: Subscription): void {
    if (this.#connection?.isOpen !== true) return;
    const { index, ts, kinds } = subscription;
    const bytes = encoded('request for events', () => encodeStreamRequest([id, 'sub', index, kinds, ts]));
    if (bytes instanceof Uint8Array) this.#connection.send(bytes);
    else if (this.#subscriptions.delete(id)) subscription.onEnd(bytes);
  }

  #onReply(connection: StreamConnection, reply: StreamReply): void {
    // The client has left this node and repeats its requests elsewhere.
    if (this.#connection !== connection) return;
    if (this.#silentLooks > maxSilentLooks) this.#patientUntilMs = this.#surroundings.now() + patientMs;
    this.#silentLooks = 0;
    this.#isDoubted = false;
    if (reply[1] === 0) {
      this.#rotation.onSuccess();
      this.#refusal = undefined;
    }
    if (this.#session.onReply(reply)) return;
    const id = Number(reply[0]);
    const request = this.#requests.get(id);
    const done = request?.done ?? this.#subscriptionEnd(id);
    if (done === undefined) return;
    const answer = replyOf(reply);
    // The rejection of a cancelled request says nothing about the node.
    if (!answer.ok && request?.kind !== cancelled && isTemporaryCode(answer.failure.code, 'outage') && this.#moveOn()) return;
    this.#requests.delete(id);
    done(answer);
  }

  #subscriptionEnd(id: number): PendingRequest['done'] | undefined {
    const subscription = this.#subscriptions.get(id);
    if (subscription === undefined) return undefined;
    return (reply) => {
      if (reply.ok) subscription.hasBegun = true;
      else if (reply.failure.code === 'overloaded' && subscription.hasBegun) this.#postponed.add(id);
      else if (this.#subscriptions.delete(id)) subscription.onEnd(reply.failure);
    };
  }

  /** Moves everything that is pending to another node, which may be able to serve. False if none is worth a try. */
  #moveOn(): boolean {
    const connection = this.#connection;
    if (connection === undefined || connection === this.#refusing) return true;
    if (!this.#rotation.hasAlternative(connection.endpoint, this.#openedMs)) {
      this.#rotation.onExhausted();
      return false;
    }
    this.#refusing = connection;
    // Not at once: without the other answers of the same message, the outcome of their writes would be unknown.
    queueMicrotask(() => this.#leave(connection, 'the node was unable to serve'));
    return true;
  }

  #onPush(connection: StreamConnection, name: string, value: unknown, more: unknown): void {
    if (this.#connection !== connection) return;
    if (name === 'events' && Array.isArray(value)) this.#subscriptions.get(Number(more))?.onEvents(value);
    if (name === 'beat') for (const listener of this.onCall) listener(value, more);
    if (name !== 'hello' || typeof value !== 'object' || value === null || !('leader' in value)) return;
    this.#hooks.onHello?.(value);
    if (!this.#isClosed) this.#follow(connection, value.leader);
  }

  /** Connects to the leader if it is one of the known endpoints: this saves a hop for every write. */
  #follow(connection: StreamConnection, leader: unknown): void {
    this.#isLeaderless = leader === null;
    if (typeof leader !== 'string' || leader === connection.endpoint || !this.#rotation.prefer(leader)) return;
    this.#connection = undefined;
    this.#onDisconnected();
    connection.close();
    this.#connect(farMs);
  }
}

/** Takes the answer to a request that only asks whether the node answers. No other node gets that request. */
const unheeded = (): void => {};
const closed = failure('unavailable', 'the client is closed');
const unsent = failure('aborted', 'the caller aborted the request before it was sent');
