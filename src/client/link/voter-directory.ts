import { randomBytes } from 'node:crypto';
import { isLoopback } from '../../core/hosts.ts';
import { backgroundTime, backgroundTimers } from '../../core/system-time.ts';
import type { Timers } from '../../core/time.ts';
import { isOperatorToken } from '../../state/tokens.ts';
import { pause } from '../timers.ts';
import type { ClientTls } from '../types.ts';
import { HttpError } from './http-error.ts';
import { HttpExchange } from './http-exchange.ts';
import { Nodes } from './nodes.ts';
import { secureFetch } from './secure-fetch.ts';
import { afterList, hasLeft, type LearnedVoters, type SignedVoters, type VoterMemory } from './voter-list.ts';

/** The pause between two looks at the list. */
const usualPauseMs = 3000;
/** The pause while a cluster grows, because it may lose its first machine right afterwards. */
const growingPauseMs = 1000;
/** The same for a client whose stream tells it of each change. Its looks are only a reserve. */
const reservePauseMs = 60_000;
/** The least pause of a client that looks seldom, and up to twice as much. Each look costs the node a signature. */
const seldomPauseMs = 180_000;
/** Every so many looks, a client also asks a voter that it doesn't use. Its own node may not know of its removal. */
const looksPerCrossCheck = 4;
const answerMs = 5000;
/** How long a node is asked alone: one in use, one of a new client, and one that was silent for the previous client. */
const headStartsMs = { inUse: 2000, untried: 1000, silent: 100 };
const maxListBytes = 4 * 2 ** 20;

interface DirectoryOptions {
  /** The endpoints that the user has given. */
  readonly endpoints: readonly string[];
  readonly tls?: ClientTls | undefined;
  /** Set for a context. */
  readonly memory?: VoterMemory | undefined;
  readonly signal: AbortSignal;
}

interface ListSource {
  /** The endpoint at which the signer has proved that it may get the token. */
  readonly provenAt?: string;
  /** The endpoint that has sent the list. If absent, the last endpoint that answered stays remembered. */
  readonly answered?: string;
}

/** Returns undefined for a client that must keep to its endpoints. An operator's token is for one node. */
export const directoryFor = (options: DirectoryOptions & { readonly learnVoters: boolean; readonly token?: string | undefined }) =>
  options.learnVoters && !isOperatorToken(options.token) ? new VoterDirectory(options) : undefined;

/**
 * Learns a cluster's voters from its signed list (docs/decisions/0079-clients-learn-voters.md). If all given endpoints
 * fail, it adds one voter to `nodes`: the stand-in. A stand-in has just proved its key and its vote at its address.
 * A given endpoint whose node has left the cluster is taken out of `nodes`, which may then be empty.
 * The directory never sends a token, and its timers keep no process alive.
 */
export class VoterDirectory {
  readonly nodes: Nodes;
  /** Called when the directory has made the client prefer another node. */
  onSwitch = (): void => {};
  /** Called when a list has taken a node out of `nodes`. */
  onDrop = (): void => {};
  /** Whether many other clients share this client's node. */
  isInFleet = (): boolean => false;
  /** Whether a stream will call `onConnected` when the members change. */
  hearsOfMembers = (): boolean => false;
  readonly #options: DirectoryOptions;
  readonly #exchange: HttpExchange;
  #isStopped = false;
  #learned: LearnedVoters | undefined;
  #pauseMs = growingPauseMs;
  #seldomLookMs = 0;
  /** When the latest look got its answer; long ago if it got none. */
  #answeredMs = -Infinity;
  #firstLook: Promise<void> | undefined;
  #search: Promise<string | undefined> | undefined;

  constructor(options: DirectoryOptions) {
    const { endpoints, tls, memory, signal } = options;
    // Looks are rare, and a kept connection would double the sockets of a fleet.
    const fetch = secureFetch({ ...tls, maxTextBytes: maxListBytes, keepAlive: false });
    const surroundings = { ...backgroundTimers, ...backgroundTime, fetch };
    this.#options = options;
    this.#exchange = new HttpExchange({ endpoints, timeoutMs: answerMs, signal, surroundings });
    this.#learned = memory?.read();
    this.nodes = new Nodes(this.given, surroundings);
    this.nodes.onFault = (endpoint) => this.#onFault(endpoint);
  }

  /** The given endpoints that may get the token. */
  get given(): readonly string[] {
    return this.#options.endpoints.filter((endpoint) => !hasLeft(endpoint, this.#learned));
  }

  /** True if a voter is known that could stand in. */
  get hasReserve(): boolean {
    return this.#reserve.length > 0;
  }

  /** True if later processes can use what this one learns. */
  get hasMemory(): boolean {
    return this.#options.memory !== undefined;
  }

