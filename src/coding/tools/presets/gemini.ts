import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import type { Environment } from '../../../core/environment.ts';
import { type Trouble, troubleOf } from '../../../executor/drivers/trouble.ts';
import { readUntrusted } from '../../../process/untrusted-files.ts';
import { commonSkills } from '../../sandbox/tool-home.ts';
import { kindsOf } from '../denial.ts';
import { JsonValues } from '../lines.ts';
import { amount, fields, maybe, maybeText, models, type Preset, sum, type ToolReport } from '../preset.ts';
import { fileEndingIn, type SessionFormat, timeMs } from '../session-file.ts';

const geminiHome = (env: Environment): string => join(env['GEMINI_CLI_HOME'] ?? env['HOME'] ?? homedir(), '.gemini');

const rulesSchema = z.record(z.string(), z.enum(['TRUST_FOLDER', 'TRUST_PARENT', 'DO_NOT_TRUST']));

/** The user's choices by path. Gemini CLI allows comments in the file, and reports a broken file itself. */
function rulesOf(env: Environment): z.infer<typeof rulesSchema> {
  try {
    const text = readFileSync(env['GEMINI_CLI_TRUSTED_FOLDERS_PATH'] || join(geminiHome(env), 'trustedFolders.json'), 'utf8');
    return rulesSchema.parse(JSON.parse(text.replaceAll(/("(?:\\.|[^"\\])*")|\/\/.*|\/\*[^]*?\*\//g, '$1')));
  } catch {
    return {};
  }
}

/** The native call also gives the stored letter case, which a Mac's paths need not have. */
const folderOf = (path: string): string => join(existsSync(path) ? realpathSync.native(path) : path, '/');

/**
 * Gemini CLI refuses to work in a folder that the user has not trusted, and a worktree lies outside its checkout. This
 * passes the checkout's trust on to the worktree. As in Gemini CLI, the rule with the longest path decides.
 */
export function inheritedTrust(env: Environment, worktree: string): Environment {
  const { QUORATE_CHECKOUT: checkout, GEMINI_CLI_TRUST_WORKSPACE: chosen } = env;
  if (checkout === undefined || chosen !== undefined) return {};
  const rules = Object.entries(rulesOf(env)).toSorted(([a], [b]) => b.length - a.length);
  const covering = (folder: string): typeof rules =>
    rules.filter(([path, level]) => folderOf(folder).startsWith(folderOf(level === 'TRUST_PARENT' ? dirname(path) : path)));
  const ofCheckout = covering(checkout);
  const hasOwnRule = covering(worktree).some((rule) => !ofCheckout.includes(rule));
  return hasOwnRule || (ofCheckout[0]?.[1] ?? 'DO_NOT_TRUST') === 'DO_NOT_TRUST' ? {} : { GEMINI_CLI_TRUST_WORKSPACE: 'true' };
}

const errorSchema = fields({ type: maybeText, message: maybeText, code: amount });
const eventSchema = fields({
  type: maybeText,
  session_id: maybeText,
  role: maybeText,
  content: maybeText,
  tool_name: maybeText,
  tool_id: maybeText,
  message: maybeText,
  status: maybeText,
  error: errorSchema,
  stats: fields({ total_tokens: amount, models: models(z.object({ tokens: fields({ total: amount }) })) }),
  // With `--output-format json`, which a wrapper may choose, the only event has these two and no type.
  response: maybeText,
  warnings: maybe(z.array(z.string())),
});
type GeminiEvent = NonNullable<z.infer<typeof eventSchema>>;

/** Its exit codes for a missing sign-in, a broken sandbox, wrong settings and an untrusted folder. */
const setupCodes: ReadonlySet<number> = new Set([41, 44, 52, 55]);
/** Warnings with which it ends a run early, and exits with 0. */
const stopping = /^(Loop detected|Maximum session turns|Agent execution stopped)/;

const kindOf = kindsOf(/^(write_file|replace)$/, /^(read_|list_directory|glob|grep_|search_|update_topic|web_fetch|google_web_search)/);

/** It hides the calls that its approval mode forbids, so a model that tries one is told that there is no such call. */
const isDenial = (name: string, errorType: string | undefined): boolean =>
  errorType === 'policy_violation' || (errorType === 'tool_not_registered' && (kindOf(name) === 'edit' || name === 'run_shell_command'));

/** The code is an HTTP status or an exit code. */
function geminiTrouble({ message, code = 1 }: NonNullable<z.infer<typeof errorSchema>>): Trouble {
  const trouble = troubleOf(message, code >= 400 ? code : undefined);
  if (code === 1 || code >= 400) return trouble;
  return { ...trouble, fault: setupCodes.has(code) ? 'setup' : 'task' };
}

class GeminiReader {
  readonly #report: ToolReport;
  readonly #warnings: string[] = [];
  /** The names of its calls, by their ids. */
  readonly #calls = new Map<string | undefined, string | undefined>();
  /** The model's words since its last call. They arrive in pieces. Undefined until it has said or called something. */
  #words: string | undefined;

  constructor(report: ToolReport) {
    this.#report = report;
  }

  read(event: GeminiEvent): string | undefined {
    const { type, role, content = '', message, response, error } = event;
    this.#report.session ??= event.session_id;
    if (type === 'init') this.#report.phase = { is: 'working' };
    if (type === 'message' && role === 'assistant') this.#words = `${this.#words ?? ''}${content}`;
    if (type === 'error' && message !== undefined) this.#warnings.push(message);
    if (type === 'result' || (type === undefined && (response ?? error) !== undefined)) return this.#onResult(event);
    if (type === 'tool_result') this.#onCallEnded(event);
    if (type !== 'tool_use') return undefined;
    this.#calls.set(event.tool_id, event.tool_name);
    const said = `${this.#words ?? ''}\n> ${event.tool_name}`.trimStart();
    this.#words = '';
    return said;
  }

  #onCallEnded({ tool_id: id, error }: GeminiEvent): void {
    const name = this.#calls.get(id) ?? '';
    this.#report.calls.push({ name, kind: kindOf(name), isDenied: isDenial(name, error?.type) });
  }

  #onResult({ response = this.#words, warnings = this.#warnings, status, error, stats }: GeminiEvent): string | undefined {
    const report = this.#report;
    report.tokens = stats?.total_tokens ?? sum(Object.values(stats?.models ?? {}).map(({ tokens }) => tokens?.total));
    const hasFailed = status === 'error' || response === undefined;
    // After a hook has blocked a step, the model may still answer.
    const stop = warnings.findLast((each) => stopping.test(each) || hasFailed || response === '');
    for (const each of warnings) if (each !== stop) report.notes.add(each);
    if (error !== undefined) report.phase = { is: 'failed', trouble: geminiTrouble(error) };
    else if (stop === undefined && !hasFailed) report.phase = { is: 'answered' };
    else report.phase = { is: 'failed', trouble: { message: stop ?? 'it ended before its answer', fault: 'task' } };
    return (report.answer = response);
  }
}

