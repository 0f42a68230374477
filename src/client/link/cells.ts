import { anySignal } from '../../core/abort-signals.ts';
import { type Cell, type CellMap, cellOf, cellOfKey, cellOfSubmission, cellsFrom, drawnId, maxCells } from '../../core/cell.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isObject } from '../../core/object-of.ts';
import { cellOfCommand } from '../../state/cells.ts';
import type { CommandOf, SingleCommand } from '../../state/commands.ts';
import { isOperatorToken } from '../../state/tokens.ts';
import { taskNamed } from '../arguments.ts';
import type { Surroundings } from '../surroundings.ts';
import type { Limits } from '../timers.ts';
import type { ClusterEvent, EventOptions } from '../types.ts';
import { eventsOf } from './events.ts';
import type { HttpOptions } from './http-options.ts';
import { ClusterHttp } from './http.ts';
import { interleaved } from './merge.ts';
import { Nodes } from './nodes.ts';
import { ClientStream } from './stream.ts';
import type { VoterDirectory } from './voter-directory.ts';
import type { WriteDone } from './write-calls.ts';

interface CellParts extends HttpOptions {
  readonly surroundings: Surroundings;
  readonly voters?: VoterDirectory | undefined;
}

interface CellLimits extends Limits {
  /** For what has no cell by its id. */
  readonly cell?: number | undefined;
}

/** Both transports to one cell, and what they know of its nodes. */
interface CellWay {
  readonly nodes: Nodes;
  readonly stream: ClientStream;
  readonly http: ClusterHttp;
}

/** The cells of the cluster, which the first greeting tells. `home` is the cell of the node that sent it. */
type Layout = { readonly is: 'unknown' | 'one cell' } | { readonly is: 'cells'; readonly home: Cell; readonly ways: readonly CellWay[] };

/** Ends what was begun before the client knew that the cluster has cells. No write was sent by then. */
const hasCells = failure('wrong_cell', 'the cluster has cells');

/**
 * The client's connections: one stream, until a node's greeting says that the cluster has cells. From then on each cell
 * has a stream and a session of its own, and every call goes straight to the cell of its id.
 */
export class ClientCells {
  /** Called with an agent when messages wait for it at a node. */
  readonly onCall: ClientStream['onCall'];
  readonly #parts: CellParts;
  readonly #nodes: Nodes;
  readonly #first: ClientStream;
  /** To the given endpoints, whichever cells they belong to. */
  readonly http: ClusterHttp;
  #layout: Layout = { is: 'unknown' };
  #homeEndpoints: 'voters' | 'given' = 'voters';
  /** The open request for the endpoints of all cells. */
  #asking: Promise<void> | undefined;
  /** The groups of the agents that this client has registered. */
  readonly #groups = new Map<unknown, string>();