  /** True if requests should wait for `start`, which finds a node that answers sooner than they would. */
  get choosesFirstNode(): boolean {
    return this.hasMemory && (this.hasReserve || this.#options.endpoints.length > 1);
  }

  /** Begins to learn, unless it has begun. Resolves after the first look, and never rejects. */
  start(): Promise<void> {
    if (this.#firstLook === undefined) {
      this.#firstLook = this.#lookFirst();
      void this.#keepLooking();
    }
    return this.#firstLook;
  }

  /** A node has greeted the client: on a new connection, as after an outage, or because the members have changed. */
  onConnected(): void {
    if (!this.#isOver) void (this.#firstLook === undefined ? this.start() : this.#lookAgain());
  }

  /** From now on, the client keeps to the given endpoints. */
  stop(): void {
    this.#isStopped = true;
    this.nodes.use(this.given);
  }

  /** Finds a stand-in that is not among these endpoints. Callers at the same time share one search. */
  async standIn(tried: readonly string[]): Promise<string | undefined> {
    const untried = (endpoint: string): boolean => !tried.includes(endpoint);
    const current = this.nodes.endpoints.find(untried);
    if (current !== undefined) return current;
    this.#search ??= this.#look(this.#reserve.filter(untried), () => headStartsMs.silent).finally(() => (this.#search = undefined));
    const found = await this.#search;
    return found !== undefined && untried(found) ? found : undefined;
  }

  /** A client with three endpoints of its own outlasts the loss of a node without the list. */
  get #looksSeldom(): boolean {
    return this.isInFleet() || (this.given.length >= 3 && !this.hasMemory);
  }

  get #isOver(): boolean {
    return this.#isStopped || this.#options.signal.aborted;
  }

