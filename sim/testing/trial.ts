import { clearTimeout, setTimeout } from 'node:timers';
import { rememberSignatures } from '../../src/byzantine/certificates/member-crypto.ts';
import { faultTolerance } from '../../src/byzantine/quorum.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { HttpAnswer, HttpInit } from '../../src/client/link/secure-fetch.ts';
import { replyOf } from '../../src/client/link/stream-connection.ts';
import { namePattern } from '../../src/core/ids.ts';
import { isTemporaryCode } from '../../src/core/retry.ts';
import { dayMs } from '../../src/core/time.ts';
import { verifySignature } from '../../src/crypto/node.ts';
import { flawOfResult } from '../../src/json-schema/schema-check.ts';
import { type ResultChecker, refusalOfMisfit } from '../../src/node/work/result-gate.ts';
import { CertificateGuard } from '../../src/replica/guarded/certificate-guard.ts';
import { agentReasonOf, reasonsOf } from '../../src/tasks/gates/explain.ts';
import { logbookOf, type Task } from '../../src/tasks/task.ts';
import { decodeReplies } from '../../src/wire/stream.ts';
import { ClientNetwork } from '../clients/client-network.ts';
import { urlOf } from '../clients/people.ts';
import { rules, Signers } from '../guarded/signers.ts';
import type { Invariant } from '../invariants/invariant.ts';
import { LoggedVotesHold } from '../invariants/logged-votes.ts';
import type { Mark } from '../trace.ts';
import { leaderOf } from '../world/leader-of.ts';
import { World, type WorldOptions } from '../world/world.ts';
import { Ambient, placeHere, type Place, RealWaitError } from './ambient.ts';
import { Ballots } from './ballots.ts';
import { Faults } from './faults.ts';
import { replaceGlobals, wait } from './globals.ts';
import type { SharedParts } from './life.ts';
import { nodeApisOf } from './node-apis.ts';
import { millisecondsOf, type Settings } from './options.ts';
import { Program, type ProgramParts, workerOf } from './program.ts';
import { namesNodes, readFault, readScript, type Script } from './script.ts';
import { Story, wordsOf } from './story.ts';
import { type TaskFile, TaskFileError } from './task-file.ts';
import { TaskImport } from './task-import.ts';
import type { Duration, SimulatedTest, Simulation } from './types.ts';
import { WallClocks } from './wall-clocks.ts';

const checkResult: ResultChecker = ({ schema, result }, done) => done(refusalOfMisfit(flawOfResult(schema, result)));

export interface TrialOptions extends Pick<Settings, 'nodes' | 'faults' | 'limitMs' | 'from'> {
  readonly seed: number;
  readonly invariants?: readonly Invariant[] | undefined;
}

/** The reason for which a run has failed. */
export interface FailureCause {
  readonly blame: 'test' | 'quorate';
  readonly error: unknown;
  /** Its origin, if the test itself didn't throw it: `an unhandled rejection in worker-1`. */
  readonly where?: string;
}

/** Random streams of the world that it doesn't use itself. */
const streams = { network: 1001, processes: 1002, faults: 1003, ballots: 1004 } as const;
/** Events after which the event loop runs at the latest, so that a test runner's timeout can fire. */
const maxBatch = 5000;
/** Longest wait for the first leader. The test begins then, with or without one. */
const foundingUs = 60_000_000;
/** The test's own calls outlast drawn faults. */
const testTimeoutMs = 60_000;
/** Interval at which `until` checks its condition. */
const lookMs = 50;
/** The real time that `real` may take. */
const maxRealMs = 30_000;
/** The real time for which a run listens for I/O that a handler may still await. */
const lateMs = 200;
const maxSkipDays = 3650;
const maxPrograms = 1000;
const maxMarks = 50_000;

// Taken before a test or a simulation replaces them.
const realTimeout = setTimeout;
const clearRealTimeout = clearTimeout;

/** One run of a test, with one seed and its faults. Only one runs at a time, because it replaces globals. */
export class Trial {
  readonly story = new Story(() => this.nowMs);
  readonly world: World;
  readonly faults: Faults;
  /** The events of the nodes that a picture shows, with times from the beginning of the test. */
  readonly marks: Mark[] = [];
  failureCause: FailureCause | undefined;
  readonly #options: TrialOptions;
  readonly #script: Script;
  readonly #ambient = new Ambient((error) => this.#fail({ blame: 'test', error }));
  readonly #network: ClientNetwork;
  readonly #clocks: WallClocks;
  readonly #ballots: Ballots;
  /** Undefined if the nodes are too few for votes. */
  readonly #genesis: string | undefined;
  /** By task and its number of `retry --from`. */
  readonly #knownSteps = new Map<string, Set<string>>();
  readonly #shared: SharedParts;
  readonly #parts: ProgramParts;
  readonly #programs = new Map<string, Program>();
  readonly #unawaited = new Unawaited();
  #startUs = Infinity;
  #deadlineMs: number;
  /** A job of `real` whose turn has come. */
  #real: (() => Promise<void>) | undefined;
  #isOver = false;
  #isClosed = false;
  #workers = 0;

