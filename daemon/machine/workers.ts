import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import type { Environment } from '../../src/core/environment.ts';
import { isThere, readIfThere, writeDurably } from '../../src/storage/files.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { makeDirectory } from '../cli/files.ts';
import { takeToken } from '../cli/token-flag.ts';
import { Background } from './background.ts';
import { homeIn, readRecord, writeRecord } from './home.ts';
import { pathTo, toolsSchema } from './worker-tools.ts';

// A worker's plan has its arguments as the user typed them. Releases up to 1.4.0 also took `worker`, `worker run` and
// `worker start` for `agent run`, and `--ttl-ms` for `--ttl`.

/** The options of `quorate` itself that take a value. They may stand before the command, and before its verb. */
const takesValue = /^(-o|--(output|endpoints|context|token|ca|timeout|consistency|max-age|cell|encoding))$/;

/** The arguments of a stored plan, with today's names. */
export function presentArguments(stored: readonly string[]): string[] {
  const end = stored.includes('--') ? stored.indexOf('--') : stored.length;
  const own = stored.slice(0, end).map((arg) => arg.replace(/^--ttl-ms(?=$|=)/, '--ttl'));
  return [...withAgentRun(own), ...stored.slice(end)];
}

function withAgentRun(args: readonly string[]): readonly string[] {
  const wordAfter = (place: number): number =>
    args.findIndex((arg, at) => at > place && !arg.startsWith('-') && !takesValue.test(args[at - 1] ?? ''));
  const command = wordAfter(-1);
  if (args[command] !== 'worker') return args;
  const next = wordAfter(command);
  // After a flag of the worker, as in `worker --id run`, the word is that flag's value.
  const isValue = args.slice(command + 1, next).some(isWorkersFlag);
  const rest = /^(run|start)$/.test(args[next] ?? '') && !isValue ? args.toSpliced(next, 1) : args;
  return rest.toSpliced(command, 1, 'agent', 'run');
}

const isWorkersFlag = (arg: string): boolean =>
  arg.startsWith('--') && arg !== '--no-learn-voters' && !takesValue.test(arg.replace(/=.*/s, ''));

/** Tells the process of a detached worker that it is that process, and under which id. */
export const detachedVariable = 'QUORATE_DETACHED_AS';

const planSchema = z.object({
  /** The arguments of `quorate`, as the user gave them. */
  args: z.array(z.string()).transform(presentArguments),
  folder: z.string(),
  env: z.record(z.string(), z.string().optional()),
  tools: toolsSchema.optional(),
});
/** All that is needed to start a worker again. */
export type WorkerPlan = z.infer<typeof planSchema>;

/** How far the start of a worker has come. One that is `waiting` can't reach its cluster or remote, and retries. */
export type WorkerStage = 'starting' | 'waiting' | 'registered' | 'ended';

/** Variables whose values end with a login. */
const ofLogin = /^(SSH_AUTH_SOCK|SSH_AGENT_PID|DBUS_SESSION_BUS_ADDRESS|XDG_RUNTIME_DIR|DISPLAY|WAYLAND_DISPLAY|XAUTHORITY)$/;

const workersIn = (env: Environment): string => join(homeIn(env), 'workers');

/** If the home folder has been renamed since the plan was made, gives all paths in the plan the new name. */
function inPresentHome(plan: WorkerPlan, env: Environment): WorkerPlan {
  const former = plan.env['HOME']?.replace(/\/+$/, '');
  const present = env['HOME']?.replace(/\/+$/, '');
  if (!former || !present || homeIn(plan.env) === homeIn(env)) return plan;
  const escaped = former.replaceAll(/[^\w/]/g, (sign) => `\\${sign}`);
  const pattern = new RegExp(`(?<![\\w./-])${escaped}(?![\\w.-])`, 'g');
  const moved = (text: string): string => text.replaceAll(pattern, () => present);
  const variables = Object.entries(plan.env).map(([name, value]) => [name, value && moved(value)] as const);
  const tools = plan.tools && { nodeFolder: moved(plan.tools.nodeFolder), programs: plan.tools.programs.map(moved) };
  return { args: plan.args.map(moved), folder: moved(plan.folder), env: Object.fromEntries(variables), tools };
}

/** A worker of `agent run --detach`. While it has a plan, `up` starts it. Its log stays after that. */
export class DetachedWorker {
  readonly id: string;
  readonly process: Background;
  readonly #folder: string;

  constructor(id: string, env: Environment) {
    this.id = id;
    this.#folder = join(workersIn(env), encodeURIComponent(id).replace(/^\./, '%2E'));
    this.process = new Background(this.#folder);
  }

  /** All that have ever run on this machine, in order of their ids. */
  static async all(env: Environment): Promise<readonly DetachedWorker[]> {
    const entries = (await isThere(workersIn(env))) ? await readdir(workersIn(env), { withFileTypes: true }) : [];
    const ids = entries.flatMap((entry) => (entry.isDirectory() ? decodeURIComponent(entry.name) : []));
    return ids.toSorted().map((id) => new DetachedWorker(id, env));
  }

  /** Those that `up` starts, and that use this context. */
  static async ofContext(context: string, env: Environment): Promise<readonly DetachedWorker[]> {
    const all = await DetachedWorker.all(env);
    const plans = await Promise.all(all.map((worker) => worker.plan()));
    return all.filter((_, at) => plans[at]?.env['QUORATE_CONTEXT'] === context);
  }

  plan(): Promise<WorkerPlan | undefined> {
    return readRecord(join(this.#folder, 'plan.json'), planSchema);
  }

  keepPlan(plan: WorkerPlan): Promise<void> {
    return writeRecord(join(this.#folder, 'plan.json'), plan);
  }

  /** Stops it for good. */
  async retire(signal: AbortSignal): Promise<void> {
    await rm(join(this.#folder, 'plan.json'), { force: true });
    await this.process.stop(signal);
  }

  /** Starts its process, with today's executable. @throws CliError if its folder or one of its programs is gone. */
  async start(plan: WorkerPlan, { executable, env }: Context): Promise<void> {
    const { args: given, folder, env: kept, tools } = inPresentHome(plan, env);
    if (!(await isThere(folder))) throw new CliError(exitCodes.error, `its folder ${folder} is gone`);
    const { args, token = kept['QUORATE_TOKEN'] } = takeToken(given);
    const own = { PATH: pathTo(tools, kept, env), QUORATE_TOKEN: token, [detachedVariable]: this.id };
    await makeDirectory(this.#folder, 0o700);
    await rm(join(this.#folder, 'stage'), { force: true });
    const login = Object.fromEntries(Object.entries(env).filter(([name]) => ofLogin.test(name)));
    await this.process.start(executable, args, folder, { ...kept, ...login, ...own });
  }

  async stage(): Promise<WorkerStage> {
    if ((await this.process.pid()) === undefined) return 'ended';
    const told = await readIfThere(join(this.#folder, 'stage'));
    return told === 'waiting' || told === 'registered' ? told : 'starting';
  }

  /** Called in the worker's own process. */
  async reach(stage: WorkerStage): Promise<void> {
    if ((await this.stage()) !== stage) await writeDurably(join(this.#folder, 'stage'), stage);
  }
}
