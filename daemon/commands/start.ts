import type { Command } from 'commander';
import { duration } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { readToken } from '../cli/operator-token.ts';
import { tlsIn } from '../cli/session.ts';
import type { GlobalFlags } from '../cli/settings.ts';
import { keyTexts } from '../node/keys.ts';

interface StartFlags extends Readonly<Record<string, unknown>> {
  readonly dataDir?: string;
  readonly stopOnStdinEnd?: boolean;
  readonly devFaults?: boolean;
  readonly devRtt?: number;
  readonly join?: string;
  readonly spare?: boolean;
}

/** `start`: runs a node. Its settings come from node.toml, the environment and these flags. */
export function addStartCommand(program: Command, context: Context): void {
  const start = program
    .command('start')
    .description('run a node in the foreground')
    .addHelpText('after', example('quorate start --data-dir cluster/node-1'))
    .optionsGroup('The node:')
    .option('--data-dir <dir>', "the node's data directory (env QUORATE_DATA_DIR)")
    .optionsGroup('Joining a cluster:')
    .option(
      '--join <url>',
      'URL of a member of the cluster to join; needs a --token of `quorate member token` (env QUORATE_JOIN, QUORATE_JOIN_TOKEN)',
    );
  start.addOption(start.createOption('--spare', 'with --join: join as a spare, like --role spare').conflicts('role'));
  for (const { key, argument, help, value } of keyTexts({}))
    start
      .optionsGroup(headingOf(key))
      .option(`--${key} <${argument}>`, value === undefined || value === '""' ? help : `${help} (default ${value.replaceAll('"', '')})`);
  start.addOption(start.createOption('--stop-on-stdin-end', 'stop when stdin ends').hideHelp());
  start.addOption(start.createOption('--dev-faults', 'impair links as faults.json says').hideHelp());
  start.addOption(start.createOption('--dev-rtt <duration>', 'pretend this round trip to other regions').argParser(duration).hideHelp());
  start.action(async (flags: StartFlags, command: Command) => {
    const { env } = context;
    const dataDir = flags.dataDir ?? env['QUORATE_DATA_DIR'];
    if (dataDir === undefined || dataDir === '') throw usageError('no data directory is given', 'set --data-dir or QUORATE_DATA_DIR');
    const url = flags.join ?? env['QUORATE_JOIN'];
    if (url !== undefined && !(/^https?:\/\//i.test(url) && URL.canParse(url)))
      throw usageError(`--join: ${url} is not a URL`, 'write it like http://127.0.0.1:7401');
    if (flags.spare === true && url === undefined)
      throw usageError('--spare is for a node that joins', 'add --join URL --token TOKEN, or leave it out');
    // Ignores QUORATE_TOKEN, which may be set for client commands in the same shell.
    const globals = command.optsWithGlobals<GlobalFlags>();
    const token = globals.token ?? env['QUORATE_JOIN_TOKEN'] ?? tokenInFile(env['QUORATE_JOIN_TOKEN_FILE']);
    const { startDaemon } = await import('../node/start-daemon.ts');
    await startDaemon(
      {
        dataDir,
        flags: settingFlags(start, flags),
        stopOnStdinEnd: flags.stopOnStdinEnd === true,
        devFaults: flags.devFaults === true,
        rttMs: flags.devRtt,
        join: url === undefined ? undefined : { url, token, tls: tlsIn(globals, env) },
      },
      context,
    );
  });
}

const tokenInFile = (path = ''): string | undefined => (path === '' ? undefined : readToken(path, 'check QUORATE_JOIN_TOKEN_FILE'));

const notSettings: ReadonlySet<string> = new Set(['data-dir', 'join']);

/** Returns the flags that are settings, by their names in node.toml. */
function settingFlags(command: Command, flags: StartFlags): Record<string, string> {
  const given: Record<string, string> = flags.spare === true ? { role: 'spare' } : {};
  for (const option of command.options) {
    const value = flags[option.attributeName()];
    if (typeof value === 'string' && !notSettings.has(option.name())) given[option.name()] = value;
  }
  return given;
}

/** Headings of the help. A key of node.toml belongs to the first heading whose pattern it matches. */
const headings = [
  ['Joining a cluster:', /^role$/],
  ['Security:', /^http-(tls|allowed)-|-open$|^(auth|operator-admin|ui|votes-auto-approve)$/],
  ['Development and drills:', /^(allow-chaos|toy)$/],
  ['Addresses:', /^(http|peer|advertise)-/],
  ['Elections and requests:', /-timeout$|^(lead|heartbeat|read-mode)$/],
  ['Storage:', /^(history|snapshot|store)-/],
  ['Gossip:', /^gossip-/],
  ['Logs, traces and notifications:', /^(log|trace|notify)-/],
] as const;

const headingOf = (key: string): string => headings.find(([, pattern]) => pattern.test(key))?.[0] ?? 'The node:';
