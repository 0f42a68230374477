import { type QuorateClient, type Usage, WorkerUnavailableError } from '../../client/index.ts';
import type { Environment } from '../../core/environment.ts';
import { messageOf } from '../../core/errors.ts';
import { runTaskCommand, type TaskCommand } from '../../executor/drivers/task-command.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { WorkerBrokenError } from '../../executor/execution/unavailable.ts';
import { thisMachine } from '../../process/machine.ts';
import { timeLimits } from '../../process/time-limits.ts';
import type { CodingDriver, CodingWorkspace } from '../sandbox/coding-driver.ts';
import { findProgram } from '../sandbox/toolchain.ts';
import { AccountCheck } from './account-check.ts';
import { Conversation } from './conversation.ts';
import type { PresetChoice } from './preset-run.ts';
import { type PresetName, presets } from './presets.ts';
import type { Counted } from './run-cost.ts';

/** Runs a coding tool for each turn. The turns of a task continue one session of the tool. */
export function presetDriver(choice: PresetChoice): CodingDriver {
  const usersSessions = new Map<string, Counted>();
  const accountCheck = new AccountCheck();
  const conversations = new WeakMap<Execution, Conversation>();
  const open = async (execution: Execution): Promise<Conversation> => {
    const { client, env, logOnce } = execution.host;
    const { queue } = execution.task;
    const reserves = await reservesOf(client, queue).catch((error: unknown) => {
      logOnce('reserves', `queue ${queue} can't be read, so only what ${choice.name} reports counts for budgets: ${messageOf(error)}`);
      return {};
    });
    return new Conversation(choice, execution, {
      env,
      reserves,
      usersSessions,
      accountCheck,
      machine: thisMachine(env),
      timers: timeLimits,
      runCommand: runSignedIn,
    });
  };
  return {
    answers: 'prose',
    tool: { name: choice.name, args: choice.args, needs: presets[choice.name].needs },
    async takeTurn(execution, turn) {
      const conversation = conversations.get(execution) ?? (await open(execution));
      conversations.set(execution, conversation);
      return await conversation.take(turn);
    },
  };
}

/** Time for the winner of a renewal to store its tokens. */
const renewalMs = 2000;

/** Runs the tool. In the sandbox it may lose a race for the renewal of the sign-in, which stops no worker. */
async function runSignedIn(command: TaskCommand, execution: Execution, workspace: CodingWorkspace): Promise<unknown> {
  const signIn = workspace.sandbox?.tool?.useSignIn();
  try {
    return await runTaskCommand(command, execution, workspace);
  } catch (error) {
    if (!(error instanceof WorkerBrokenError) || execution.host.stop.aborted || signIn?.wasRenewed() !== true) throw error;
    throw new WorkerUnavailableError(`${error.message}; the sign-in was renewed meanwhile`, { retryAfterMs: renewalMs, scope: 'agent' });
  } finally {
    await signIn?.release();
  }
}

/** The reserve of each unit in the budget of a queue. @throws QuorateError */
async function reservesOf(client: QuorateClient, queue: string): Promise<Usage> {
  const { budget = {} } = await client.queues.get(queue, { consistency: 'local', timeoutMs: 2000 });
  return Object.fromEntries(
    Object.entries(budget).flatMap(([unit, part]) =>
      typeof part === 'object' && typeof part?.reserve === 'number' ? [[unit, part.reserve]] : [],
    ),
  );
}

export const isInstalled = (name: PresetName, env: Environment): boolean => findProgram(name, env['PATH']?.split(':') ?? []) !== undefined;