  constructor(options: TrialOptions) {
    const { seed, nodes, faults, limitMs, invariants = [] } = options;
    this.#options = options;
    this.#deadlineMs = limitMs;
    this.#script = readScript(faults === 'random' ? [] : faults, nodes);
    const { story } = this;
    const onMark = (mark: Mark): void => this.#onMark(mark);
    const electorate = electorateOf(nodes);
    this.#genesis = electorate?.genesis;
    const world = new World({
      ...electorate?.options,
      seed,
      plan: this.#script.plan,
      invariants: [story, new LoggedVotesHold(), ...invariants],
      onMark,
      hasUserClients: true,
      checkResult,
    });
    const { queue } = world;
    const apiOf = nodeApisOf(world, (error) => this.#fail({ blame: 'quorate', error }));
    this.world = world;
    this.faults = new Faults({ world, story, programs: this.#programs, onWrong: (error) => this.#fail({ blame: 'test', error }) });
    this.#network = new ClientNetwork({ queue, random: world.stream(streams.network), apiOf });
    this.#ballots = new Ballots({
      world,
      story,
      random: world.stream(streams.ballots),
      onWrong: (error) => this.#fail({ blame: 'test', error }),
    });
    this.#clocks = new WallClocks(world, story, this.#ballots);
    this.#shared = {
      queue,
      network: this.#network,
      endpoints: world.indices.map(urlOf),
      random: world.stream(streams.processes),
      unixMs: () => this.#clocks.unixMs,
      check: (who) => this.#ambient.check(who),
      onUncaught: ({ who }, how, error) => this.#fail({ blame: 'test', error, where: `${how} in ${who}` }),
    };
    this.#parts = {
      shared: this.#shared,
      story,
      aimsAt: (program, task) => this.faults.aimsAt(program, task),
      onStep: (...moment) => this.faults.onStep(...moment),
      // As an event, so that a violation is not taken for an error of the handler.
      onRun: (...run) => queue.after(0, () => world.steps.holders.onRun(...run)),
      knownStepsOf: ({ id }) => this.#knownStepsOf(id),
    };
  }

  /** Simulated time since the test began. */
  get nowMs(): number {
    return Math.max(0, this.world.queue.nowUs - this.#startUs) / 1000;
  }

  async play(test: SimulatedTest): Promise<this> {
    const restore = replaceGlobals(this.#ambient, {
      onUncaught: (place, how, error) => this.#shared.onUncaught(place, how, error),
      onWarning: ({ who }, warning) => this.story.tell(who, `reports: ${wordsOf(warning)}`),
    });
    try {
      this.#ambient.begin();
      this.#begin(test);
      await this.#drive();
    } catch (error) {
      if (error instanceof TaskFileError) throw error;
      // The test's own code runs in its processes, which catch all that it throws.
      this.#fail({ blame: 'quorate', error });
    } finally {
      this.#isClosed = true;
      for (const { life } of this.#programs.values()) life.isOver = true;
      restore();
      this.#ambient.end();
    }
    return this;
  }

  #begin(test: SimulatedTest): void {
    const { world } = this;
    const { from } = this.#options;
    if (from?.task.endedAt !== undefined) this.#clocks.move(from.task.endedAt - this.#clocks.unixMs);
    world.start();
    while (world.leader === undefined && world.step(foundingUs));
    if (from !== undefined) this.#import(from);
    this.#startUs = world.queue.nowUs;
    this.faults.add(this.#script);
    if (this.#options.faults === 'random') this.faults.draw(world.stream(streams.faults), this.#options.seed);
    const main = async (): Promise<void> => {
      try {
        await test(this.#simulation(program));
        this.#unawaited.check();
      } catch (error) {
        this.#fail({ blame: 'test', error });
      }
      this.#ambient.check('the test');
      this.#isOver = true;
    };
    const shared = { ...this.#shared, network: retryingNetwork(this.#shared) };
    const program = new Program({ ...this.#parts, shared }, 'test', main, testTimeoutMs);
    program.start();
    this.#watchLimit();
  }

  #import(file: TaskFile): void {
    const { story, world } = this;
    const { length } = story.lines;
    new TaskImport(world, file).play();
    story.lines.length = length;
    story.tell('cluster', `${file.task.id} goes on from ${this.#knownStepsOf(file.task.id).size} saved steps`);
  }

  #knownStepsOf(id: string): Set<string> {
    const { rewinds, steps = [] } = this.world.steps.stepModel.of(id) ?? {};
    return this.#knownSteps.getOrInsertComputed(`${rewinds} ${id}`, () => new Set(steps.map(({ name }) => name)));
  }

  async #drive(): Promise<void> {
    const ambient = this.#ambient;
    for (await ambient.settle(); !this.#isOver; await ambient.settle()) {
      ambient.isStirred = false;
      for (let left = maxBatch; left > 0 && !ambient.isStirred && !this.#isOver && this.#real === undefined; left--)
        this.world.step(Infinity);
      const real = this.#real;
      this.#real = undefined;
      if (real === undefined) continue;
      await ambient.settle();
      await real();
    }
    // A handler that hasn't ended may wait for real I/O. If the test passes, to listen with one seed is enough.
    const listens = this.failureCause === undefined ? this.#options.seed === 1 : !(this.failureCause.error instanceof RealWaitError);
    if (listens && this.story.running.size > 0) await ambient.rest(new Promise((resolve) => realTimeout(resolve, lateMs)));
  }

  #watchLimit(): void {
    const leftMs = Math.min(this.#deadlineMs, dayMs + this.#options.limitMs) - this.nowMs;
    if (leftMs >= 0) return this.world.queue.after(Math.ceil(leftMs * 1000) + 1000, () => this.#watchLimit());
    const error = new Error(
      `the test has not ended after ${Math.round(this.nowMs / 1000)} s of simulated time; if it needs longer, raise limit${this.#obstacle()}`,
    );
    return this.#fail({ blame: 'test', error });
  }

  /** The first reason counts. A real wait explains all others, so it replaces them. */
  #fail(failureCause: FailureCause): void {
    if (this.#isClosed) return;
    this.#isOver = true;
    if (
      this.failureCause === undefined ||
      (failureCause.error instanceof RealWaitError && !(this.failureCause.error instanceof RealWaitError))
    )
      this.failureCause = failureCause;
  }

  #onMark(mark: Mark): void {
    if (mark.kind === 'frame' || mark.kind === 'apply') return;
    if (mark.kind === 'crash') this.#network.onCrash(mark.node);
    if (mark.kind === 'leader') this.story.tell('cluster', `n${mark.node + 1} leads`);
    if (this.marks.length < maxMarks) this.marks.push({ ...mark, atUs: this.nowMs * 1000 });
  }

  #simulation({ life }: Program): Simulation {
    const { story } = this;
    const sleep = async (duration: Duration, signal?: AbortSignal): Promise<void> =>
      wait(this.#place().host, millisecondsOf(duration), signal);
    const run = async (duration: Duration): Promise<void> => sleep(this.#allow(duration));
    const skip = async (duration: Duration): Promise<void> => this.#clocks.skip(millisecondsOf(duration, maxSkipDays), () => sleep(lookMs));
    const isSettled = (): boolean => {
      this.#clocks.skipSleep();
      return story.unfinished() === '' && this.#programs.values().every(({ aimedUntilUs }) => aimedUntilUs < this.world.queue.nowUs);
    };
    const settle = async (within?: Duration): Promise<void> => void (await this.#until(isSettled, within, () => 'the work did not end'));
    return {
      seed: this.#options.seed,
      client: callersClient(life.client, () => this.#place().host.client),
      worker: (agent = {}) => {
        const id = agent.id ?? `worker-${++this.#workers}`;
        return workerOf({ ...agent, id }, story, (main) => this.#launch(id, main));
      },
      program: (name, main) => void this.#launch(name, main),
      ballots: (rule) => {
        if (this.#genesis === undefined) throw new RangeError('votes need at least 4 nodes; write simulate({ nodes: 4 }, …)');
        this.#ballots.set(rule);
      },
      genesis: this.#genesis ?? '',
      run: (duration) => this.#unawaited.watch('run', run(duration)),
      skip: (duration) => this.#unawaited.watch('skip', skip(duration)),
      sleep,
      until: (condition, within) =>
        this.#unawaited.watch(
          'until',
          this.#until(condition, within, () => `the condition ${String(condition).slice(0, 200)} did not hold`),
        ),
      settle: (within) => this.#unawaited.watch('settle', settle(within)),
      fault: (line) => this.faults.add(readFault(line, this.#options.nodes)),
      real: (job) => this.#doReal(job),
      now: () => this.nowMs,
    };
  }

  #place(): Place {
    if (this.#isClosed) throw new Error('this simulation has ended; await all its calls within the test');
    const place = placeHere();
    if (place === undefined) throw new Error('only simulated code can use the simulation, not a job of real()');
    return place;
  }

  #launch(name: string, main: (client: QuorateClient) => unknown): Program {
    if (typeof name !== 'string' || !namePattern.test(name) || typeof main !== 'function')
      throw new TypeError("a worker or program needs a name of letters, digits and ._:@-, as in program('billing', (client) => …)");
    if (this.#programs.has(name) || namesNodes(name) || name === 'test') throw new TypeError(`the name ${name} is taken; choose another`);
    if (this.#programs.size >= maxPrograms) throw new RangeError(`${name} is one process too many; the limit is ${maxPrograms}`);
    const program = new Program(this.#parts, name, main);
    this.#programs.set(name, program);
    program.start();
    return program;
  }

  /** A long wait that the test asks for doesn't count towards its limit. */
  #allow(duration: Duration): number {
    const ms = millisecondsOf(duration);
    if (ms >= 60_000) this.#deadlineMs += ms;
    return ms;
  }

  async #until<T>(condition: () => T | PromiseLike<T>, within: Duration | undefined, what: () => string): Promise<Truthy<T>> {
    const { host } = this.#place();
    const ms = within === undefined ? 120_000 : this.#allow(within);
    for (const endMs = this.nowMs + ms; ; await wait(host, lookMs)) {
      const value = await condition();
      if (isTruthy(value)) return value;
      if (this.nowMs >= endMs) throw new Error(`${what()} within ${ms / 1000} s of simulated time${this.#obstacle()}`);
    }
  }

  /** A further line for the error of a test that has run out of time. */
  #obstacle(): string {
    const obstacle = obstacleIn(this.world, this.#clocks.unixMs);
    return obstacle === undefined ? '' : `\n${obstacle}`;
  }

  /** Jobs run one at a time, each at a moment of its own, so that their order is always the same. */
  async #doReal<T>(job: () => T | PromiseLike<T>): Promise<T> {
    const { host, who } = this.#place();
    const { result } = await new Promise<{ result: Promise<T> }>((resolve) =>
      host.after(1, () => {
        this.#real = async () => {
          const begun = (async () => job())();
          if (await this.#ambient.rest(endsInTime(begun))) host.after(0, () => resolve({ result: begun }));
          else this.#fail({ blame: 'test', error: new RealWaitError(`${who} has waited in real() for ${maxRealMs / 1000} s`) });
        };
      }),
    );
    return result;
  }
}

type Truthy<T> = Exclude<T, false | null | undefined>;
const isTruthy = <T>(value: T): value is Truthy<T> => Boolean(value);

const endsInTime = (job: Promise<unknown>): Promise<boolean> =>
  new Promise((resolve) => {
    const timer = realTimeout(resolve, maxRealMs, false);
    const end = (): void => {
      clearRealTimeout(timer);
      resolve(true);
    };
    job.then(end, end);
  });

/**
 * Stands for the client of the process that uses it. So do its parts, such as `kv`: a test may pass one to the code of
 * its handlers, whose calls must then suffer the faults of their worker.
 */
const callersClient = (shape: QuorateClient, current: () => QuorateClient): QuorateClient =>
  new Proxy(shape, {
    get(_target, key) {
      if (key === 'secrets') throw new Error('a simulated cluster keeps no secrets; give the handler a fake');
      const client = current();
      const value: unknown = Reflect.get(client, key);
      if (typeof value === 'function') return key === 'constructor' ? value : value.bind(client);
      if (key === 'surroundings' || !isPlain(value)) return value;
      return new Proxy(value, { get: (_part, name): unknown => Reflect.get(Reflect.get(current(), key), name) });
    },
  });

const isPlain = (value: unknown): value is object => value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;

/** All nodes of a run check the same few signatures. */
const rememberedSignatures = 4096;

interface Electorate {
  /** The text of the cluster's `genesis.json`. */
  readonly genesis: string;
  readonly options: Pick<WorldOptions, 'ids' | 'guardOf' | 'signaturesOf'>;
}

/**
 * The keys of a test's nodes. They sign with Ed25519, so that the test's code can verify certificates. Undefined if the
 * nodes are too few for votes.
 */
function electorateOf(nodes: number): Electorate | undefined {
  if (faultTolerance(nodes) === 0) return undefined;
  const signers = new Signers(nodes, nodes);
  const { ids, founding } = signers;
  const verify = rememberSignatures(verifySignature, rememberedSignatures);
  return {
    genesis: JSON.stringify({ version: 1, clusterId: founding.cluster, members: ids.map((nodeId) => ({ nodeId })) }),
    options: {
      ids,
      guardOf: () => new CertificateGuard({ rules: { ...rules, verify }, founding }),
      signaturesOf: (id) => ({ verify, sign: (message) => signers.sign(id, message) }),
    },
  };
}

/** Says what an unfinished task waits for, and what a test can do about it. It prefers a child to its parent. */
function obstacleIn(world: World, ts: number): string | undefined {
  const state = leaderOf(world)?.state;
  for (const { id, isSuspended, waits } of world.steps.stepModel.live) {
    const task = state?.tasks.get(id);
    const awaitsChildren = isSuspended && waits.every(({ kind }) => kind === 'join' || kind === 'race' || kind === 'call');
    if (state === undefined || task === undefined || awaitsChildren) continue;
    const [reason] = [...reasonsOf(state, task, ts), ...agentReasonOf(state, task, ts)];
    if (reason !== undefined) return `${id}: ${reason.detail}${adviceOn(task, reason.gate)}`;
  }
  return undefined;
}

function adviceOn(task: Task, gate: string): string {
  const open = logbookOf(task).waits.findLast(({ kind }) => kind === 'signal');
  if (gate === 'wait' && open !== undefined)
    return `; call client.tasks.signal('${task.id}', '${open.names[0]}')${open.untilTs === undefined ? '' : ', or skip() its timeout'}`;
  if (gate === 'wait' && logbookOf(task).waits.some(({ kind }) => kind === 'vote')) return '; call ballots(), or skip() the time to vote';
  if (gate === 'task-budget') return '; call client.tasks.setBudget()';
  if (gate === 'time') return '; skip() that time';
  return task.requires.includes('person') ? `; answer it with worker({ capabilities: ['person'] }).onTask('${task.type}', …)` : '';
}

const retryUs = 100_000;

/**
 * The network of the test's own client, which waits out faults. A node that can't serve looks like a lost connection,
 * so the client tries again until its timeout. Otherwise each test would have to retry its own calls.
 */
const retryingNetwork = ({ network, queue, endpoints }: SharedParts): SharedParts['network'] => ({
  connect(url) {
    const socket = network.connect(url);
    const emit = socket.emit.bind(socket);
    socket.emit = (event: string, ...args: unknown[]) => {
      if (event !== 'message' || !hasRefusal(args[0])) return emit(event, ...args);
      socket.snap();
      return true;
    };
    return socket;
  },

  async fetch(url: URL, init: HttpInit): Promise<HttpAnswer> {
    for (let at = endpoints.indexOf(url.origin); !init.signal.aborted; at = (at + 1) % endpoints.length) {
      const answer = await network.fetch(new URL(`${url.pathname}${url.search}`, endpoints[at]), init).catch(() => undefined);
      if (answer !== undefined && answer.status !== 503 && answer.status !== 504) return answer;
      await new Promise<void>((resolve) => queue.after(retryUs, resolve));
    }
    throw new Error('aborted');
  },
});

const hasRefusal = (message: unknown): boolean =>
  message instanceof Buffer &&
  (decodeReplies(message) ?? []).some((reply) => {
    const answer = reply[0] === 0 ? undefined : replyOf(reply);
    return answer?.ok === false && isTemporaryCode(answer.failure.code, 'outage');
  });

/** A promise that knows if any code has asked for its result. `await` calls `then` of every subclass. */
class Watched<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  isAwaited = false;

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    return super.then(onValue, onError);
  }
}

/** Finds a forgotten `await`. Without it no time passes, so a test would pass without having tested anything. */
class Unawaited {
  readonly #open = new Map<Watched<unknown>, string>();

  watch<T>(name: string, waiting: Promise<T>): Promise<T> {
    const watched: Watched<T> = new Watched((resolve) => resolve(waiting.finally(() => this.#open.delete(watched))));
    this.#open.set(watched, name);
    return watched;
  }

  /** @throws if a wait has not ended, and nothing awaits it. */
  check(): void {
    for (const [{ isAwaited }, name] of this.#open)
      if (!isAwaited) throw new Error(`the test has ended before its ${name}(); write await ${name}(…)`);
  }
}