  constructor(parts: CellParts) {
    const nodes = parts.voters?.nodes ?? new Nodes(parts.endpoints, parts.surroundings);
    this.#parts = parts;
    this.#nodes = nodes;
    this.http = new ClusterHttp(parts, nodes);
    this.#first = new ClientStream(nodes, parts.surroundings, parts.token, { onHello: (hello) => this.#onHello(hello) });
    this.onCall = this.#first.onCall;
    if (parts.voters !== undefined) parts.voters.isInFleet = () => this.#first.isInFleet;
    if (parts.voters !== undefined) parts.voters.hearsOfMembers = () => this.#layout.is === 'one cell' && this.#first.hearsOfMembers;
    if (parts.voters !== undefined)
      parts.voters.onSwitch = () => {
        if (this.#first.isCutOff) this.#first.reconnect();
      };
    if (parts.voters !== undefined) parts.voters.onDrop = () => this.#first.reconnect();
    // The stream must not wait long for a node that the previous client has found silent.
    if (parts.voters?.choosesFirstNode === true) void parts.voters.start();
  }

  /** Undefined if the cluster has one cell, or no node has answered yet. */
  get home(): Cell | undefined {
    return this.#layout.is === 'cells' ? this.#layout.home : undefined;
  }

  /** The nodes that the client knows, the one that it would ask first at the front. */
  get endpoints(): readonly string[] {
    return [...this.#nodes.inOrder()];
  }

  get isCrowded(): boolean {
    return this.#first.isCrowded || this.#ways.some(({ stream }) => stream.isCrowded);
  }

  /** True if the cluster has cells, and no node of this task's cell answers. */
  isCutOffFrom(task: string): boolean {
    const home = this.home;
    return home !== undefined && this.#ways.some(({ stream }, cell) => stream.isCutOff && cell === cellOf(task, home.of));
  }

  /** From now on the home cell is reached at the given endpoints only: a judge is asked where it has registered. */
  keepToGiven(): void {
    if (this.#homeEndpoints === 'given') return;
    this.#homeEndpoints = 'given';
    const { voters } = this.#parts;
    const hasStandIn = voters !== undefined && voters.nodes.endpoints.length > voters.given.length;
    voters?.stop();
    if (hasStandIn) this.#first.reconnect();
    const way = this.home && this.#ways[this.home.number];
    way?.nodes.use(this.#parts.endpoints);
    way?.stream.reconnect();
  }

  /** The same as `home`, once a node has answered. */
  async discover(limits: Limits): Promise<Cell | undefined> {
    if (this.#layout.is === 'unknown') await this.request('status', [], limits);
    return this.home;
  }

  /** Gives a task without an id one of its cell: that of its predecessors or its idempotency key, if it has any. */
  placed(command: CommandOf<'SubmitTask'>, drawn: string, idempotencyKey: string | undefined): SingleCommand {
    const home = this.home;
    const after = command.options?.after;
    if (home === undefined || (after ?? idempotencyKey) === undefined) return command;
    const cell = { ...home, number: cellOfSubmission({ after }, idempotencyKey, home) };
    return { ...command, task: taskNamed(drawnId(drawn, cell, after)) };
  }

  /** `command` may be a function, if it depends on the cells. */
  write(command: SingleCommand | (() => SingleCommand), idempotencyKey: string | undefined, limits: CellLimits, done: WriteDone): void {
    const made = typeof command === 'function' ? command() : command;
    if (made.op === 'RegisterAgent' && made.group !== undefined) this.#groups.set(made.agent, made.group);
    else if (made.op === 'RegisterAgent') this.#groups.delete(made.agent);
    const home = this.home;
    if (home !== undefined) {
      const stream = this.#streamOf(cellOfCommand(made, home) ?? limits.cell ?? this.#cellOfAgent('agent' in made ? made.agent : '', home));
      if (made.op === 'DeregisterAgent') this.#groups.delete(made.agent);
      return stream.write(made, idempotencyKey, limits, done);
    }
    if (made.op === 'DeregisterAgent') this.#groups.delete(made.agent);
    if (this.#layout.is === 'one cell') return this.#first.write(made, idempotencyKey, limits, done);
    const rest = this.#restOf(limits);
    return this.#first.write(made, idempotencyKey, limits, (result) => {
      if (!result.ok && result.failure === hasCells) this.write(command, idempotencyKey, rest(), done);
      else done(result);
    });
  }

  request(kind: string, args: readonly unknown[], limits: CellLimits): Promise<unknown> {
    const home = this.home;
    if (home !== undefined) {
      const [name] = args;
      const isById = typeof name === 'string' && kind !== 'beat' && kind !== 'claim';
      return this.#streamOf(isById ? cellOfKey(name, home) : (limits.cell ?? this.#cellOfAgent(name, home))).request(kind, args, limits);
    }
    if (this.#layout.is === 'one cell') return this.#first.request(kind, args, limits);
    const rest = this.#restOf(limits);
    return this.#first.request(kind, args, limits).catch((error: unknown) => {
      if (error instanceof QuorateError && error.failure === hasCells) return this.request(kind, args, rest());
      throw error;
    });
  }

  /** The cell in which an agent is registered, unless its calls name one. Undefined with one cell. */
  cellOfAgent(agent: string): number | undefined {
    return this.home && this.#cellOfAgent(agent, this.home);
  }

  /** Any node would forward a request. This saves it the hop for keys, sessions and tasks. */
  httpFor(path: string): ClusterHttp {
    const home = this.home;
    const [, table, name = ''] = (home && /^\/v1\/(kv|tasks|sessions|locks)\/([^/]+)/.exec(path)) ?? [];
    if (home === undefined || table === undefined) return this.http;
    return this.#ways[cellOfKey(`${table === 'sessions' ? 'sessions/' : ''}${decodeURIComponent(name)}`, home)]?.http ?? this.http;
  }

  /** One for each cell, because no node forwards server-sent events. Asks over HTTP, which a watch needs anyway. */
  async httpOfEach(limits: Limits): Promise<readonly ClusterHttp[]> {
    const status = this.#layout.is === 'unknown' ? await this.http.request('GET', '/v1/status', limits) : undefined;
    if (isObject(status) && status['cell'] !== undefined) await this.discover(limits);
    return this.home === undefined ? [this.http] : this.#ways.map(({ http }) => http);
  }

  /** The events of all cells, each with its `cell`, and in order within that. */
  async *events({ from = 0, signal, kinds }: EventOptions): AsyncGenerator<ClusterEvent> {
    const indices = [from].flat();
    try {
      if (this.home === undefined) return yield* eventsOf(this.#first, { from: indices[0] ?? 0, kinds, signal });
    } catch (error) {
      if (!(error instanceof QuorateError) || error.failure !== hasCells) throw error;
    }
    if (from !== 0 && indices.length !== this.#ways.length)
      throw new QuorateError(failure('invalid_argument', `the cluster has ${this.#ways.length} cells; give from as an index for each`));
    const left = new AbortController();
    const both = signal === undefined ? left.signal : anySignal(signal, left.signal);
    const sources = this.#ways.map(async function* ({ stream }, cell) {
      for await (const event of eventsOf(stream, { from: indices[cell] ?? 0, kinds, signal: both })) yield { ...event, cell };
    });
    return yield* interleaved(sources, () => left.abort());
  }

  /** Without `cell`, in all cells. */
  reconnect(graceMs: number, cell: number | undefined): void {
    this.#first.reconnect(graceMs);
    for (const [number, { stream }] of this.#ways.entries()) if (number === (cell ?? number)) stream.reconnect(graceMs);
  }

  /** Makes a stream that pauses in an outage try its nodes at once. `cell` is undefined if the cluster has one. */
  endPause(cell: number | undefined): void {
    (cell === undefined ? this.#first : this.#streamOf(cell)).endPause();
  }

  close(): void {
    this.#first.close();
    for (const { stream } of this.#ways) stream.close();
  }

  get #ways(): readonly CellWay[] {
    return this.#layout.is === 'cells' ? this.#layout.ways : [];
  }

  #cellOfAgent(agent: unknown, home: Cell): number {
    const group = this.#groups.get(agent);
    return group === undefined ? home.number : cellOf(group, home.of);
  }

  #streamOf(cell: number): ClientStream {
    const stream = this.#ways[cell]?.stream;
    if (stream === undefined) throw new QuorateError(failure('invalid_argument', `there is no cell ${cell} among ${this.#ways.length}`));
    return stream;
  }

  /** Returns the limits of a call for the rest of its time. */
  #restOf(limits: CellLimits): () => CellLimits {
    const endMs = this.#parts.surroundings.now() + limits.timeoutMs;
    return () => ({ ...limits, timeoutMs: Math.max(1, Math.ceil(endMs - this.#parts.surroundings.now())) });
  }

  #onHello(hello: object): void {
    if (this.#layout.is !== 'cells') this.#parts.voters?.onConnected();
    const map = 'cells' in hello ? mapIn(hello.cells) : undefined;
    if (this.#layout.is !== 'unknown') this.#learn(map);
    else if (map === undefined) this.#layout = { is: 'one cell' };
    else this.#becomeCells(map);
  }

  #becomeCells(map: CellMap): void {
    const home = { number: map.number, of: map.of };
    const ways = cellsFrom(0, map.of).map((cell) => this.#wayTo(cell, this.#endpointsOf(cell, home, map)));
    this.#layout = { is: 'cells', home, ways };
    this.#first.close(hasCells);
  }

  #wayTo(cell: number, endpoints: readonly string[]): CellWay {
    const { surroundings, token } = this.#parts;
    const nodes = new Nodes(endpoints, surroundings);
    const stream = new ClientStream(nodes, surroundings, isOperatorToken(token) ? undefined : token, {
      cell,
      onHello: (hello) => this.#onHello(hello),
      onUnreached: () => {
        if (this.#asking === undefined) this.#asking = this.#askAround();
      },
    });
    stream.onCall.add((...call) => {
      for (const listener of this.onCall) listener(...call);
    });
    return { nodes, stream, http: new ClusterHttp({ ...this.#parts, voters: undefined }, nodes) };
  }

  /** All nodes of a cell may have been replaced. */
  async #askAround(): Promise<void> {
    this.#learn(mapIn(await this.http.request('GET', '/v1/cells').catch(() => undefined)));
    this.#asking = undefined;
  }

  #learn(map: CellMap | undefined): void {
    const home = this.home;
    if (home === undefined || map?.of !== home.of) return;
    for (const [cell, { nodes }] of this.#ways.entries()) nodes.use(this.#endpointsOf(cell, home, map));
  }

  /** The cell's voters, and then the given endpoints that are of no known cell: a load balancer may lead to any. */
  #endpointsOf(cell: number, home: Cell, { endpoints }: CellMap): readonly string[] {
    const given = this.#parts.endpoints;
    if (cell === home.number && this.#homeEndpoints === 'given') return given;
    // No node can make the client send its token unencrypted.
    const scheme = given.every((url) => url.startsWith('https:')) ? /^https:/ : /^https?:/;
    const voters = (endpoints[cell] ?? []).filter((url) => scheme.test(url) && URL.canParse(url)).map((url) => new URL(url).origin);
    const others = given.filter((url) => !endpoints.flat().includes(url));
    return voters.length + others.length === 0 ? given : [...new Set([...voters, ...others])];
  }
}

const isTexts = (value: unknown): value is string[] =>
  Array.isArray(value) && value.length <= 128 && value.every((each) => typeof each === 'string');

/** Undefined unless the value describes several cells. */
function mapIn(value: unknown): CellMap | undefined {
  if (typeof value !== 'object' || value === null || !('number' in value) || !('endpoints' in value)) return undefined;
  const { number, endpoints } = value;
  if (!Array.isArray(endpoints) || endpoints.length < 2 || endpoints.length > maxCells || !endpoints.every(isTexts)) return undefined;
  return typeof number === 'number' && number in endpoints ? { number, of: endpoints.length, endpoints } : undefined;
}