const maxProjectsBytes = 8 * 2 ** 20;
const projectsSchema = z.object({ projects: z.record(z.string(), z.string()) });
const recordSchema = z.object({ id: z.string(), timestamp: timeMs, tokens: z.object({ total: z.number().min(0) }) });

const sessionFormat: SessionFormat = {
  homeOf: geminiHome,
  pathOf(session, home, folder) {
    const project = projectsSchema.parse(JSON.parse(readUntrusted(home, 'projects.json', maxProjectsBytes).toString())).projects[
      realpathSync(folder)
    ];
    return project && fileEndingIn(`-${session.slice(0, 8)}.jsonl`, home, join('tmp', project, 'chats'));
  },
  recordIn(line) {
    const { data } = recordSchema.safeParse(line);
    return data && { id: data.id, atMs: data.timestamp, tokens: data.tokens.total };
  },
};

export const gemini: Preset = {
  args: ({ own, session }) => ['--output-format', 'stream-json', ...(session === undefined ? [] : [`--resume=${session}`]), ...own],
  variables: inheritedTrust,
  reportsUsage: 'at-end',
  resuming: /^(-r|--resume)(=|$)/,
  refusal:
    /^Usage: gemini|^Gemini CLI is not running in a trusted|^Error (in \S.*settings\.json|resuming session|authenticating)|^Please set an Auth/m,
  toPermit: {
    edit: 'start the worker with `-- --approval-mode auto_edit`',
    other: 'permit the call in its policies, and edits with `-- --approval-mode auto_edit`',
  },
  sessionFormat,
  needs: {
    folders: [
      {
        name: '.gemini',
        pathOf: geminiHome,
        signIn: /^(oauth_creds|mcp-oauth-tokens)\.json$/,
        settings:
          /\.(md|sh|py|js)$|^(\.env|(settings|trustedFolders|google_accounts|gemini-credentials)\.json|agents|commands|extensions|hooks|policies|skills)$/,
      },
      commonSkills,
    ],
    variables: /^(GEMINI_(?!CLI_HOME$)|GOOGLE_(API_KEY|CLOUD_|GENAI_|GEMINI_|VERTEX_))/,
  },
  reader(report) {
    const reader = new GeminiReader(report);
    return (value) => reader.read(eventSchema.parse(value) ?? {});
  },
  troubleIn(stderr, exit, printed) {
    const { error } = eventSchema.parse(new JsonValues().take(`${stderr}\n`).at(-1)) ?? {};
    if (error !== undefined && printed === undefined) return geminiTrouble(error);
    if (typeof exit !== 'number') return undefined;
    if (setupCodes.has(exit)) return { message: printed?.message ?? stderr, fault: 'setup' };
    // It exits with the HTTP status, of which the system keeps the lowest byte.
    return printed !== undefined && exit + 256 >= 400 ? troubleOf(printed.message, exit + 256) : undefined;
  },
};
