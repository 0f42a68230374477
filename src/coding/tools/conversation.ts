import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { FatalTaskError, type Usage, WorkerUnavailableError } from '../../client/index.ts';
import { messageOf } from '../../core/errors.ts';
import { isName, namePattern } from '../../core/ids.ts';
import { asMessage, promptOf } from '../../executor/drivers/prompt.ts';
import type { TaskCommand } from '../../executor/drivers/task-command.ts';
import { UnexplainedError } from '../../executor/drivers/trouble.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { WorkerBrokenError } from '../../executor/execution/unavailable.ts';
import { isSameMachine, type MachineIdentity } from '../../process/machine.ts';
import { newestChangeMs } from '../../process/newest-change.ts';
import type { CodingTurn, CodingWorkspace } from '../sandbox/coding-driver.ts';
import type { AccountCheck } from './account-check.ts';
import { budgetError, type PresetChoice, PresetRun, type PresetRunParts } from './preset-run.ts';
import { presets } from './presets.ts';
import { type Counted, countedSchema, type Spent, spentSchema } from './run-cost.ts';

const sessionSchema = z.object({
  /** A name never begins with `-`, so it is never a flag. */
  id: z.string().regex(namePattern),
  tool: z.string(),
  machine: z.string(),
  machineId: z.string().optional(),
  folder: z.string(),
  round: z.number(),
  /**
   * `opened`: the model has not answered yet, so the tool may not have stored the prompt. `failed`: it has cost an
   * attempt since its last answer. `abandoned`: it has cost two.
   */
  stage: z.enum(['opened', 'begun', 'failed', 'abandoned']),
  counted: countedSchema,
});
type Session = z.infer<typeof sessionSchema>;

/** An `opened` session that fails again counts as refused, and is replaced at once. */
const afterFailure = { opened: 'opened', begun: 'failed', failed: 'abandoned', abandoned: 'abandoned' } as const;

const goOn = 'Your work on the task was interrupted. Check what is done, finish the rest, and then give your whole final answer.';
const begunEarlier = 'An earlier session began this task. This folder may have some of its work, so look at that first.';

export interface ConversationParts extends Pick<PresetRunParts, 'env' | 'reserves' | 'timers'> {
  /** The sessions that the user's own arguments continue from task to task. */
  readonly usersSessions: Map<string, Counted>;
  readonly accountCheck: Pick<AccountCheck, 'judge' | 'onAnswer'>;
  readonly machine: MachineIdentity;
  readonly runCommand: (command: TaskCommand, execution: Execution, workspace: CodingWorkspace) => Promise<unknown>;
}

/**
 * One attempt's part of a task's conversation with a coding tool. It continues the checkpoint's session if it can, and
 * otherwise opens a new one. The checkpoint is saved with each report of usage, so the next run knows what is counted.
 */
export class Conversation {
  readonly #choice: PresetChoice;
  readonly #execution: Execution;
  readonly #parts: ConversationParts;
  /** The user's own arguments choose the session. */
  readonly #isUsersSession: boolean;
  /** Those that this attempt has not been charged yet. */
  #reserves: Usage;
  #saving: Promise<void> | undefined;

  constructor(choice: PresetChoice, execution: Execution, parts: ConversationParts) {
    this.#choice = choice;
    this.#execution = execution;
    this.#parts = parts;
    this.#reserves = parts.reserves;
    this.#isUsersSession = choice.args.some((each) => presets[choice.name].resuming.test(each));
  }

  /** Returns the tool's answer. */
  async take(turn: CodingTurn): Promise<unknown> {
    try {
      return await this.#answer(turn);
    } catch (error) {
      this.#onFailure(error);
      throw error;
    } finally {
      await this.#saving;
    }
  }

  async #answer(turn: CodingTurn): Promise<unknown> {
    const session = this.#session;
    if (session === undefined) return await this.#follow(this.#runFor(turn), turn);
    let obstacle = this.#obstacleTo(session, turn);
    if (obstacle === undefined) {
      const run = this.#runFor(turn, session);
      this.#execution.note(`${session.tool} resumes session ${session.id}`);
      try {
        return await this.#follow(run, turn);
      } catch (error) {
        // A rest is never the fault of the session.
        if (error instanceof WorkerUnavailableError && !(error instanceof WorkerBrokenError)) throw error;
        if (this.#execution.ended.aborted || error instanceof FatalTaskError || !run.hasRefused) throw error;
        obstacle = `can't be resumed: ${messageOf(error)}`;
      }
    }
    this.#execution.note(`a new session begins, because session ${session.id} ${obstacle}`);
    return await this.#follow(this.#runFor({ ...turn, earlierWork: turn.earlierWork ?? begunEarlier }), turn);
  }

