import { hostname } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { FatalTaskError, type QuorateClient, type Usage, WorkerUnavailableError } from '../../../src/client/index.ts';
import { isName, namePattern } from '../../../src/core/ids.ts';
import { systemTimers } from '../../../src/core/system-time.ts';
import { messageOf } from '../../cli/errors.ts';
import type { Environment } from '../../cli/settings.ts';
import type { Attempt, Performer, Turn } from './job.ts';
import { budgetError, type PresetChoice, PresetRun, type PresetRunParts } from './preset-run.ts';
import { asMessage, presets, promptOf } from './presets.ts';
import { type Counted, countedSchema, type Spent, spentSchema } from './run-cost.ts';

const sessionSchema = z.object({
  /** A name never begins with `-`, so it is never a flag. */
  id: z.string().regex(namePattern),
  tool: z.string(),
  machine: z.string(),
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
}

/**
 * One attempt's part of a task's conversation with a coding tool. It continues the checkpoint's session if it can, and
 * otherwise opens a new one. The checkpoint is saved with each report of usage, so the next run knows what is counted.
 */
export class Conversation {
  readonly #choice: PresetChoice;
  readonly #attempt: Attempt;
  readonly #parts: ConversationParts;
  /** The user's own arguments choose the session. */
  readonly #isUsersSession: boolean;
  /** Those that this attempt has not been charged yet. */
  #reserves: Usage;
  #saving: Promise<void> | undefined;

  constructor(choice: PresetChoice, attempt: Attempt, parts: ConversationParts) {
    [this.#choice, this.#attempt, this.#parts, this.#reserves] = [choice, attempt, parts, parts.reserves];
    this.#isUsersSession = choice.args.some((each) => presets[choice.name].resuming.test(each));
  }

  /** Returns the tool's answer. */
  async take(turn: Turn): Promise<unknown> {
    try {
      return await this.#answer(turn);
    } catch (error) {
      this.#onFailure(error);
      throw error;
    } finally {
      await this.#saving;
    }
  }

  async #answer(turn: Turn): Promise<unknown> {
    const session = this.#session;
    if (session === undefined) return await this.#follow(this.#runFor(turn));
    let obstacle = this.#obstacleTo(session);
    if (obstacle === undefined) {
      const run = this.#runFor(turn, session);
      this.#attempt.note(`${session.tool} resumes session ${session.id}`);
      try {
        return await this.#follow(run);
      } catch (error) {
        if (this.#attempt.ended.aborted || error instanceof FatalTaskError || !run.hasRefused) throw error;
        obstacle = `can't be resumed: ${messageOf(error)}`;
      }
    }
    this.#attempt.note(`a new session begins, because session ${session.id} ${obstacle}`);
    return await this.#follow(this.#runFor({ ...turn, earlierWork: turn.earlierWork ?? begunEarlier }));
  }

  #obstacleTo({ tool, machine, folder, stage }: Session): string | undefined {
    if (tool !== this.#choice.name) return `belongs to ${tool}`;
    if (machine !== hostname()) return `is on the machine ${machine}`;
    if (folder !== this.#attempt.folder) return `belongs to the folder ${folder}`;
    return stage === 'abandoned' ? 'has failed' : undefined;
  }

  /** @throws FatalTaskError if nothing is left of `--budget`. */
  #runFor({ round, request, earlierWork }: Turn, resumed?: Session): PresetRun {
    const spent = this.#spent;
    const overBudget = budgetError(this.#choice, spent);
    if (overBudget !== undefined) throw overBudget;
    const stage = resumed?.stage ?? 'opened';
    const paragraphs = stage === 'opened' ? [promptOf(this.#attempt.task), earlierWork, request] : [request ?? goOn];
    const { env, timers, usersSessions } = this.#parts;
    const run: PresetRun = new PresetRun(this.#choice, this.#attempt, {
      env,
      timers,
      spent,
      message: asMessage(paragraphs.filter((each) => each !== undefined).join('\n\n')),
      session: resumed?.id,
      sessions: new Map(resumed === undefined ? usersSessions : [[resumed.id, resumed.counted]]),
      reserves: this.#reserves,
      onProgress: () => this.#onProgress(run, round, stage),
    });
    return run;
  }

  async #follow(run: PresetRun): Promise<unknown> {
    try {
      const answer = await this.#attempt.run(run);
      this.#attempt.checkpoint.amend({ session: this.#session && { ...this.#session, stage: 'begun' } });
      return answer;
    } finally {
      run.close();
      const { reserved, counted } = run.cost;
      this.#reserves = Object.fromEntries(Object.entries(this.#reserves).filter(([unit]) => !(unit in reserved)));
      if (this.#isUsersSession && run.session !== undefined) this.#parts.usersSessions.set(run.session, counted);
    }
  }

  #onProgress({ session: id, cost, hasBegun, hasAnswered }: PresetRun, round: number, stageAtStart: Session['stage']): void {
    const { checkpoint, folder } = this.#attempt;
    const stage = stageAtStart === 'opened' && hasBegun ? 'begun' : stageAtStart;
    const session =
      id === undefined || !isName(id) || this.#isUsersSession
        ? this.#session
        : { id, tool: this.#choice.name, machine: hostname(), folder, round, stage, counted: cost.counted };
    const { spent } = cost;
    if (isDeepStrictEqual([session, spent], [this.#session, this.#spent])) return;
    // If the task's budget is used up, a save ends the attempt. That must not cost an answer which is paid for.
    if (hasAnswered) checkpoint.amend({ session, spent });
    else this.#save(session, spent);
  }

  #onFailure(error: unknown): void {
    const [session, spent] = [this.#session, this.#spent];
    // Only a person retries a dead task, and so grants another `--budget`.
    if (error instanceof FatalTaskError) return this.#save(session, { ...spent, amounts: {} });
    if (session === undefined) return undefined;
    if (this.#attempt.ended.aborted || error instanceof WorkerUnavailableError) return this.#save(session, spent);
    return this.#save({ ...session, stage: afterFailure[session.stage] }, spent);
  }

  #save(session: Session | undefined, spent: Spent): void {
    // It fails only if the attempt is over, which also stops the tool.
    this.#saving = this.#attempt.checkpoint.save({ session, spent }).catch(() => {});
  }

  get #session(): Session | undefined {
    return this.#isUsersSession ? undefined : this.#attempt.checkpoint.read('session', sessionSchema);
  }

  get #spent(): Spent {
    return this.#attempt.checkpoint.read('spent', spentSchema) ?? { amounts: {}, unpriced: 0 };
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

interface PerformerParts {
  readonly client: QuorateClient;
  readonly env: Environment;
  readonly log: (text: string) => void;
}

export function presetPerformer(choice: PresetChoice, { client, env, log }: PerformerParts): Performer {
  const usersSessions = new Map<string, Counted>();
  let hasWarned = false;
  return async (attempt) => {
    const { queue } = attempt.task;
    const reserves = await reservesOf(client, queue).catch((error: unknown) => {
      if (!hasWarned) log(`queue ${queue} can't be read, so only what ${choice.name} reports counts for budgets: ${messageOf(error)}`);
      hasWarned = true;
      return {};
    });
    const conversation = new Conversation(choice, attempt, { env, reserves, usersSessions, timers: systemTimers });
    return (turn) => conversation.take(turn);
  };
}
