import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { byWorker, cronOf, type Door, type DoorSetting, inTurn, linesOf, outputsIn, prefixOf, tasksOf, workFeatures } from './features.ts';
import { type Answer, listed } from './http-door.ts';
import { LineProcess } from './line-process.ts';

/** The command of the door's worker. */
const script = String.raw`
case $QUORATE_TASK_TYPE in *-tasks) exec cat;; esac
step() { "$NODE" "$QUORATE" step "$@"; }
at=0
while IFS= read -r line; do
  at=$((at + 1))
  case $QUORATE_TASK_TYPE in
    *-steps) step run "step-$at" -- printf '%s\n' "$line";;
    *-calls) step call "step-$at" echo "$line";;
    *-signals) step wait "step-$at" next;;
  esac || exit
done`;

export function commandDoor(setting: DoorSetting): Promise<Door> {
  const { door, url, executable, folder } = setting;
  const options = { cwd: folder, env: { ...process.env, QUORATE_ENDPOINTS: url }, maxBuffer: Infinity };
  const print = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, [executable, ...args], options)).stdout;
  const ask = async (...args: string[]): Promise<Answer> => JSON.parse(await print('--output=json', ...args));
  const askLines = async (...args: string[]): Promise<Answer[]> =>
    linesOf(await print('--output=json', ...args)).map((line) => JSON.parse(line));
  const list = (field: string, ...args: string[]) =>
    listed(field, (cursor) => ask(...args, '--limit=1000', ...(cursor === undefined ? [] : [`--cursor=${cursor}`])));
  const fileOf = async (values: readonly unknown[]): Promise<string> => {
    await writeFile(join(folder, 'list.ndjson'), values.map((value) => `${JSON.stringify(value)}\n`).join(''));
    return 'list.ndjson';
  };
  const types = workFeatures.map((feature) => `${door}-${feature}`).join();
  const flags = [`--id=${door}`, `--types=${types}`, '--stdin=text', '--stdout=text', '--allow-spawn', `--exec=${script}`];
  const worker = new LineProcess(process.execPath, [executable, 'agent', 'run', ...flags], setting, {
    NODE: process.execPath,
    QUORATE: executable,
  });
  return Promise.resolve({
    runs: {
      ...byWorker,
      keys: (job) => inTurn(job, (id, text) => print('kv', 'put', id, text).then(async () => (await ask('kv', 'get', id))['value'])),
      'key-lists': (job) => list('value', 'kv', 'list', `--prefix=${prefixOf(job)}`),
      transactions: (job) =>
        inTurn(job, (id, text) => print('kv', 'txn', `--if=${id}=0`, `--put=${id}=${text}`, `--put=${id}-copy=${text}`)),
      async watches(job) {
        const watch = new LineProcess(process.execPath, [executable, '--output=json', 'kv', 'watch', '--prefix', prefixOf(job)], setting);
        return await inTurn(job, async () => JSON.parse(await watch.line()).value).finally(() => watch.end());
      },
      locks: (job) =>
        inTurn(
          job,
          async (_, text) => Number(await print('lock', job.name, `--value=${text}`, '--', 'printenv', 'QUORATE_LOCK_FENCE')) > 0,
        ),
      submissions: async (job) => await print('task', 'submit', '--from', await fileOf(tasksOf(job))),
      'task-lists': (job) => list('id', 'task', 'list', `--correlation=${job.name}`),
      async batches({ name, texts }) {
        await print('batch', 'submit', 'echo', await fileOf(texts), `--id=${name}`, '--wait');
        return (await ask('batch', 'results', name)).items.map(({ result }) => result);
      },
      followers: async ({ name }) => outputsIn((await askLines('task', 'watch', name)).map(Object)),
      votes: (job) =>
        inTurn(job, async (id, text) => (await ask('vote', 'open', id, `--payload=${text}`, '--wait', `--cert=${id}.json`))['outcome']),
      agents: async (job) => (await inTurn(job, (id) => list('id', 'agent', 'query', `--all=${id}`))).flat(),
      messages: (job) => inTurn(job, (_, text) => print('agent', 'message', job.name, text)),
      history: (job) => list('id', 'history', 'list', `--prefix=${prefixOf(job)}`),
      schedules: (job) =>
        inTurn(job, (id, text) => print('schedule', 'set', id, cronOf(id), '--type=echo', `--payload=${JSON.stringify(text)}`)),
    },
    [Symbol.asyncDispose]: () => worker.end(),
  });
}