  #obstacleTo({ tool, machine, machineId, folder, stage }: Session, { workspace }: CodingTurn): string | undefined {
    if (tool !== this.#choice.name) return `belongs to ${tool}`;
    if (!isSameMachine({ id: machineId, name: machine }, this.#parts.machine)) return `is on another machine, ${machine}`;
    if (folder !== workspace.folder) return `belongs to the folder ${folder}`;
    return stage === 'abandoned' ? 'has failed' : undefined;
  }

  /** @throws FatalTaskError if nothing is left of `--budget`. */
  #runFor(turn: CodingTurn, resumed?: Session): PresetRun {
    const { request, earlierWork, workspace } = turn;
    const spent = this.#spent;
    const overBudget = budgetError(this.#choice, spent);
    if (overBudget !== undefined) throw overBudget;
    const stage = resumed?.stage ?? 'opened';
    const paragraphs = stage === 'opened' ? [promptOf(this.#execution.task), earlierWork, request] : [request ?? goOn];
    const { usersSessions } = this.#parts;
    const run: PresetRun = new PresetRun(this.#choice, this.#execution, {
      ...this.#surroundingsIn(workspace),
      spent,
      message: asMessage(paragraphs.filter((each) => each !== undefined).join('\n\n')),
      session: resumed?.id,
      sessions: new Map(resumed === undefined ? usersSessions : [[resumed.id, resumed.counted]]),
      reserves: this.#reserves,
      onProgress: () => this.#onProgress(run, turn, stage),
    });
    return run;
  }

  async #follow(run: PresetRun, turn: CodingTurn): Promise<unknown> {
    const { workspace } = turn;
    const startMs = Date.now();
    const isFirst = turn.round === 1 && turn.earlierWork === undefined && (this.#session?.stage ?? 'opened') === 'opened';
    try {
      const answer = await this.#parts.runCommand(run, this.#execution, workspace);
      this.#execution.checkpoint.amend({ session: this.#session && { ...this.#session, stage: 'begun' } });
      this.#parts.accountCheck.onAnswer();
      // A later run may only try to check work that is done.
      if (isFirst || run.denial?.call.kind === 'edit') await this.#demandWork(run, workspace, startMs);
      return answer;
    } catch (error) {
      if (!(error instanceof UnexplainedError) || this.#execution.ended.aborted) throw error;
      throw await this.#parts.accountCheck.judge(error, this.#execution, (message) => this.#askAside(message, workspace));
    } finally {
      run.close();
      const { reserved, counted } = run.cost;
      this.#reserves = Object.fromEntries(Object.entries(this.#reserves).filter(([unit]) => !(unit in reserved)));
      if (this.#isUsersSession && run.session !== undefined) this.#parts.usersSessions.set(run.session, counted);
    }
  }

  /** @throws FatalTaskError if the tool was denied a call, and has changed no file. A retry would be denied too. */
  async #demandWork({ denial }: PresetRun, { folder }: CodingTurn['workspace'], startMs: number): Promise<void> {
    const { checkpoint, filesFolder, ended } = this.#execution;
    if (denial === undefined) return;
    // A file's time has fractions of a millisecond, which `startMs` lacks.
    if (denial.changes === 'unknown' && (await newestChangeMs([folder, filesFolder], ended)) >= startMs + 1) return;
    // In this session the model would only ask for the permission again.
    checkpoint.amend({ session: this.#session && { ...this.#session, stage: 'abandoned' } });
    const { name } = this.#choice;
    const advice = presets[name].toPermit[denial.call.kind === 'edit' ? 'edit' : 'other'];
    throw new FatalTaskError(`${name} was denied ${denial.call.name}, and has changed nothing; ${advice}`);
  }

  /** Runs the tool in a session that the checkpoint doesn't keep. */
  async #askAside(message: string, workspace: CodingTurn['workspace']): Promise<unknown> {
    const run = new PresetRun(this.#choice, this.#execution, {
      ...this.#surroundingsIn(workspace),
      spent: this.#spent,
      message,
      session: undefined,
      sessions: this.#parts.usersSessions,
      reserves: {},
      onProgress: () => {},
    });
    return await this.#parts.runCommand(run, this.#execution, workspace).finally(() => run.close());
  }

  /** Every run of the tool has the same variables and the same sandbox. */
  #surroundingsIn({ env, folder, sandbox }: CodingTurn['workspace']): Pick<PresetRunParts, 'env' | 'folder' | 'sandbox' | 'timers'> {
    return { env: { ...this.#parts.env, ...env }, folder, sandbox: sandbox?.tool, timers: this.#parts.timers };
  }

  #onProgress(
    { session: id, cost, hasBegun, hasAnswered }: PresetRun,
    { round, workspace }: CodingTurn,
    stageAtStart: Session['stage'],
  ): void {
    const { checkpoint } = this.#execution;
    const { folder } = workspace;
    const { name: machine, id: machineId } = this.#parts.machine;
    const stage = stageAtStart === 'opened' && hasBegun ? 'begun' : stageAtStart;
    const session =
      id === undefined || !isName(id) || this.#isUsersSession
        ? this.#session
        : {
            id,
            tool: this.#choice.name,
            machine,
            ...(machineId !== undefined && { machineId }),
            folder,
            round,
            stage,
            counted: cost.counted,
          };
    const { spent } = cost;
    if (isDeepStrictEqual([session, spent], [this.#session, this.#spent])) return;
    // If the task's budget is used up, a save ends the attempt. That must not cost an answer which is paid for.
    if (hasAnswered) checkpoint.amend({ session, spent });
    else this.#save(session, spent);
  }

  #onFailure(error: unknown): void {
    const session = this.#session;
    const spent = this.#spent;
    // Only a person retries a dead task, and so grants another `--budget`.
    if (error instanceof FatalTaskError) return this.#save(session, { ...spent, amounts: {} });
    if (session === undefined) return undefined;
    if (this.#execution.ended.aborted || error instanceof WorkerUnavailableError) return this.#save(session, spent);
    return this.#save({ ...session, stage: afterFailure[session.stage] }, spent);
  }

  #save(session: Session | undefined, spent: Spent): void {
    // It fails only if the attempt is over, which also stops the tool.
    this.#saving = this.#execution.checkpoint.save({ session, spent }).catch(() => {});
  }

  get #session(): Session | undefined {
    return this.#isUsersSession ? undefined : this.#execution.checkpoint.read('session', sessionSchema);
  }

  get #spent(): Spent {
    return this.#execution.checkpoint.read('spent', spentSchema) ?? { amounts: {}, unpriced: 0 };
  }
}
