import { failure, type Failure } from '../../core/errors.ts';
import type { StreamReply } from '../../wire/stream.ts';
import type { Surroundings } from '../surroundings.ts';
import { farMs, hedgeAfterMs, HedgedDials } from './hedged-dials.ts';
import { NodeSearch } from './node-search.ts';
import { noNodeLeft, type Nodes } from './nodes.ts';
import { StreamConnection } from './stream-connection.ts';
import { type Expected, StreamWatch, watchTickMs } from './stream-watch.ts';

/** The stream, as its dialer sees it. */
interface DialerPorts {
  readonly token: string | undefined;
  readonly cell: number | undefined;
  expected(): Expected;
  /** Asks the node something that no caller waits for. */
  probe(): void;
  onTick(): void;
  onConnected(): void;
  onDisconnected(): void;
  onReply(reply: StreamReply): void;
  onPush(name: string, value: unknown, more: unknown): void;
  /** All nodes have failed in turn. */
  onUnreached(): void;
  /** No node accepts the token. Waiting would not help: those that are down would refuse it as well. */
  onLockedOut(why: Failure): void;
}

/** `leaving`: the node can't serve, and is left once the rest of its message is read. */
interface AtNode {
  readonly is: 'connecting' | 'connected' | 'leaving';
  readonly connection: StreamConnection;
  /** When the connection was begun, and then when it opened. */
  readonly sinceMs: number;
}

type State = { readonly is: 'idle' | 'pausing' | 'closed'; readonly connection?: undefined } | AtNode;

/**
 * Keeps a stream connected to a node that serves, preferably the leader.
 *
 *     idle → connecting → connected → leaving
 *
 * A lost connection leads to `pausing` and from there to the next node, or to `idle` if the stream expects nothing.
 */
export class Dialer {
  readonly fleet: FleetDetector;
  readonly #nodes: Nodes;
  readonly #surroundings: Surroundings;
  readonly #ports: DialerPorts;
  readonly #search: NodeSearch;
  readonly #hedgedDials: HedgedDials;
  readonly #watch = new StreamWatch();
  #state: State = { is: 'idle' };
  /** Cancels the only timer: the end of the pause, or the next tick at a node. */
  #cancelTimer = (): void => {};
  /** The error of the last node that refused the token, until a node answers successfully. */
  #refusal: Failure | undefined;
  /** Why the last connection ended. */
  #trouble: string | undefined;