  #isGiven(endpoint: string): boolean {
    return this.given.includes(endpoint);
  }

  /** The voters that may stand in. The one that answered last comes last, so that searches take them in turn. */
  get #reserve(): readonly string[] {
    if (this.#learned === undefined || this.#isOver) return [];
    const { endpoints } = this.#options;
    const { voters, heirs, answered } = this.#learned;
    const scheme = endpoints.some((url) => url.startsWith('https:')) ? /^https:/ : /^https?:/;
    const isLocal = (url: string): boolean => isLoopback(new URL(url).hostname);
    // A proxy may lead to another node by now, so the endpoints that were dropped are candidates too.
    const candidates = new Set([...[...voters, ...heirs].map(({ url }) => url), ...endpoints]);
    const urls = [...candidates].filter((url) => !this.#isGiven(url) && scheme.test(url));
    const usable = urls.filter((url) => !isLocal(url) || endpoints.some(isLocal));
    const next = usable.indexOf(answered) + 1;
    return [...usable.slice(next), ...usable.slice(0, next)];
  }

  async #lookFirst(): Promise<void> {
    const order = [...this.given, ...this.#reserve.toReversed()];
    const silent = order.slice(0, Math.max(0, order.indexOf(this.#learned?.answered ?? '')));
    const found = await this.#look(order, (endpoint) => (silent.includes(endpoint) ? headStartsMs.silent : headStartsMs.untried));
    if (found !== undefined && this.choosesFirstNode) this.#switchTo(found);
  }

  async #keepLooking(): Promise<void> {
    await this.#firstLook;
    for (let looks = 1; ; looks++) {
      const pauseMs = this.hearsOfMembers() ? usualPauseMs : this.#pauseMs;
      await pause(backgroundTimers, this.#looksSeldom ? 10 * pauseMs : pauseMs);
      if (this.#isOver) return;
      if (!this.hearsOfMembers() || backgroundTime.now() - this.#answeredMs >= reservePauseMs) await this.#lookAgain();
      if (looks % looksPerCrossCheck === 0 && !this.#looksSeldom) void this.#crossCheck(looks / looksPerCrossCheck);
    }
  }

  async #crossCheck(turn: number): Promise<void> {
    const others = [...this.given, ...this.#reserve].filter((endpoint) => endpoint !== this.nodes.preferred);
    const endpoint = others[turn % others.length];
    const list = endpoint === undefined ? undefined : (await this.#ask(endpoint, this.#options.signal))?.list;
    if (endpoint !== undefined && list !== undefined && !this.#isOver) this.#learn(list, { provenAt: endpoint });
  }

  async #lookAgain(): Promise<void> {
    if (this.#looksSeldom && backgroundTime.now() < this.#seldomLookMs) return;
    await this.#look([...new Set([...this.nodes.inOrder(), ...this.#reserve])], () => headStartsMs.inUse);
  }

  /** Returns the first endpoint that answers, and learns its list. A voter from the reserve becomes the stand-in. */
  async #look(order: readonly string[], headStartMs: (endpoint: string) => number): Promise<string | undefined> {
    this.#answeredMs = -Infinity;
    this.#seldomLookMs = backgroundTime.now() + seldomPauseMs * (1 + Math.random());
    const askInTurn = (endpoints: readonly string[]) =>
      firstAnswer(endpoints, (endpoint, signal) => this.#ask(endpoint, signal), headStartMs, backgroundTimers);
    const known = this.#reserve;
    // A node without a vote may name a voter that is new, or has moved.
    const found = (await askInTurn(order)) ?? (await askInTurn(this.#reserve.filter((url) => !known.includes(url))));
    if (found === undefined || this.#isOver) return undefined;
    const { endpoint, list } = found;
    this.#answeredMs = backgroundTime.now();
    this.#pauseMs = list?.isGrowing === true ? growingPauseMs : usualPauseMs;
    if (list !== undefined) this.#learn(list, { provenAt: endpoint, answered: endpoint });
    if (hasLeft(endpoint, this.#learned)) return undefined;
    if (!this.nodes.endpoints.includes(endpoint)) {
      this.nodes.use([...this.given, endpoint]);
      this.#switchTo(endpoint);
    }
    return endpoint;
  }

  /**
   * A given endpoint counts with any answer: it may be a proxy. Once a node has signed
   * there, only a signed list counts, because the node may have left and another program may have its port.
   */
  async #ask(endpoint: string, signal: AbortSignal): Promise<{ endpoint: string; list: SignedVoters | undefined } | undefined> {
    const nonce = randomBytes(24).toString('base64url');
    const answer = await this.#exchange
      .request(endpoint, 'GET', '/v1/members/roster', { query: { nonce }, timeoutMs: answerMs, signal })
      .catch((error: unknown) => error);
    // Loaded here, because it would delay the start of every command.
    const list = (await import('./signed-voters.ts')).signedVotersIn(answer, nonce);
    if (!this.#isGiven(endpoint)) {
      const isKnown = list !== undefined && this.#knowsSigner(list);
      if (isKnown && list.voters.some(({ nodeId }) => nodeId === list.by)) return { endpoint, list };
      this.#dismiss(endpoint);
      if (isKnown && !this.#isOver) this.#learn(list, {});
      return undefined;
    }
    if (list === undefined) {
      const isSilent = answer instanceof HttpError && answer.status === 0;
      return isSilent || this.#learned?.nodeAt[endpoint] !== undefined ? undefined : { endpoint, list };
    }
    if (list.members.includes(list.by)) return { endpoint, list };
    // The node says that it was removed.
    this.#learn(list, { provenAt: endpoint, answered: endpoint });
    return undefined;
  }

  #knowsSigner({ clusterId, by }: SignedVoters): boolean {
    const known = this.#learned;
    return clusterId === known?.clusterId && [...known.voters, ...known.heirs].some(({ nodeId }) => nodeId === by);
  }

  #learn(list: SignedVoters, { provenAt, answered = this.#learned?.answered ?? provenAt ?? '' }: ListSource): void {
    const before = this.#learned;
    const givenBefore = this.given;
    const learned = { ...afterList(before, list, provenAt, this.#options.endpoints), answered };
    this.#learned = learned;
    // The index alone rises with every write to the cluster.
    if (JSON.stringify({ ...before, index: learned.index }) !== JSON.stringify(learned)) this.#options.memory?.write(learned);
    const inUse = this.nodes.endpoints;
    const isListed = (url: string): boolean => learned.voters.some((voter) => voter.url === url);
    const standIns = inUse.filter((url) => !givenBefore.includes(url) && (url === provenAt || isListed(url)));
    const next = [...new Set([...this.given, ...standIns])];
    if (next.join() !== inUse.join()) this.nodes.use(next);
    if (inUse.some((url) => !next.includes(url))) this.onDrop();
  }

  #switchTo(endpoint: string): void {
    if (this.nodes.preferred === endpoint) return;
    this.nodes.prefer(endpoint);
    this.onSwitch();
  }

  /** Another program may get the address of a stand-in that has failed, so it must prove itself again. */
  #dismiss(standIn: string): void {
    if (this.nodes.endpoints.includes(standIn)) this.nodes.use(this.given);
  }

  #onFault(endpoint: string): void {
    const endpoints = this.given;
    if (!this.#isGiven(endpoint)) this.#dismiss(endpoint);
    else if (endpoints.some((given) => this.nodes.faultOf(given) === undefined)) return;
    void this.standIn(endpoints);
  }
}

/**
 * Asks one endpoint after the other, and returns the first answer. The next one is asked when an earlier one has
 * failed, or when the latest has had its head start. `ask` must not reject; its signal aborts once there is an answer.
 */
function firstAnswer<T>(
  endpoints: readonly string[],
  ask: (endpoint: string, signal: AbortSignal) => Promise<T | undefined>,
  headStartMs: (endpoint: string) => number,
  timers: Pick<Timers, 'after'>,
): Promise<T | undefined> {
  const waiting = [...endpoints];
  const open = new Set<AbortController>();
  let cancelTimer = (): void => {};
  return new Promise((resolve) => {
    const askNext = async (): Promise<void> => {
      cancelTimer();
      const endpoint = waiting.shift();
      if (endpoint === undefined) return open.size === 0 ? resolve(undefined) : undefined;
      const request = new AbortController();
      open.add(request);
      cancelTimer = timers.after(headStartMs(endpoint), () => void askNext());
      const answer = await ask(endpoint, request.signal);
      open.delete(request);
      if (answer === undefined) return await askNext();
      waiting.length = 0;
      cancelTimer();
      for (const other of open) other.abort();
      return resolve(answer);
    };
    void askNext();
  });
}
