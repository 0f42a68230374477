import * as z from 'zod';
import { drainedAnswer } from '../../../src/contract/answers/agents.ts';
import { pageWith, pickFields } from '../../../src/contract/lenient.ts';
import { type TaskAnswer, taskSchema } from '../../cli/answers/tasks.ts';
import { durationFrom } from '../../cli/arguments.ts';
import { eventsFromNow, type Follow } from '../../cli/cells.ts';
import { CliError, exitCodes, withStep } from '../../cli/errors.ts';
import { tallyText } from '../../cli/facts.ts';
import { everyItem } from '../../cli/http.ts';
import type { Session } from '../../cli/session.ts';

export const withinFlag = [
  '--within <duration>',
  'after this long, tasks that still run move to other agents, at the latest when their leases end, and at the cost of an attempt if the agent is silent; waits, and prints for each task whether it finished or moved',
  durationFrom('0', '1d'),
] as const;

/** In the order in which a task passes them, so that lists of one after the other miss none. */
const heldStates: readonly string[] = ['assigned', 'running', 'cancelling'];

const drainedSchema = pickFields(drainedAnswer, 'agents').partial({ agents: true }).loose();
const eventSchema = z.object({
  kind: z.string(),
  task: z.string().optional(),
  state: z.string().default(''),
  fence: z.number().optional(),
});

interface Drain {
  readonly path: string;
  readonly body: { readonly withinMs: number | undefined; readonly generation?: number | undefined };
  /** The agent, unless a whole swarm is drained. */
  readonly agent?: string;
  readonly text: (agents: readonly string[]) => string;
}

interface Report {
  readonly task: string;
  readonly agent: TaskAnswer['agent'];
  readonly outcome: string;
  readonly state: string;
}

/** Drains agents. With `withinMs`, follows each task that they hold until it has left them. */
export async function drain({ path, body, agent, text }: Drain, session: Session): Promise<void> {
  const { http, printer } = session;
  const request = async () => {
    const answer = drainedSchema.parse(await http.request('POST', path, { body, isRepeatable: true }));
    return { answer, agents: agent === undefined ? (answer.agents ?? []) : [agent] };
  };
  if (body.withinMs === undefined) {
    const { answer, agents } = await request();
    return printer.value(answer, () => text(agents));
  }
  const follow = await eventsFromNow(session);
  // Tasks may arrive until the drain begins, and may leave right after it.
  const before = await heldTasks(agent, session);
  const { answer, agents } = await request();
  if (printer.format === 'table') printer.line(text(agents));
  const drained = new Set<unknown>(agents);
  const tasks: Report[] = [];
  try {
    const held = [...before, ...(await heldTasks(agent, session))].filter((task) => drained.has(task.agent));
    for await (const report of departures(held, follow)) {
      tasks.push(report);
      if (printer.format !== 'json') printer.event(report, () => `task ${report.task} of ${report.agent}: ${report.outcome}`);
    }
  } catch (error) {
    throw error instanceof CliError
      ? withStep(error, 'to follow it, run the same command again', `${error.message}; the drain goes on`)
      : error;
  }
  if (printer.format !== 'ndjson')
    printer.value({ ...answer, tasks }, () => `drained: ${tallyText(tasks.map(({ outcome }) => outcome)) || 'no task was held'}`);
}

async function heldTasks(agent: string | undefined, { http }: Session): Promise<readonly TaskAnswer[]> {
  const held: TaskAnswer[] = [];
  for (const state of heldStates)
    for await (const task of everyItem(() => http, '/v1/tasks', pageWith(taskSchema), { state, agent })) held.push(task);
  return held;
}

const outcomes: Readonly<Record<string, string>> = { succeeded: 'finished', pending: 'moved', retry_wait: 'failed', dead: 'died' };

/** Yields each task when the attempt that was held has ended. */
async function* departures(held: readonly TaskAnswer[], follow: Follow): AsyncGenerator<Report> {
  const left = new Map(held.map((task) => [task.id, task]));
  if (left.size === 0) return;
  for await (const data of follow('task', 'wait').items) {
    const { kind, task: id = '', state, fence } = eventSchema.parse(data);
    if (kind === 'gap') throw new CliError(exitCodes.error, 'the node no longer has all its events');
    const task = left.get(id);
    if (task === undefined || task.fence !== fence || heldStates.includes(state)) continue;
    left.delete(id);
    yield { task: id, agent: task.agent, outcome: outcomes[state] ?? state, state };
    if (left.size === 0) return;
  }
}
