// The doors through which a value leaves the cluster.

import { modernAt, useOf } from '../../support/api/mcp-clients.ts';
import type { Place } from './entries.ts';
import type { Stage } from './stage.ts';

export interface Kept {
  readonly id: string;
  readonly place: Place;
  /** The worker that takes the task if it is pending. */
  readonly type: string;
}

export interface Exit {
  readonly canRead: (kept: Kept) => boolean;
  /** Returns the values in the same order. */
  readonly read: (stage: Stage, all: readonly Kept[]) => Promise<readonly unknown[]>;
}

interface Steps {
  readonly items: readonly { readonly value?: unknown }[];
  readonly signals: readonly { readonly value?: unknown }[];
}

const isInRecord = ({ place }: Kept): boolean => place === 'payload' || place === 'result';

/** The value in a task's record, or in the record of its steps. */
function valueIn(record: unknown, place: Place): unknown {
  if (place === 'payload' || place === 'result') return Reflect.get(Object(record), place);
  return (record as Steps)[place === 'step' ? 'items' : 'signals'][0]?.value;
}

/** An error takes the place of its value. */
const singly =
  (read: (stage: Stage, kept: Kept) => Promise<unknown>): Exit['read'] =>
  async (stage, all) => {
    const values = [];
    for (const kept of all) values.push(await read(stage, kept).catch((error: unknown) => error));
    return values;
  };

/** Doors that read without a change. */
export const readers: Readonly<Record<string, Exit>> = {
  typescript: {
    canRead: () => true,
    read: singly(async ({ client: { tasks } }, kept) => {
      const { id, place } = kept;
      if (place === 'file') return Buffer.from(await tasks.file(id, 'value')).toString();
      return valueIn(await (isInRecord(kept) ? tasks.get(id) : tasks.steps(id)), place);
    }),
  },
  http: {
    canRead: () => true,
    read: singly(async ({ url }, kept) => {
      const path = `${url}/v1/tasks/${kept.id}`;
      if (kept.place === 'file') return Buffer.from(await (await fetch(`${path}/files/value`)).bytes()).toString();
      return valueIn(await (await fetch(isInRecord(kept) ? path : `${path}/steps`)).json(), kept.place);
    }),
  },
  python: {
    canRead: ({ place }) => place !== 'file',
    async read(stage, all) {
      const program = 'print(json.dumps([client.task(id) if is_in_record else client.steps(id) for id, is_in_record in given]))';
      const records = await stage.python<unknown[]>(
        program,
        all.map((kept) => [kept.id, isInRecord(kept)]),
      );
      return all.map(({ place }, at) => valueIn(records[at], place));
    },
  },
  mcp: {
    canRead: isInRecord,
    async read(stage, all) {
      const mcp = await modernAt(stage.url);
      const read = singly(async (_, { id, place }) => valueIn((await useOf(mcp)('work', { work: id })).work, place));
      return await read(stage, all).finally(() => mcp.close());
    },
  },
  export: {
    canRead: ({ place }) => place === 'result',
    async read(stage, all) {
      const lines = (await stage.command('history', 'export', '--state=succeeded')).split('\n').filter((line) => line !== '');
      const records = new Map(lines.map((line) => JSON.parse(line)).map((record) => [record.id, record]));
      return all.map(({ id, place }) => valueIn(records.get(id), place));
    },
  },
};

const resultsOf = singly(async ({ client }, { id }) => (await client.tasks.result(id)).result);
const takenBy =
  (worker: string, ...places: readonly Place[]): Exit['canRead'] =>
  ({ type, place }) =>
    type === worker && places.includes(place);

/** Workers that return what they are handed, which ends the task. */
export const handlers: Readonly<Record<string, Exit>> = {
  typescript: {
    canRead: takenBy('typescript', 'payload', 'signal'),
    async read(stage, all) {
      // A restored cluster has none of the old sessions.
      await using client = stage.library.createClient({ endpoints: [stage.url] });
      const worker = stage.library.createWorker({ client, agent: { id: 'echo', capabilities: [] } });
      worker.onTask('typescript', async ({ payload }) => payload);
      worker.onTask('signalled-typescript', async (_, { waitFor }) => (await waitFor('value'))?.value);
      await worker.start();
      return await resultsOf(stage, all).finally(() => worker.drain());
    },
  },
  python: {
    canRead: takenBy('python', 'payload', 'signal'),
    read(stage, all) {
      stage.pythonWorker(`
worker.on("python")(lambda task, ctx: task.payload)
worker.on("signalled-python")(lambda task, ctx: ctx.wait_for("value").value)`);
      return resultsOf(stage, all);
    },
  },
  exec: {
    canRead: takenBy('exec', 'payload'),
    read(stage, all) {
      stage.shellWorker('exec', 'cat');
      return resultsOf(stage, all);
    },
  },
};
