import type { Agent, Batch, Key, Queue, Reach, Schedule, Task, Vote, Waiting } from './answers.ts';
import type { Reader, Rows } from './reader.ts';

/** Runs a command at the page's node, and returns its output. */
type Command = (...args: readonly string[]) => Promise<string>;

const jsonOf = async <T>(command: Command, ...args: readonly string[]): Promise<T> =>
  JSON.parse(await command(...args, '--output=json')) as T;
const itemsOf = async <T>(command: Command, ...args: readonly string[]): Promise<T[]> =>
  (await jsonOf<{ items: T[] }>(command, ...args)).items;
const rowsOf = <T>(items: readonly T[], rowOf: (item: T) => readonly [string, ...string[]]): Rows =>
  Object.fromEntries(items.map(rowOf).map(([name, ...words]) => [name, words]));
const spaced = (state: string): string => state.replaceAll('_', ' ');
const isHeld = ({ state }: Task): boolean => state === 'assigned' || state === 'running';
const taskNames = /^(task|batch)-[\d-]+/;

/** For each page, the comparison with its commands. The page is open when it begins. */
export const pages: Readonly<Record<string, (reader: Reader, command: Command) => Promise<void>>> = {
  async '/now'(reader, command) {
    const tasks = await itemsOf<Task>(command, 'task', 'list');
    const agents = await itemsOf<Agent>(command, 'agent', 'list');
    const countOf = (...states: string[]): number => tasks.filter(({ state }) => states.includes(state)).length;
    const held = rowsOf(tasks.filter(isHeld), ({ id, agent = '' }) => [id, agent]);
    await reader.lists('Now, the tasks at work', /^task-\d+/, held);
    await reader.says(
      'Now',
      'The cluster is healthy.',
      ` ${countOf('succeeded')} succeeded ${countOf('dead')} failed ${countOf('cancelled')} cancelled`,
      ` ${countOf('dead')} dead task`,
      ` ${agents.length} agents, ${agents.filter(({ load }) => load === 0).length} idle`,
      `Waiting ${countOf('blocked', 'pending', 'retry_wait')} now`,
    );
  },

  async '/tasks'(reader, command) {
    const tasks = await itemsOf<Task>(command, 'task', 'list');
    const states = ['blocked', 'pending', 'retry_wait', 'assigned', 'running', 'succeeded', 'dead'];
    const counts = states.map((wanted) => [spaced(wanted), tasks.filter(({ state }) => state === wanted).length] as const);
    const costOf = ({ spent }: Task): string[] => (spent?.['usd'] === undefined || spent['usd'] >= 1 ? [] : [`$${spent['usd']}`]);
    const rows = rowsOf(tasks, (task) => [task.id, spaced(task.state), ...costOf(task)]);
    await reader.counts('Tasks, the board', Object.fromEntries(counts));
    await reader.lists('Tasks', taskNames, rows);
  },

  async '/batches'(reader, command) {
    const batches = await itemsOf<Batch>(command, 'batch', 'list');
    const stopped = new Set((await itemsOf<Waiting>(command, 'waiting')).map(({ batch }) => batch));
    const rows = rowsOf(batches, ({ id, counts }) => [id, `${counts.waiting} waiting`, stopped.has(id) ? 'held up' : 'waiting']);
    await reader.lists('Batches', /^batch-\d+/, rows);
    for (const { id } of batches) {
      await reader.go(`/batches/${id}`);
      await reader.says(`The page of ${id}`, stopped.has(id) ? `batch ${id} spent 2 of 1 usd` : 'the model answered 500');
    }
  },

  async '/queues'(reader, command) {
    const queues = await itemsOf<Queue>(command, 'queue', 'list');
    const wordsOf = ({ waiting, running }: Queue): string[] => (waiting === 0 ? ['idle'] : [`${running} running ${waiting} waiting`]);
    const rows = rowsOf(queues, (queue) => [queue.name, ...(queue.paused ? ['paused'] : wordsOf(queue))]);
    await reader.lists('Queues', /^(queue-\d+|default)/, rows);
  },

  async '/schedules'(reader, command) {
    const rows = rowsOf(await itemsOf<Schedule>(command, 'schedule', 'list'), ({ name, cron }) => [name, 'active', cron]);
    await reader.lists('Schedules', /^schedule-\d+/, rows);
  },

  async '/errors'(reader, command) {
    const dead = await itemsOf<Task>(command, 'task', 'list', '--state=dead');
    await reader.says('Errors', ` ${dead.length} failed task`, ` ${dead.length} × no such file`);
  },

  async '/agents'(reader, command) {
    const agents = await itemsOf<Agent>(command, 'agent', 'list');
    const rows = rowsOf(agents, ({ id, status, rest, load, concurrency }) => [id, rest ? 'resting' : status, `${load} of ${concurrency}`]);
    await reader.lists('Agents', /^agent-\d+/, rows);
  },

  async '/cluster'(reader, command) {
    const seen = await jsonOf<Reach>(command, 'partition', 'status');
    const rows = rowsOf(seen.rows, ({ node, leader, term }) => [node, `${leader === node ? 'leader' : 'follower'} ${term}`]);
    await reader.lists('Cluster', /^node-\d/, rows);
  },

  async '/decisions'(reader, command) {
    const votes = await itemsOf<Vote>(command, 'vote', 'list');
    const waiting = (await itemsOf<Waiting>(command, 'waiting')).flatMap(({ task }) => task ?? []);
    const outcomes = votes.map(
      ({ subject, outcome }) => new RegExp(` ${subject} ((?! vote-).)*? ${outcome ? `decided: ${outcome}` : 'open'}`),
    );
    const ballots = votes.filter(({ state }) => state === 'open').map(({ subject }) => ` Vote ${subject} `);
    const needs = rowsOf(waiting, (task) => [task]);
    await reader.lists('Decisions, the tasks', /task-\d+/, needs, 'listitem');
    await reader.says('Decisions, the votes', ...outcomes);
    await reader.says("Decisions, the votes that wait for this node's ballot", ...ballots);
  },

  async '/keys'(reader, command) {
    const rows = rowsOf(await itemsOf<Key>(command, 'kv', 'list'), ({ key, value, version }) => [key, value, String(version)]);
    await reader.lists('Keys', /^key-\d+/, rows);
  },
};

/** The page of a name that no command knows says so, and has no figures. */
export async function judgeUnknownNames(reader: Reader): Promise<void> {
  for (const page of ['agents', 'queues', 'schedules']) {
    await reader.go(`/${page}/absent`);
    await reader.says(`An unknown name under ${page}`, /(no|unknown) \w+ absent|absent is not/i);
    const text = await reader.text();
    reader.note(`An unknown name under ${page} has no charts`, !/the last \w+/i.test(text), text);
  }
}