  constructor(nodes: Nodes, surroundings: Surroundings, ports: DialerPorts) {
    this.#nodes = nodes;
    this.#surroundings = surroundings;
    this.#ports = ports;
    this.fleet = new FleetDetector(surroundings);
    this.#search = new NodeSearch(nodes, surroundings);
    this.#hedgedDials = new HedgedDials(surroundings, (endpoint) => this.#open(endpoint));
    nodes.onSilent.add((endpoint) => {
      if (endpoint === this.#state.connection?.endpoint) this.doubt();
    });
  }

  get isOpen(): boolean {
    return this.#state.connection?.isOpen === true;
  }

  get isClosed(): boolean {
    return this.#state.is === 'closed';
  }

  /** True from the loss of a node until one answers again. */
  get isCutOff(): boolean {
    return !this.isOpen || this.#search.isUnderWay;
  }

  connect(): void {
    if (this.#state.is === 'idle') this.#dialNext();
  }

  /** Does nothing without an open connection: `onConnected` sends all that is pending. */
  send(request: Uint8Array): void {
    if (this.isOpen) this.#state.connection?.send(request);
  }

  beforeSending(job: () => void): void {
    this.#state.connection?.beforeSending(job);
  }

  /** Makes the node prove that it still answers. */
  doubt(): void {
    this.#watch.doubt();
  }

  /** Leaves a node that doesn't respond, unless it is sending a long message or has had less than `graceMs`. */
  reconnect(graceMs: number): void {
    const state = this.#state;
    if (state.connection === undefined || state.connection.isReceiving || this.#surroundings.now() < state.sinceMs + graceMs) return;
    if (this.fleet.isMember && this.#surroundings.now() < state.sinceMs + fleetTimes.stayMs) return;
    this.#leave(state.connection, 'the node did not answer');
  }

  /**
   * Tries the next node now, if all have failed and the stream pauses. A fleet would overrun the first that returns.
   */
  endPause(): void {
    if (this.#state.is === 'pausing' && !this.fleet.isMember) this.#dialNext();
  }

  /** Leaves a node that can't serve. False if no other is worth a try. */
  moveOn(): boolean {
    const state = this.#state;
    if (state.connection === undefined || state.is === 'leaving') return true;
    if (!this.#search.hasAlternative(state.connection.endpoint, state.sinceMs)) {
      this.#search.onExhausted();
      return false;
    }
    this.#state = { ...state, is: 'leaving' };
    // Not at once: without the other answers of the same message, the outcome of their writes would be unknown.
    queueMicrotask(() => this.#leave(state.connection, 'the node was unable to serve'));
    return true;
  }

  /**
   * Moves to the leader that the node names, which saves a hop for every write. The preferred node stays the same, so
   * that reads over HTTP don't all go to the leader.
   */
  follow(leader: unknown): void {
    const { connection } = this.#state;
    this.#watch.onLeader(leader === null ? 'missing' : 'known');
    if (connection === undefined || typeof leader !== 'string' || leader === connection.endpoint) return;
    if (this.fleet.isMember) return;
    // Others name a lost leader until they have elected the next.
    if (!this.#nodes.endpoints.includes(leader) || this.#nodes.faultOf(leader) === 'silent' || this.#search.hasLeftLately(leader)) return;
    this.#hangUp('pausing');
    this.#ports.onDisconnected();
    connection.close();
    this.#dial(leader, farMs);
  }

  /** A timeout without any connection is a failure to reach the cluster, unless a node has refused the token. */
  explain(timeout: Failure): Failure {
    if (this.isOpen) return timeout;
    return this.#refusal ?? (this.#trouble === undefined ? timeout : failure('unavailable', `${timeout.detail}: ${this.#trouble}`));
  }

  /** Hangs up until the next `connect`. */
  disconnect(): void {
    const { connection } = this.#state;
    this.#hangUp('idle');
    connection?.close();
  }

  close(): void {
    const { connection } = this.#state;
    this.#hangUp('closed');
    connection?.close();
  }

  /** A fleet spreads over the nodes that have not failed. */
  #dialNext(): void {
    const { preferred, endpoints } = this.#nodes;
    if (endpoints.length === 0) return this.#awaitNode();
    if (!this.fleet.isMember) return this.#dial(preferred, hedgeAfterMs);
    const sound = endpoints.filter((endpoint) => this.#nodes.faultOf(endpoint) === undefined);
    return this.#dial(sound[Math.floor(this.#surroundings.random() * sound.length)] ?? preferred, fleetTimes.aloneMs);
  }

  /** Has the directory of voters look for a node. */
  #awaitNode(): void {
    this.#state = { is: 'pausing' };
    this.#trouble = noNodeLeft;
    this.#nodes.onFault?.('');
    this.#setTimer(hedgeAfterMs, () => this.#redialIfNeeded());
  }

  /** `aloneMs`: how long this endpoint is the only one that is tried. */
  #dial(endpoint: string, aloneMs: number): void {
    const others = this.#nodes.inOrder().filter((other) => other !== endpoint);
    const failed = others.filter((other) => this.#nodes.faultOf(other) !== undefined);
    const fresh = others.filter((other) => !failed.includes(other));
    this.#becomeConnecting(this.#open(endpoint));
    this.#hedgedDials.start(fresh, aloneMs, failed);
  }

  /** The messages of a node that was left are ignored, because the stream repeats its requests elsewhere. */
  #open(endpoint: string): StreamConnection {
    const connection: StreamConnection = new StreamConnection(endpoint, this.#ports.token, this.#surroundings, {
      cell: this.#ports.cell,
      handshakeMs: this.fleet.isMember ? fleetTimes.stayMs : undefined,
      onOpen: () => this.#onOpen(connection),
      onReply: (reply) => {
        if (this.#state.connection === connection) this.#onReply(reply);
      },
      onPush: (name, value, more) => {
        if (this.#state.connection === connection) this.#ports.onPush(name, value, more);
      },
      onSign: () => this.#watch.onSign(),
      onClose: (why) => this.#onLost(connection, why),
    });
    return connection;
  }

  #becomeConnecting(connection: StreamConnection): void {
    this.#state = { is: 'connecting', connection, sinceMs: this.#surroundings.now() };
    this.#watch.onConnection();
    this.#setTimer(watchTickMs, () => this.#tick());
  }

  #onOpen(connection: StreamConnection): void {
    this.#adopt(connection);
    if (this.#state.connection !== connection) return;
    this.#hedgedDials.stop(connection);
    this.#state = { is: 'connected', connection, sinceMs: this.#surroundings.now() };
    this.#ports.onConnected();
  }

  /**
   * Takes a hedged dial that has opened first. The dials that it has overtaken count as silent, unless their nodes may
   * just be far away.
   */
  #adopt(hedgedDial: StreamConnection): void {
    const first = this.#state;
    const earlier = this.#hedgedDials.before(hedgedDial);
    if (first.is !== 'connecting' || earlier === undefined) return;
    if (this.#surroundings.now() >= first.sinceMs + farMs)
      for (const { endpoint } of [first.connection, ...earlier]) this.#search.pass(endpoint, 'silent');
    this.#nodes.prefer(hedgedDial.endpoint);
    this.#becomeConnecting(hedgedDial);
    first.connection.drop();
  }

  #onReply(reply: StreamReply): void {
    this.#watch.onAnswer();
    if (reply[1] === 0) {
      this.#search.onSuccess();
      this.#refusal = undefined;
    }
    this.#ports.onReply(reply);
  }

  #tick(restedMs = 0): void {
    const restMs = this.fleet.isMember ? fleetTimes.restMs : 0;
    this.#setTimer(watchTickMs + restMs, () => this.#tick(restMs));
    if (this.#state.connection?.isReceiving === true) return;
    if (this.fleet.isMember) this.#watch.onFleetTick(restedMs);
    this.#ports.onTick();
    if (this.#state.is === 'idle') return;
    const verdict = this.#watch.tick(this.#ports.expected(), !this.#search.isUnderWay);
    if (verdict === 'probe') this.#ports.probe();
    if (verdict === 'leave') this.reconnect(0);
  }

  /**
   * With a goodbye, because the node may well be running. It would suspect the agents of a connection that just breaks.
   */
  #leave(connection: StreamConnection, why: string): void {
    connection.close();
    this.#onLost(connection, why);
  }

  #onLost(connection: StreamConnection, why: string): void {
    const state = this.#state;
    this.#refusal = tokenRefusalIn(why, connection.endpoint) ?? this.#refusal;
    if (state.connection !== connection) return;
    this.#hangUp('pausing');
    this.#trouble = `${connection.endpoint}: ${explainHandshake(why)}`;
    this.#search.onLost(connection.endpoint, state.sinceMs, state.is === 'leaving' ? 'shunned' : 'silent');
    this.#ports.onDisconnected();
    if (this.#refusal !== undefined && this.#search.isAtLastNode) {
      this.#ports.onLockedOut(this.#refusal);
      this.#refusal = undefined;
    }
    if (!this.isClosed) this.#redialIfNeeded();
  }

  #redialIfNeeded(): void {
    const { isAnswerDue, listensFor } = this.#ports.expected();
    if (!isAnswerDue && listensFor === 'nothing') {
      this.#state = { is: 'idle' };
      return;
    }
    if (this.#search.isAtLastNode) this.#ports.onUnreached();
    this.#setTimer(this.#search.countFailure(), () => this.#dialNext());
  }

  #hangUp(is: 'idle' | 'pausing' | 'closed'): void {
    this.#state = { is };
    this.#cancelTimer();
    this.#hedgedDials.stop();
  }

  #setTimer(ms: number, job: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#surroundings.after(ms, job);
  }
}

/** How long a client still counts as part of a fleet at a node that is not crowded: the others may be on their way. */
const fleetLastsMs = 30_000;
/**
 * A node that takes in a fleet is slow. So it is the only one tried for `aloneMs`, and is not left within `stayMs`.
 * The ticks of a stream are `restMs` further apart, because one process may have thousands of streams.
 */
const fleetTimes = { aloneMs: 2000, stayMs: 8000, restMs: 1500 };

/**
 * Knows whether this client shares its node with many others (decision 81). They all lose that node together,
 * and each further connection that they open delays the renewals of all.
 */
class FleetDetector {
  readonly #clock: Pick<Surroundings, 'now'>;
  #node: { readonly is: 'crowded' } | { readonly is: 'roomy'; readonly fleetEndsMs: number } = { is: 'roomy', fleetEndsMs: -Infinity };

