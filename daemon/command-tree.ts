import { readFileSync } from 'node:fs';
import { Command, Help, Option } from 'commander';
import { encodingNamed, wholeNumber } from './cli/arguments.ts';
import { readAsTyped } from './cli/flag-reading.ts';
import { failIfMissing } from './cli/missing-cells.ts';
import type { Context } from './cli/context.ts';
import { noteTo } from './cli/output.ts';
import { shortHelp } from './short-help.ts';

type Add = (program: Command, context: Context) => void;

/** Commands by their heading in `quorate help --all`, and by their names. */
export type Groups = Readonly<Record<string, Readonly<Record<string, () => Promise<Add>>>>>;

/**
 * Builds the tree of commands: only the branch that the arguments need, or without arguments all of it. Parsing runs
 * the chosen command. Errors are thrown, never printed here.
 */
export async function programOf(groups: Groups, given: Context, args: readonly string[] | undefined): Promise<Command> {
  const context: Context = { ...given, encoding: () => program.opts<{ readonly encoding?: string }>().encoding };
  const program: Command = new Command('quorate')
    .description('Distributed consensus for swarms of agents: daemon and client in one executable.')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => context.out(text),
      // `main.ts` reports usage errors. Help that commander prints after one goes to stderr.
      writeErr: (text) => context.err(text),
      outputError: () => {},
    })
    .addHelpCommand(
      new Command('help')
        .argument('[command]')
        .description('display help for a command; with --all, this list')
        .helpOption(false)
        .helpGroup('Other:'),
    )
    .version(ownVersion(), '--version', 'print the version')
    .addOption(new Option('-o, --output <format>', 'table, json or ndjson; csv or xlsx for `task results` (env QUORATE_OUTPUT)'))
    .option(
      '--endpoints <urls>',
      'comma-separated node URLs (env QUORATE_ENDPOINTS; default: the current context, which `up` and `join` set; else the cluster of `dev up` in this directory; else http://127.0.0.1:7401)',
    )
    .option('--context <name>', 'named cluster to ask, see `quorate context list` (env QUORATE_CONTEXT)')
    .option(
      '--token <token>',
      "token of `quorate token create`, or of a node's operator to act for it (env QUORATE_TOKEN, or its file in QUORATE_TOKEN_FILE)",
    )
    .option('--ca <file>', 'certificates (PEM) to trust for https endpoints (env QUORATE_CA; default: those of Node.js)')
    .option('--no-learn-voters', 'never ask other voters when all endpoints fail (env QUORATE_LEARN_VOTERS=false)')
    .option('--timeout <duration>', 'time limit of a request (env QUORATE_TIMEOUT, default 10s)')
    .option('--consistency <level>', 'consistency of reads: linearizable, leader or local (env QUORATE_CONSISTENCY, default linearizable)')
    .option('--max-age <duration>', "read the node's own state if it is at most this old, otherwise linearizably")
    .option('--cell <n>', 'in a cluster with cells: ask this one alone, for example for its status or members', wholeNumber(0, 1023))
    .option('--encoding <label>', 'encoding of input files without a byte-order mark, such as windows-1252 (default UTF-8)', encodingNamed)
    .hook('postAction', () => failIfMissing(context))
    .hook('preAction', (_program, command) => {
      const { consistency, maxAge } = program.opts();
      if ((consistency ?? maxAge) !== undefined && !reads.test(pathOf(command)))
        context.err(`${maxAge === undefined ? '--consistency' : '--max-age'} has no effect on \`quorate ${pathOf(command)}\`\n`);
    });
  const parts = Object.entries(groups).flatMap(([heading, group]) =>
    Object.entries(group).map(([names, load]) => ({ heading, names: names.split(' '), load })),
  );
  const needed = args && commandIn(args, program.options);
  const named = parts.filter(({ names }) => needed !== undefined && names.includes(needed));
  for (const { heading, load } of named.length === 0 ? parts : named) {
    program.commandsGroup(heading);
    (await load())(program, context);
  }
  // Commands inherit the settings that their parent has when they are added, so this comes after them.
  program.configureHelp({ formatHelp: args?.includes('--all') === true ? withOptionsLast : () => shortHelp(program.description()) });
  readAsTyped(program, (text) => noteTo(context, text));
  return program;
}

/** The one command that the arguments need. Undefined for `completion` and `--all`, which need all commands. */
function commandIn(args: readonly string[], options: readonly Option[]): string | undefined {
  const takesValue = (arg = ''): boolean => options.some(({ required, short, long }) => required && (arg === short || arg === long));
  const [first, second] = args.filter((arg, at) => !arg.startsWith('-') && !takesValue(args[at - 1]));
  const name = first === 'help' ? second : first;
  // The short help needs no command, but commander prints it only for a program that has one.
  if (name === undefined) return args.includes('--all') ? undefined : 'version';
  return name === 'completion' ? undefined : name;
}

/** The usual help, but with the commands on the first screen. */
function withOptionsLast(command: Command, help: Help): string {
  const sections = new Help().formatHelp(command, help).trimEnd().split('\n\n');
  const rank = (section: string): number => Number(section.startsWith('Options:'));
  return `${sections.toSorted((a, b) => rank(a) - rank(b)).join('\n\n')}\n`;
}

const ownVersion = (): string => {
  const { version }: { readonly version: string } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
  return version;
};

/** Commands that read the replicated state and take --consistency. */
const reads =
  /^(agent (get|list|query|messages)|(token|reservation|machine) list|swarm (list|members)|task (get|list|wait|submit|results|tree|output)|batch (submit|results)|queue stats|history (list|get|stats|export)|(batch|dlq|queue|group|schedule) (get|list)|route (list|test)|layout show|waiting|lock|(kv|session) (get|list|watch)|explain (agent|task|lock)|vote (decisions|epoch))$/;

/** Returns for example `kv get`. */
function pathOf(command: Command): string {
  const { parent } = command;
  return parent === null || parent.parent === null ? command.name() : `${pathOf(parent)} ${command.name()}`;
}
