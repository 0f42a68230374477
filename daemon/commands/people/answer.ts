import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import * as z from 'zod';
import { claimedAnswer } from '../../../src/contract/answers/claims.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { cellOf } from '../../../src/core/cell.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { registeredSchema } from '../../cli/answers/agents.ts';
import { type TaskAnswer, taskSchema, taskPath } from '../../cli/answers/tasks.ts';
import { askedCell } from '../../cli/cells.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { wordsOf } from '../../cli/payload.ts';
import { byFlag, personOf } from '../../cli/person.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { withTask } from '../../cli/short-ids.ts';
import { pickAnswer, showAnswers } from './pick.ts';

const claimSchema = z.object({ items: z.array(pickFields(claimedAnswer, 'fence')) });

/** `answer`. */
export function addAnswerCommand(program: Command, context: Context): void {
  program
    .command('answer')
    .description('answer a question to a person, or pick an answer for a task whose agents do not agree')
    .argument('<id>')
    .argument('[text]', 'for a question: text or JSON, @file, or - for stdin; to pick: a capability, or nothing to see the answers')
    .option(...byFlag)
    .addHelpText('after', example(`quorate answer which-title 'the second one'`))
    .action(async (id: string, text: string | undefined, { by }: { readonly by?: string }, command: Command) => {
      const session = openSession(command, context);
      const task = taskSchema.parse(await withTask(id, session, (whole) => session.http.request('GET', taskPath(whole))));
      if (task.agree !== undefined)
        return text === undefined ? showAnswers(task, session) : await pickAnswer(task, text, personOf(by, context.env), session);
      checkQuestion(task);
      if (text === undefined) throw usageError('a question needs an answer', `write \`quorate answer ${taskArgument(task.id)} TEXT\``);
      const result = await wordsOf(text, context);
      // The agent's id shows in the task's history who answered.
      const name = (personOf(by, context.env) ?? '').replaceAll(/[^\w.@-]/g, '_').slice(0, 64);
      const answer = await complete(task, ['person', name, randomUUID().slice(0, 8)].filter(Boolean).join('-'), result, session);
      return session.printer.value(answer, () => `task ${task.id} is answered`);
    });
}

/** @throws CliError unless the task is a question that can be answered now. */
function checkQuestion({ id, requires, state, waitsFor = [] }: TaskAnswer): void {
  if (!requires.includes('person'))
    throw usageError(`task ${id} is no question: it doesn't require person`, '`quorate waiting` lists questions and approvals');
  const closed = waitsFor.find(({ gate }) => gate !== 'agent');
  if (closed !== undefined) throw new CliError(exitCodes.conflict, `task ${id} can't be answered yet: ${closed.detail}`, closed.next);
  if (state !== 'pending') throw new CliError(exitCodes.conflict, `task ${id} is ${state}`, `see \`quorate task get ${taskArgument(id)}\``);
}

/** Completes the task as an agent that exists only for this. If the process is lost, the agent expires. */
async function complete({ id, requires, swarm }: TaskAnswer, agent: string, result: unknown, { http }: Session): Promise<unknown> {
  const path = `/v1/agents/${encodeURIComponent(agent)}`;
  const registration = { capabilities: requires, swarms: typeof swarm === 'string' ? [swarm] : [] };
  // An agent can take only the tasks of its own cell.
  const cells = await askedCell({ http });
  const query = cells === undefined ? {} : { cell: cellOf(id, cells.of) };
  const { generation } = registeredSchema.parse(await http.request('PUT', path, { query, body: registration }));
  try {
    const [claimed] = claimSchema.parse(await http.request('POST', `${path}/claims`, { query, body: { generation, task: id } })).items;
    if (claimed === undefined)
      throw new CliError(exitCodes.conflict, `task ${id} has gone to another agent`, `see \`quorate task get ${taskArgument(id)}\``);
    const { fence } = claimed;
    // Without a report of usage, the answer would cost the reserve of the queue's budget.
    return await http.request('POST', `${taskPath(id)}/complete`, { body: { fence, result, usage: {} } }).catch(async (error: unknown) => {
      // Otherwise a rejected answer would cost the question an attempt, perhaps its last.
      await http.request('POST', `${taskPath(id)}/release`, { body: { fence, begun: false } }).catch(() => {});
      throw error;
    });
  } finally {
    await http.request('DELETE', path, { query }).catch(() => {});
  }
}
