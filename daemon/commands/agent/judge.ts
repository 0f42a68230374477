import type * as z from 'zod';
import { voteQuestion } from '../../../src/contract/answers/agents.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { BoundedMap } from '../../../src/core/bounded-map.ts';
import type { Environment } from '../../../src/core/environment.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { leakText, type SecretValues } from '../../../src/process/secret-values.ts';
import { Subprocess } from '../../../src/process/subprocess.ts';
import { ApiError, type CliHttp } from '../../cli/http.ts';

export interface JudgeOptions {
  /** Shell command for each vote. */
  readonly exec: string;
  /** As the operator gave them. Others can replace those in the log, by which the node asks. */
  readonly capabilities: readonly string[];
  /** Client of the node whose ballots are cast, with no other endpoint. */
  readonly http: CliHttp;
  readonly env: Environment;
  readonly secrets: SecretValues;
  /** Prints one line for people. */
  readonly log: (text: string) => void;
}

const questionSchema = pickFields(voteQuestion, 'type', 'id', 'kind', 'subject');
const topicSchema = questionSchema.pick({ kind: true, subject: true });
type Question = z.infer<typeof questionSchema>;

/** Maximum number of running commands. The next heartbeat asks for the remaining votes again. */
const maxJudging = 4;
/** Limit of remembered votes whose ballots were refused. A forgotten one is judged again. */
const maxRefused = 10_000;

/** True if the node refuses the vote's payload, for example because its task was retried. Waiting doesn't help then. */
const isFinalRefusal = (kind: string, error: unknown): boolean =>
  ['task-approve', 'secret-unlock'].includes(kind) && error instanceof ApiError && error.code === 'wrong_state';

/**
 * Casts a node's ballots. Runs a command for each vote that a heartbeat asks about, with the vote as JSON on stdin and
 * `QUORATE_VOTE_ID`, `_KIND` and `_SUBJECT` in its environment. On exit 0 its output is the choice. On any other exit
 * no ballot is cast, and a later heartbeat asks again.
 */
export class Judge {
  readonly #options: JudgeOptions;
  readonly #judging = new Map<string, Subprocess | undefined>();
  /** Heartbeats ask about these votes until they end, and each run of the command may cost money. */
  readonly #refused = new BoundedMap<string, true>(maxRefused);

  constructor(options: JudgeOptions) {
    this.#options = options;
  }

  hear(commands: readonly unknown[]): void {
    for (const command of commands) {
      const question = questionSchema.safeParse(command);
      if (!question.success || this.#judging.has(question.data.id) || this.#judging.size >= maxJudging) continue;
      if (!this.#refused.has(question.data.id)) void this.#judge(question.data);
    }
  }

  /** Stops the running commands. Their votes are asked for again later. */
  stop(): void {
    for (const command of this.#judging.values()) command?.killNow();
  }

  async #judge({ id, kind, subject }: Question): Promise<void> {
    const { exec, capabilities, http, env, secrets, log } = this.#options;
    const path = `/v1/votes/${encodeURIComponent(id)}`;
    this.#judging.set(id, undefined);
    try {
      if (!capabilities.includes(`opinion:${kind}`)) return log(`no opinion on ${subject}: --capabilities lacks opinion:${kind}`);
      const vote = await http.request('GET', path);
      // The question may come from another node than the one whose ballot is cast.
      const own = topicSchema.parse(vote);
      if (own.kind !== kind || own.subject !== subject) return log(`no ballot on ${subject}: the vote has another kind or subject`);
      const about = { QUORATE_VOTE_ID: id, QUORATE_VOTE_KIND: kind, QUORATE_VOTE_SUBJECT: subject };
      const command = new Subprocess({ command: exec, stdin: JSON.stringify(vote), env: { ...env, ...about }, secrets });
      this.#judging.set(id, command);
      const ended = await command.result;
      const [stdout, stderr] = [ended.stdout, ended.stderr].map(({ bytes }) => bytes.toString('utf8').trim());
      if (ended.exit !== 0) command.kill();
      await command.gone();
      if (ended.exit !== 0) return log(`no opinion on ${subject}: ${stderr || `exit code ${ended.exit}`}`);
      const variable = secrets.variableIn(ended.stdout.bytes);
      if (variable !== undefined) throw new Error(leakText('the choice', variable));
      await http.request('POST', `${path}/ballots`, { body: { choice: stdout }, isRepeatable: true });
      log(`voted ${stdout} on ${subject}`);
    } catch (error) {
      if (isFinalRefusal(kind, error)) this.#refused.set(id, true);
      log(`no ballot on ${subject}: ${messageOf(error)}`);
    } finally {
      this.#judging.delete(id);
    }
  }
}
