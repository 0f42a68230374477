import { setMaxListeners } from 'node:events';
import { Argument, type Command } from 'commander';
import { ClusterHttp } from '../../../src/client/link/http.ts';
import { secureFetch } from '../../../src/client/link/secure-fetch.ts';
import type { VoterDirectory } from '../../../src/client/link/voter-directory.ts';
import { anySignal } from '../../../src/core/abort-signals.ts';
import type { Environment } from '../../../src/core/environment.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { isName, namePattern } from '../../../src/core/ids.ts';
import { systemTimers } from '../../../src/core/system-time.ts';
import type { McpCluster } from '../../../src/mcp/cluster.ts';
import { factsOf } from '../../../src/process/process-list.ts';
import type { Context } from '../../cli/context.ts';
import { adviceOf, CliError, exitCodeOf, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { openSession } from '../../cli/session.ts';
import { type ClientSettings, usualTimeoutMs } from '../../cli/settings.ts';

interface McpFlags {
  readonly name?: string;
  readonly tools?: string;
}

/** Time for the requests that are open when stdin ends, as after `echo REQUEST | quorate mcp`. */
const graceMs = 1500;
/** A hook ends after a day, if nothing else is said. */
const wakeMs = 24 * 3_600_000;

/** `mcp`, `mcp install` and `mcp wake`. Their code is loaded on use, because `quorate --help` needs none of it. */
export function addMcpCommands(program: Command, context: Context): void {
  const mcp = program
    .command('mcp')
    .description('let an AI agent share work: serve the Model Context Protocol on stdin and stdout')
    .option('--name <name>', 'name of the agent (env QUORATE_AGENT; default: client and folder, kept in .quorate/agent)')
    .option('--tools <list>', 'comma-separated: all, core, or names of tools (env QUORATE_MCP_TOOLS, default all)')
    .action((_flags: unknown, command: Command) => serve(command, context).catch(forPeople));
  mcp
    .command('install')
    .description("add Quorate to a client's MCP servers: print the entry, and write it; --name, --tools and --endpoints go into it")
    .addArgument(new Argument('<client>').choices(['claude', 'codex', 'cursor', 'vscode']))
    .option('--project', 'for this folder only (default: for this user)')
    .option('--http', "use a node's /mcp instead of the bridge")
    .addHelpText('after', example('quorate mcp install claude --project'))
    .action(async (client: 'claude' | 'codex' | 'cursor' | 'vscode', _flags: unknown, command: Command) =>
      (await import('./install.ts')).install(client, command.optsWithGlobals(), openSession(command, context)).catch(forPeople),
    );
  mcp
    .command('wake')
    .description('for a Stop hook of Claude Code: wait for a message or work for its agent, tell it on stderr and exit with 2')
    .addHelpText('after', example('quorate mcp wake --timeout 1h'))
    .action((_flags: unknown, command: Command) => wake(command, context));
}

function forPeople(error: unknown): never {
  if (!(error instanceof QuorateError)) throw error;
  throw new CliError(exitCodeOf(error.code), error.failure.detail, adviceOf(error.code), { cause: error });
}

export function clusterOf(
  { endpoints, token, tls, timeoutMs }: Pick<ClientSettings, 'endpoints' | 'token' | 'tls' | 'timeoutMs'>,
  voters?: VoterDirectory,
): McpCluster {
  const surroundings = { ...systemTimers, fetch: secureFetch(tls), now: () => performance.now() };
  const options = { endpoints, token, timeoutMs, surroundings, voters };
  const http = new ClusterHttp(options);
  return {
    request: (method, path, request) => http.request(method, path, request),
    async follow(from, kinds, signal, tell) {
      setMaxListeners(0, signal);
      try {
        for await (const { data } of new ClusterHttp({ ...options, signal }).events('/v1/events', { from, kinds: kinds.join() }))
          tell(data);
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    },
  };
}

function givenName(command: Command, { env }: Context): string | undefined {
  const name = command.optsWithGlobals<McpFlags>().name ?? (env['QUORATE_AGENT'] || undefined);
  if (name !== undefined && !isName(name))
    throw usageError(`${name} is no name for an agent`, `choose one that matches ${namePattern.source}`);
  return name;
}

async function serve(command: Command, context: Context): Promise<void> {
  const [{ Bridge }, { toolsNamed }, { namesOf, releaseNames, rememberJoined }] = await Promise.all([
    import('../../../src/mcp/bridge.ts'),
    import('../../../src/mcp/tools.ts'),
    import('./names.ts'),
  ]);
  const name = givenName(command, context);
  const { settings, voters } = openSession(command, context);
  // An agent may make its first call hours from now.
  void voters?.start();
  const bridge = new Bridge({
    cluster: clusterOf(settings, voters),
    tools: toolsNamed(command.opts<McpFlags>().tools ?? (context.env['QUORATE_MCP_TOOLS'] || undefined)),
    version: command.parent?.version() ?? '',
    names: { nameFor: namesOf(name), onName: rememberJoined },
    write: context.out,
    warn: (text) => context.err(`quorate mcp: ${text}\n`),
  });
  if (context.stdinIsTerminal) context.err('This waits for an MCP client on stdin. Next: quorate mcp install claude|codex|cursor|vscode\n');
  context.onStdinText((text) => bridge.onText(text));
  await new Promise<void>((resolve) => {
    context.onStdinEnd(resolve);
    context.interrupt.addEventListener('abort', () => resolve());
  });
  await bridge.end(context.interrupt.aborted ? 0 : graceMs);
  releaseNames();
}

/** Claude Code wakes the session at the exit code of a usage error, and shows it stderr. So only news may have it. */
async function wake(command: Command, context: Context): Promise<void> {
  const name = await agentWithNews(command, context)
    .catch(forPeople)
    .catch((error: unknown) => {
      if (!(error instanceof CliError) || error.exitCode !== exitCodes.usage) throw error;
      throw new CliError(exitCodes.error, error.message, error.next, { cause: error });
    });
  if (name !== undefined) throw new CliError(exitCodes.usage, `there is news for ${name}`, 'act on it with the tools of quorate');
}

async function agentWithNews(command: Command, context: Context): Promise<string | undefined> {
  if (answersSinglePrompt(context.env)) return undefined;
  const [{ awaitNews }, { joinedName, keptName }] = await Promise.all([import('../../../src/mcp/wake.ts'), import('./names.ts')]);
  // Claude Code runs a hook in the folder of the session's last `cd`. The bridge stays where the session began.
  const project = context.env['CLAUDE_PROJECT_DIR'];
  if (project && joinedName('claude-code') === undefined) process.chdir(project);
  const { settings, voters } = openSession(command, context);
  const name = givenName(command, context) ?? joinedName('claude-code') ?? keptName('claude-code');
  if (name === undefined) {
    context.err('No session of Claude Code has joined from this folder, so there is nothing to wait for. --name names another agent.\n');
    return undefined;
  }
  const timer = new AbortController();
  const cancel = systemTimers.after(settings.givenTimeoutMs ?? wakeMs, () => timer.abort());
  const signal = anySignal(context.interrupt, timer.signal);
  // `--timeout` ends the wait. The nodes would share it as the timeout of a request, and fail before that.
  const cluster = clusterOf({ ...settings, timeoutMs: usualTimeoutMs }, voters);
  const hasNews = await awaitNews(cluster, name, signal, (line) => context.err(`${line}\n`)).finally(cancel);
  if (!hasNews && !signal.aborted) context.err(`Agent ${name} has no session, so there is nothing to wait for.\n`);
  return hasNews ? name : undefined;
}

/**
 * True if the Claude Code that runs this hook has one prompt to answer, as `claude -p` and a preset do. It then waits
 * for the hook before it exits. With its input as a stream the session stays open, which only its arguments tell.
 */
function answersSinglePrompt({ CLAUDE_CODE_ENTRYPOINT: entry, CLAUDE_PID: pid = '', QUORATE_TASK_ID: task }: Environment): boolean {
  if (entry !== 'sdk-cli') return false;
  return task !== undefined || !/--input-format.stream-json/.test(factsOf(Number(pid))?.commandLine ?? '');
}