  constructor(clock: Pick<Surroundings, 'now'>) {
    this.#clock = clock;
  }

  get isMember(): boolean {
    return this.#node.is === 'crowded' || this.#clock.now() < this.#node.fleetEndsMs;
  }

  onGreeting(isCrowded: boolean): void {
    if (isCrowded) this.#node = { is: 'crowded' };
    else if (this.#node.is === 'crowded') this.#node = { is: 'roomy', fleetEndsMs: this.#clock.now() + fleetLastsMs };
  }
}

// The reasons why a stream was not opened, from the errors of `ws`.

const proxyAdvice =
  'a proxy in front of the node must pass on WebSockets at /v1/stream, with the headers Upgrade and Connection ' +
  '(nginx: proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection "upgrade")';

/** The HTTP status that came in place of a WebSocket, if one did. */
function handshakeStatus(error: string): number | undefined {
  const status = /^Unexpected server response: (\d+)$/.exec(error)?.[1];
  return status === undefined ? undefined : Number(status);
}

/** The failure for the callers, if the error means that the node doesn't accept the token. */
function tokenRefusalIn(error: string, endpoint: string): Failure | undefined {
  const status = handshakeStatus(error);
  const detail = `${endpoint} accepts no stream with this token, or without one`;
  if (status === 401) return failure('unauthorized', detail);
  return status === 403 ? failure('forbidden', `${detail}; if the token is right, ${proxyAdvice}`) : undefined;
}

/** The error with its likely cause and the step to take, if it is one of the handshake. */
function explainHandshake(error: string): string {
  const status = handshakeStatus(error);
  if (status !== undefined) return `the request for a WebSocket got HTTP ${status}; ${adviceFor(status)}`;
  const isMangled = /^(Invalid (Upgrade|Sec-WebSocket-Accept) header|socket hang up|Opening handshake has timed out)$/.test(error);
  return isMangled ? `the request for a WebSocket failed (${error}); if the node is running, ${proxyAdvice}` : error;
}

function adviceFor(status: number): string {
  if (status === 421) return "add this host name to the node's http-allowed-hosts, or name a node of the right cell";
  if (status >= 300 && status < 400) return `redirects are not followed, so name the final URL, for example with https; ${proxyAdvice}`;
  return status >= 500 ? `the node may be down or starting; if it is ready, ${proxyAdvice}` : proxyAdvice;
}
