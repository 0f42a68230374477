import { inParallel } from '../../../daemon/bench/loops.ts';
import type { QuorateClient } from '../../../src/client/index.ts';
import { assert } from '../../../src/core/assert.ts';

/** One run of a feature through a door. */
export interface Job {
  /** New for each run. It names its keys, tasks, agents and the like. */
  readonly name: string;
  /** One for each item. */
  readonly texts: readonly string[];
  /** The type of the tasks that the door works on. */
  readonly type: string;
}

type Answers = readonly unknown[];

/** The parts of a run that are the same for all doors. They use the TypeScript library. */
export interface Feature {
  readonly item: string;
  /** The usual number of items. */
  readonly size: number;
  /** True if a script starts a command for each item. Such a run has a tenth of the items. */
  readonly hasCommandEach?: true;
  /** Runs before the time begins. */
  readonly prepare?: (client: QuorateClient, job: Job) => Promise<unknown>;
  /** Runs while the door does, and counts for its time. */
  readonly beside?: (client: QuorateClient, job: Job) => Promise<unknown>;
  /** Reads the answers afterwards. Without it, the door returns them. */
  readonly readBack?: (client: QuorateClient, job: Job) => Promise<Answers>;
  /** The right answers, in any order; by default the texts. */
  readonly expected?: (job: Job) => Answers;
}

export const idOf = ({ name }: Pick<Job, 'name'>, at: number): string => `${name}-${at}`;
const idsOf = (job: Job): string[] => job.texts.map((_, at) => idOf(job, at));
export const prefixOf = ({ name }: Job): string => `${name}-`;
export const tasksOf = (job: Job, type = job.name) =>
  job.texts.map((payload, at) => ({ id: idOf(job, at), type, payload, correlation: job.name }));
export const linesOf = (text: unknown): string[] => String(text).split('\n').filter(Boolean);

/** Does one item after the other, as a loop in a program would. */
export async function inTurn<T>(job: Job, run: (id: string, text: string) => Promise<T>): Promise<T[]> {
  const answers: T[] = [];
  for (const [at, text] of job.texts.entries()) answers.push(await run(idOf(job, at), text));
  return answers;
}

/** A pattern that differs between items, and has no date during a run. */
export const cronOf = (id: string): string => `${Number(id.split('-').at(-1)) % 60} 4 29 2 *`;

async function resultOf(client: QuorateClient, id: string): Promise<unknown> {
  const { state, result, error } = await client.tasks.result(id);
  assert(state === 'succeeded', `task ${id} succeeds; it is ${state}: ${error}`);
  return result;
}

async function runTasks(client: QuorateClient, job: Job, type: string): Promise<Answers> {
  await client.tasks.submitAll(tasksOf(job, type));
  return await Promise.all(idsOf(job).map((id) => resultOf(client, id)));
}

/** One task, whose payload and result have a line for each item. */
const asOneTask = (whenSubmitted?: Feature['beside']): Pick<Feature, 'beside' | 'readBack'> => ({
  async beside(client, job) {
    await client.tasks.submit({ id: job.name, type: job.type, payload: `${job.texts.join('\n')}\n`, maxAttempts: 1 });
    await whenSubmitted?.(client, job);
    await resultOf(client, job.name);
  },
  readBack: async (client, { name }) => linesOf(await resultOf(client, name)),
});

const valuesOf = async (client: QuorateClient, job: Job): Promise<Answers> =>
  await Array.fromAsync(client.kv.list(prefixOf(job)), ({ value }) => value);

const register = (client: QuorateClient, id: string) => client.agents.register({ id, capabilities: [id], ttlMs: 300_000 });

