import { failure, QuorateError } from '../../core/errors.ts';
import { type AgentId, type NodeId, taskId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import type { Timers } from '../../core/time.ts';
import { TransientMap } from '../../core/transient-map.ts';
import { type LargeValue, pastBytes, streamSharesOf, type StreamShares, streamLimitsOf } from '../../intake/stream-limits.ts';
import type { BeatAnswer, NodeService } from '../../node/service.ts';
import { maxKeyLength, maxNameLength } from '../../state/bounds.ts';
import { Flaw } from '../../state/field.ts';
import type { Subject } from '../../state/subject.ts';
import { floorRefusal } from '../../state/versions.ts';
import { encodeSessionCommand, resultFields } from '../../wire/commands.ts';
import { maxSharedBeats } from '../../wire/limits.ts';
import { FieldReader } from '../../wire/reader.ts';
import { eventsReply, failureReply, sizeOf, type StreamReply, type StreamRequest, type StreamSocket } from '../../wire/stream.ts';
import { anyone, type Caller, knowRegistration, lacksAssignment } from '../callers.ts';
import { knowAssignment, stepsPage, tailWaitMs, taskHeldBy } from '../saved-steps.ts';
import type { TaskReader } from '../task-record.ts';
import { EventFeed } from './events.ts';
import { ReceiveQuota } from './receive-quota.ts';
import { streamRefusal } from './refusal.ts';
import { ReplyQueue } from './reply-queue.ts';
import {
  type Arrived,
  type Beat,
  beatIn,
  memoryOf,
  checkCell,
  checkRequest,
  claimFor,
  claimIn,
  commandIn,
  failureOf,
  greetingOf,
  logBug,
  maxRequests,
  type Message,
  requestsIn,
  taskReportIn,
  ticketFor,
  touchFor,
} from './requests.ts';
import { ResultWaits } from './result-waits.ts';
import { UnconfirmedTasks } from './unconfirmed-tasks.ts';

/** Limit on the unanswered requests of one connection: as many as one session may have in flight. */
const maxInFlight = 16_384;
/** Limit on the agents that use one connection: as many as may wait for work at a node. */
const maxAgents = 10_000;
/**
 * Limits on the subscriptions of one connection, and on the sessions that it may open between two pings: new sessions
 * evict those of other clients.
 */
const maxSubscriptions = 64;
const maxSessions = 64;
/** With so many streams a node tells its clients that it is crowded, because all of them may have to move at once. */
const crowdStreams = 100;
/** Time between pings. A client that doesn't answer one before the next is disconnected. */
const pingMs = 15_000;
/** Close code of a client that no longer needs its stream. */
const goodbye = 1000;
/** Approximate size of a status, which also includes the time to build it. */
const statusBytes = 16_384;
/** Larger answers to heartbeats have messages to agents. */
const beatBytes = 4096;
/** Approximate memory of a listener for an agent's messages. */
const agentBytes = 512;
/** Cost of a subscription: it takes little memory, but time for every event. */
const subscriptionBytes = 65_536;
/** Approximate memory of a message that waits for its turn, besides its bytes. Those may be only 7. */
const waitingBytes = 512;
const tooMuch = failure('overloaded', 'the streams of this node use too much memory; read the replies, or use another node');

/** The methods of the node that a stream uses. */
export type StreamService = TaskReader &
  Pick<
    NodeService,
    | 'leader'
    | 'cells'
    | 'status'
    | 'submitEncoded'
    | 'readPoint'
    | 'atReadPoint'
    | 'state'
    | 'touch'
    | 'locks'
    | 'heartbeat'
    | 'taskHeartbeat'
    | 'claim'
    | 'waitForSteps'
    | 'watchTask'
    | 'eventsAfter'
    | 'subscribe'
    | 'takeBack'
    | 'onConnectionLost'
    | 'onMessage'
  >;

/** One client's stream over an open socket. */
export class ClientConnection {
  readonly #socket: StreamSocket;
  readonly #node: StreamService;
  readonly #timers: Timers;
  readonly #logger: Logger;
  readonly #room: StreamShares;
  readonly #caller: Caller;
  readonly #streams: Set<object>;
  readonly #replies: ReplyQueue;
  /** Unanswered requests by id, with a way to end those that may wait long; writes are only counted. */
  readonly #requests = new TransientMap<number, AbortController | undefined>();
  #writes = 0;
  /** Made on first use, because the streams of workers have none. */
  #results: ResultWaits | undefined;
  readonly #receiveQuota: ReceiveQuota;
  readonly #unconfirmedTasks: UnconfirmedTasks;
  /** The ends of the chain of messages that have arrived. A long array would be slow to shift. */
  #oldest: Message | undefined;
  #newest: Message | undefined;
  /** Sessions opened on this connection: no client can write in another's session. */
  readonly #sessions = new Set<number>();
  #opens = 0;
  readonly #subscriptions = new Map<number, () => void>();
  /** Agents that use this connection, each with a function that stops listening for its messages. */
  readonly #agents = new Map<AgentId, { generation: number; readonly end: () => void }>();
  /** The leader that the client was last told of; null: there is none. */
  #leader: NodeId | null | undefined;
  /** The same for the state version. */
  #stateVersion: number | undefined;
  /** The same for the number of streams. */
  #isCrowded = false;
  #isHeard = true;
  #endPings = (): void => {};

  constructor(
    socket: StreamSocket,
    node: StreamService,
    logger: Logger,
    timers: Timers,
    room = streamLimitsOf(timers),
    caller: Caller = anyone,
    address = '',
  ) {
    this.#caller = caller;
    this.#streams = room.streams.add(this);
    this.#socket = socket;
    this.#room = streamSharesOf(room, caller.id ?? { address });
    this.#receiveQuota = new ReceiveQuota(this.#room.messages, () => socket.terminate());
    this.#unconfirmedTasks = new UnconfirmedTasks(node, timers);
    this.#node = node;
    this.#timers = timers;
    this.#logger = logger;
    this.#replies = new ReplyQueue(socket, this.#room, timers, () => this.#sayHello());
    socket.on('message', (data) => this.#onMessage(data));
    socket.on('pong', () => {
      this.#isHeard = true;
      this.#receiveQuota.onControl();
    });
    socket.on('ping', () => this.#receiveQuota.onControl());
    socket.on('error', (error) => logger.debug({ error: error.message }, 'client stream failed'));
    socket.on('close', (code) => this.#onClose(code));
    this.#sayHello();
    this.#ping();
  }

  #onClose(code: number): void {
    this.#streams.delete(this);
    this.#endPings();
    this.#replies.close();
    this.#unconfirmedTasks.close();
    this.#results?.close();
    this.#oldest = this.#newest = undefined;
    for (const wait of this.#requests.values()) wait?.abort();
    for (const unsubscribe of this.#subscriptions.values()) unsubscribe();
    for (const { end } of this.#agents.values()) end();
    this.#room.requests.leave();
    this.#room.messages.leave();
    // A worker that has a task renews it at once. The answers with the others may not have arrived.
    // Another registration of the name may be another token's.
    const { registry } = this.#node.state();
    for (const [agent, { generation }] of this.#agents) if (registry.get(agent)?.generation === generation) this.#node.takeBack(agent);
    if (code !== goodbye) for (const [agent, { generation }] of this.#agents) this.#node.onConnectionLost(agent, generation);
  }

  /** Disconnects a client that vanished or reads no replies, and shows the client that this node is alive. */
  #ping(): void {
    if (!this.#isHeard || this.#replies.checkStuck()) {
      this.#socket.terminate();
      return;
    }
    if (this.#caller.refusalOf('token') !== undefined) {
      // `ws` sets no limit on closing if the client has ended its side, and that may never read the rest.
      this.#endPings = this.#timers.after(pingMs, () => this.#socket.terminate());
      this.#socket.close(1008, 'the token is no longer valid');
      return;
    }
    this.#isHeard = false;
    this.#opens = 0;
    this.#forgetAgents();
    this.#socket.ping();
    this.#sayHello();
    this.#endPings = this.#timers.after(pingMs, () => this.#ping());
  }

  /** Greets the client again, which then asks for the voters. */
  onMembers(): void {
    this.#stateVersion = undefined;
    this.#sayHello();
  }

  /** Tells the client who leads, and the state version: in the first message, and after every change. */
  #sayHello(): void {
    const stateVersion = this.#node.state().version;
    const crowded = this.#streams.size >= (this.#isCrowded ? crowdStreams / 2 : crowdStreams);
    const isTold = stateVersion === this.#stateVersion && crowded === this.#isCrowded;
    // Check this first: building a status for every batch of replies took a third of a busy node's time.
    if (isTold && (this.#node.leader ?? null) === this.#leader) return;
    const status = this.#node.status();
    if (isTold && status.leader === null && this.#leader === null) return;
    this.#leader = status.leader?.nodeId ?? null;
    this.#stateVersion = stateVersion;
    this.#isCrowded = crowded;
    this.#replies.send([
      0,
      'hello',
      {
        ...greetingOf(status),
        ...(crowded && { crowded }),
        stateVersion,
        clusterId: status.clusterId,
        tellsMembers: true,
        ...(this.#node.cells && { cells: this.#node.cells.map() }),
      },
    ]);
  }

  /** Called with all that the socket reads. */
  onBytes(chunk: Uint8Array): void {
    this.#unconfirmedTasks.hear();
    this.#receiveQuota.onBytes(chunk);
  }

  #onMessage(data: unknown): void {
    this.#isHeard = true;
    this.#unconfirmedTasks.hear();
    const before = this.#newest;
    const message = { data, arrived: this.#receiveQuota.take(), next: 0 };
    this.#newest = message;
    if (before === undefined) {
      this.#oldest = message;
      this.#work();
    } else {
      before.following = message;
      this.#receiveQuota.count(waitingBytes, message.arrived);
    }
  }

  /** Handles what has arrived. A write never waits for the other requests of other streams. */
  readonly #work = (): void => {
    const { messages, turns, values } = this.#room;
    for (let message = this.#oldest; message !== undefined; message = this.#oldest) {
      if (message.requests === undefined && !values.take(this.#work)) return;
      const requests = (message.requests ??= this.#decode(message.data, message.arrived));
      for (let request = requests[message.next]; request !== undefined; request = requests[++message.next]) {
        if (!(request[1] === 'w' ? values : turns).take(this.#work)) return;
        this.#onRequest(request);
      }
      // The socket may have closed meanwhile.
      this.#oldest = this.#oldest?.following;
      if (this.#oldest === undefined) this.#newest = undefined;
      messages.free(message.arrived.bytes, message.arrived.items);
    }
  };

  /** The requests in a message. There are none if it is not valid, and the connection is closed. */
  #decode(data: unknown, arrived: Arrived): readonly StreamRequest[] {
    const requests = requestsIn(data, this.#room.values, (bytes) => this.#receiveQuota.count(bytes, arrived));
    if (requests !== undefined) return requests;
    this.#socket.close(1007, `a message is a msgpack array of at most ${maxRequests} times [id, kind, ...]`);
    return [];
  }

  #onRequest([id, kind, ...args]: StreamRequest): void {
    // These free room and end at once. If they were refused, a claim would go on for up to an hour.
    if (kind === 'cancel' || kind === 'unsub') {
      this.#serve(id, kind, new FieldReader(args), undefined).then(
        (value) => this.#replies.send([id, 0, value]),
        (error: unknown) => this.#replies.send(failureReply(id, failureOf(error, this.#logger))),
      );
      return;
    }
    const belowFloor = floorRefusal(this.#node.state().version);
    // A subscription only waits there. Its refusal by all nodes would end a watch for good.
    if (belowFloor !== undefined && kind !== 'status' && kind !== 'sub') return this.#replies.send(failureReply(id, belowFloor));
    if (this.#writes + this.#requests.size >= maxInFlight) {
      this.#replies.send(
        failureReply(id, failure('overloaded', `too many requests in flight on this stream; the limit is ${maxInFlight}`)),
      );
      return;
    }
    if (kind === 'w') return this.#write(id, args[0]);
    if (this.#requests.has(id) || this.#results?.has(id) === true) {
      this.#replies.send(failureReply(id, failure('invalid_argument', `request ${id} is still unanswered; use a new id for each request`)));
      return;
    }
    if (kind === 'result') return this.#resultWaits().add(id, new FieldReader(args));
    const bytes = memoryOf(kind, args, this.#room.turns);
    if (!this.#room.requests.take(bytes)) {
      this.#replies.send(failureReply(id, tooMuch));
      return;
    }
    // Thousands of requests may arrive together, so only those that need a signal get one.
    const wait = kind === 'claim' || kind === 'turn' || kind === 'loss' || kind === 'tail' ? new AbortController() : undefined;
    const end = (reply: StreamReply): void => {
      this.#requests.delete(id);
      this.#room.requests.free(bytes);
      this.#replies.send(reply);
    };
    this.#requests.set(id, wait);
    const answer = (value: unknown): void => end([id, 0, value]);
    const fail = (error: unknown): void => end(failureReply(id, failureOf(error, this.#logger)));
    const fields = new FieldReader(args);
    if (kind === 'get') this.#get(id, fields, answer, fail);
    else this.#serve(id, kind, fields, wait?.signal).then(answer, fail);
    // Each kind reads all its fields before it waits.
    fields.close();
  }

  #resultWaits(): ResultWaits {
    return (this.#results ??= new ResultWaits({
      node: this.#node,
      caller: this.#caller,
      replies: this.#replies,
      room: this.#room,
      timers: this.#timers,
      logger: this.#logger,
    }));
  }

  /** Reads a key. Promises would take a fifth of its time. */
  #get(id: number, r: FieldReader, answer: (value: unknown) => void, fail: (error: unknown) => void): void {
    const key = r.text(maxKeyLength);
    const level = r.oneOf(['linearizable', 'leader', 'local']) ?? 'linearizable';
    const consistency = (level === 'local' ? r.optional(() => ({ maxAgeMs: r.int() })) : undefined) ?? level;
    try {
      checkRequest('get', r, this.#caller, { keys: [key] });
      checkCell(key, this.#node.cells);
    } catch (error) {
      return fail(error);
    }
    return this.#node.atReadPoint(consistency, (point) => {
      if (!point.ok) return fail(new QuorateError(point.failure));
      const value = this.#replies.inTurn(id, () => {
        // The token may have been revoked while the request waited.
        const refused = this.#caller.refusalOf('read');
        if (refused !== undefined) return [new QuorateError(refused), 0];
        const record = this.#node.state().keys.get(key);
        if (record === undefined) return [null, 0];
        const { value: text, version, ttlMs } = record;
        return [ttlMs === undefined ? { value: text, version } : { value: text, version, ttlMs }, text.length];
      });
      const end = (found: unknown): void => (found instanceof QuorateError ? fail(found) : answer(found));
      return value instanceof Promise ? void value.then(end, fail) : end(value);
    });
  }

  /** The hot path: the command arrives in the encoding of the log. No promise, no schema, no second encoding. */
  #write(id: number, bytes: unknown): void {
    const command = commandIn(bytes, this.#room.values);
    if (command instanceof Flaw || !(bytes instanceof Uint8Array)) {
      this.#replies.send(
        failureReply(id, failure('invalid_argument', command instanceof Flaw ? command.detail : 'the command is not binary')),
      );
      return;
    }
    const refused =
      this.#sessions.has(command.session) && command.by === undefined
        ? streamRefusal(command.command, this.#caller)
        : failure('invalid_argument', `session ${command.session} was not opened on this connection; send open first`);
    if (refused !== undefined) {
      this.#replies.send(failureReply(id, refused));
      return;
    }
    this.#writes++;
    // Copies the command, which would otherwise keep the whole message in memory while it waits.
    this.#node.submitEncoded(command, Buffer.from(bytes), (answer) => {
      this.#writes--;
      this.#replies.send(answer.ok ? [id, 0, resultFields(answer.value)] : failureReply(id, answer.failure));
    });
  }

  async #serve(id: number, kind: string, r: FieldReader, signal: AbortSignal | undefined): Promise<unknown> {
    const node = this.#node;
    const check = (subject?: Subject): void => checkRequest(kind, r, this.#caller, subject);
    switch (kind) {
      case 'open': {
        const nonce = r.text(maxNameLength, 1);
        check();
        return await this.#openSession(nonce);
      }
      case 'touch':
        return await touchFor(this.#caller, node, r);
      case 'renew':
      case 'turn':
      case 'loss':
        return await ticketFor(kind, this.#caller, node, r, signal);
      case 'beat': {
        const beat = beatIn(r);
        await knowRegistration(node, beat.generation);
        check(beat);
        return this.#withMessages(id, await this.#beat(beat));
      }
      case 'beats':
        return await this.#sharedBeats(id, r, check);
      case 'tbeat': {
        const task = r.name(taskId);
        const fence = r.int();
        const report = taskReportIn(r);
        if (task !== undefined) checkCell(task, node.cells);
        if (this.#caller.id !== undefined && lacksAssignment(node, fence)) await node.readPoint('linearizable');
        check(task && { held: [{ task, fence }], fence });
        return task === undefined ? null : node.taskHeartbeat(task, fence, report);
      }
      case 'steps':
      case 'tail':
        return await this.#steps(id, r, check, signal);
      case 'claim':
        return await this.#claim(id, r, check, signal);
      case 'sub': {
        const from = r.int();
        const kinds = r.texts(32, 16);
        const ts = r.int();
        check();
        return await this.#subscribe(id, { from, ts, kinds });
      }
      case 'cancel':
      case 'unsub': {
        const request = r.int();
        check();
        this.#requests.get(request)?.abort();
        this.#results?.cancel(request);
        this.#replies.giveUp(request);
        if (kind === 'unsub') this.#unsubscribe(request);
        return null;
      }
      case 'status':
        check();
        return this.#replies.inTurn(id, () => [this.#caller.refusalOf('read') ? greetingOf(node.status()) : node.status(), statusBytes]);
      default:
        return check();
    }
  }

  /** Answers the heartbeats of several agents. A heartbeat that fails gets null, and its agent sends it again alone. */
  async #sharedBeats(id: number, r: FieldReader, check: () => void): Promise<unknown> {
    const beats = r.list(maxSharedBeats, beatIn);
    check();
    const tryBeat = async (beat: Beat) => (await this.#beat(beat).catch((error: unknown) => logBug(error, this.#logger))) ?? null;
    const answers = beats.map(async (beat) => (this.#caller.refusalOf('work', () => beat) ? null : tryBeat(beat)));
    return this.#withMessages(id, await Promise.all(answers));
  }

  async #claim(id: number, r: FieldReader, check: (subject: Subject) => void, signal: AbortSignal | undefined): Promise<unknown> {
    const node = this.#node;
    const claim = claimIn(r);
    const { agent, generation } = claim.request;
    await knowRegistration(node, generation);
    check({ agent, generation });
    if (signal?.aborted === true) return [];
    this.#speaksFor(agent, generation);
    const inTurn = this.#replies.inTurn.bind(this.#replies, id);
    return claimFor(this.#caller, node, claim, signal, inTurn, this.#unconfirmedTasks);
  }

  /** A `tail` has a signal, and waits for a step after `from`. */
  async #steps(id: number, r: FieldReader, check: (subject?: Subject) => void, signal: AbortSignal | undefined): Promise<unknown> {
    const node = this.#node;
    const task = r.name(taskId);
    const fence = r.int();
    const from = r.int();
    if (task === undefined) return check();
    checkCell(task, node.cells);
    await knowAssignment(node, fence);
    check({ held: [{ task, fence }], fence });
    if (signal !== undefined) {
      await node.waitForSteps(task, from, tailWaitMs, signal);
      // The token may have been revoked while the request waited.
      const refused = this.#caller.refusalOf('work');
      if (refused !== undefined) throw new QuorateError(refused);
    }
    return this.#replies.inTurn(id, () => stepsPage(node, taskHeldBy(node, { task, fence }), from));
  }

  #beat({ agent, generation, report }: Beat): Promise<BeatAnswer> {
    // In this order, so that an agent that is new here isn't called for a second heartbeat.
    const answer = this.#node.heartbeat(agent, generation, report, { hasRoom: this.#replies.hasRoom });
    this.#speaksFor(agent, generation);
    return answer;
  }

  /** A broadcast to all agents of one client may be more than it may leave unread. */
  #withMessages(id: number, answer: unknown): unknown {
    const bytes = sizeOf(answer);
    return bytes < beatBytes ? answer : this.#replies.messagesInTurn(id, answer, bytes);
  }

  #openSession(nonce: string): Promise<number> {
    if (++this.#opens > maxSessions)
      throw new QuorateError(
        failure('overloaded', `too many new sessions on this stream; the limit is ${maxSessions} in ${pingMs / 1000} s`),
      );
    const by = this.#caller.id;
    if (!this.#node.state().sessions.knows(nonce, by)) {
      if (!this.#room.sessions.take(0))
        throw new QuorateError(failure('overloaded', 'too many new sessions at this node; use another node or retry later'));
      this.#timers.after(pingMs, () => this.#room.sessions.free(0));
    }
    const command = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, by, command: { op: 'OpenSession', nonce } } as const;
    return new Promise((resolve, reject) => {
      this.#node.submitEncoded(command, encodeSessionCommand(command), (answer) => {
        const result = answer.ok ? answer.value : answer;
        if (!result.ok) return reject(new QuorateError(result.failure));
        const session = result.value.kind === 'session' ? result.value.session : 0;
        if (this.#sessions.size >= maxSessions) this.#sessions.clear();
        this.#sessions.add(session);
        return resolve(session);
      });
    });
  }

  #speaksFor(agent: AgentId, generation: number): void {
    // The client may have left before its request came this far.
    if (!this.#replies.isOpen) return;
    const call = (inherited?: object): void => this.#replies.send(inherited ? [0, 'beat', agent, inherited] : [0, 'beat', agent]);
    const known = this.#agents.get(agent);
    if (known !== undefined) known.generation = generation;
    else if (this.#agents.size < maxAgents && this.#room.requests.take(agentBytes))
      this.#agents.set(agent, { generation, end: this.#node.onMessage(agent, call) });
  }

  /** Forgets agents that have left or are down: a client may start agents under new names for months. */
  #forgetAgents(): void {
    for (const [agent, { generation, end }] of this.#agents) {
      const { registry, index } = this.#node.state();
      // This node may have yet to apply the registration.
      if (generation > index || (registry.get(agent)?.state ?? 'down') !== 'down') continue;
      end();
      this.#agents.delete(agent);
      this.#room.requests.free(agentBytes);
    }
  }

  #unsubscribe(id: number): void {
    this.#subscriptions.get(id)?.();
    this.#subscriptions.delete(id);
  }

  async #subscribe(id: number, after: { readonly from: number; readonly ts: number; readonly kinds: readonly string[] }): Promise<null> {
    this.#unsubscribe(id);
    if (this.#subscriptions.size >= maxSubscriptions)
      throw new QuorateError(failure('overloaded', `too many subscriptions on this stream; the limit is ${maxSubscriptions}`));
    if (!this.#room.requests.take(subscriptionBytes)) throw new QuorateError(tooMuch);
    const send = (events: Uint8Array): void => {
      if (this.#caller.refusalOf('read') === undefined) this.#replies.send(eventsReply(events, id));
    };
    const feed = new EventFeed(this.#node, this.#room.events, { ...after, caller: this.#caller }, send, (error) => {
      this.#logger.error({ err: error }, 'cannot send events, so the stream is closed');
      this.#socket.terminate();
    });
    this.#subscriptions.set(id, () => {
      feed.end();
      this.#room.requests.free(subscriptionBytes);
    });
    await feed.findPlace().catch((error: unknown) => {
      if (feed.isBehind) this.#unsubscribe(id);
      throw error;
    });
    while (feed.isBehind) await this.#tellPast(id, feed);
    return null;
  }

  /** Sends a part of the past in its turn: it takes some 20 ms, and dozens of clients may subscribe together. */
  #tellPast(id: number, feed: EventFeed): Promise<unknown> {
    const { pasts } = this.#room;
    return new Promise((resolve, reject) => {
      // The turn is taken last: all that had one while their clients didn't read would go on together.
      const tell = (): LargeValue => {
        if (!pasts.take(go)) return [null, 0];
        const bytes = feed.goOn();
        pasts.charge(Math.floor(bytes / pastBytes));
        resolve(null);
        return [null, bytes];
      };
      const ask = async (): Promise<unknown> => await this.#replies.inTurn(id, tell);
      const go = (): void => (feed.isBehind ? void ask().catch(reject) : resolve(null));
      go();
    });
  }
}