/** The tasks of the types `echo` and `family` are done by a worker of the benchmark. */
export const features = {
  keys: { item: 'a write and a read', size: 20, hasCommandEach: true },
  'key-lists': {
    item: 'a key in a list',
    size: 100,
    prepare: (client, job) => Promise.all(job.texts.map((text, at) => client.kv.put(idOf(job, at), text))),
  },
  transactions: {
    item: 'a check and two writes',
    size: 20,
    hasCommandEach: true,
    readBack: valuesOf,
    expected: ({ texts }) => [...texts, ...texts],
  },
  watches: {
    item: 'a write that the watcher of a prefix sees',
    size: 50,
    beside: (client, job) => inTurn(job, (id, text) => client.kv.put(id, text)),
  },
  locks: {
    item: 'a lock, taken and released, with a fence',
    size: 20,
    hasCommandEach: true,
    expected: ({ texts }) => texts.map(() => true),
  },
  submissions: {
    item: 'a task in one list',
    size: 100,
    async readBack(client, job) {
      const payloads = await Promise.all(idsOf(job).map(async (id) => (await client.tasks.get(id)).payload));
      await Promise.all(idsOf(job).map((id) => client.tasks.cancel(id)));
      return payloads;
    },
  },
  tasks: {
    item: 'a task, done with one slot',
    size: 20,
    beside: (client, job) => runTasks(client, job, job.type),
    readBack: (client, job) => Promise.all(idsOf(job).map((id) => resultOf(client, id))),
  },
  'task-lists': { item: 'a task in a list', size: 100, prepare: (client, job) => runTasks(client, job, 'echo'), expected: idsOf },
  batches: { item: 'a row, submitted, done and read', size: 100 },
  steps: { item: 'a step of one task', size: 20, hasCommandEach: true, ...asOneTask() },
  calls: { item: 'a call of one task, after the last has ended', size: 10, hasCommandEach: true, ...asOneTask() },
  signals: {
    item: 'a signal that one task waits for',
    size: 10,
    hasCommandEach: true,
    ...asOneTask((client, job) => inTurn(job, (_, text) => client.tasks.signal(job.name, 'next', text))),
    // The doors return what they have got: the name and the value.
    readBack: async (client, { name }) => linesOf(await resultOf(client, name)).map((line) => JSON.parse(line).value),
  },
  followers: {
    item: 'a child with output in a followed family',
    size: 20,
    async prepare(client, { name, texts }) {
      await client.tasks.submit({ id: name, type: 'family', payload: texts });
      await resultOf(client, name);
    },
  },
  votes: { item: 'a vote that policies decide', size: 10, hasCommandEach: true, expected: ({ texts }) => texts.map(() => 'approve') },
  agents: {
    item: 'a query by capability',
    size: 10,
    hasCommandEach: true,
    prepare: (client, job) => inParallel(job.texts.length, (at) => register(client, idOf(job, at))),
    expected: idsOf,
  },
  messages: {
    item: 'a message to an agent',
    size: 10,
    hasCommandEach: true,
    prepare: (client, { name }) => register(client, name),
    readBack: async (client, { name }) => (await client.messages.list(name, { limit: 100 })).items.map(({ text }) => text),
  },
  history: { item: 'an ended task in a list', size: 100, prepare: (client, job) => runTasks(client, job, 'echo'), expected: idsOf },
  schedules: {
    item: 'a new schedule',
    size: 10,
    hasCommandEach: true,
    readBack: (client, job) =>
      inTurn(job, async (id) => {
        const { task } = await client.schedules.get(id);
        await client.schedules.delete(id);
        return task.payload;
      }),
  },
} as const satisfies Record<string, Feature>;

export type FeatureName = keyof typeof features;

/** An interface that users call, with the features that it has. */
export interface Door extends AsyncDisposable {
  readonly runs: { readonly [Name in FeatureName]?: (job: Job) => Promise<unknown> };
}

/** The facts by which a door reaches the cluster. */
export interface DoorSetting {
  /** The door's own name, with which the types of its tasks begin. */
  readonly door: string;
  /** The leader. */
  readonly url: string;
  readonly genesis: string;
  readonly executable: string;
  /** For the door's files. */
  readonly folder: string;
}

export const workFeatures = ['tasks', 'steps', 'calls', 'signals'] as const;

/** For a door whose worker runs all the time, and so needs no call. */
export const byWorker: Door['runs'] = Object.fromEntries(workFeatures.map((name) => [name, () => Promise.resolve()]));

/** Reads so many items of a stream that has no end. */
export async function firstOf<T>(count: number, items: AsyncIterable<T>): Promise<T[]> {
  const first: T[] = [];
  for await (const item of items) if (first.push(item) === count) break;
  return first;
}

export const outputsIn = (updates: readonly { readonly kind?: string; readonly text?: string }[]): Answers =>
  updates.flatMap(({ kind, text }) => (kind === 'output' ? [text] : []));
