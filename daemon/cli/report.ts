import { type Command, CommanderError } from 'commander';
import * as z from 'zod';
import { messageOf } from '../../src/core/errors.ts';
import type { Context } from './context.ts';
import { CliError, CommandExit, type ExitCode, exitCodes } from './errors.ts';
import { visible } from './output.ts';

/** Prints a failure as one line, `quorate: <command>: <reason> — <next step>`, and returns its exit code. */
export function reportFailure(error: unknown, program: Command, args: readonly string[], context: Pick<Context, 'err'>): number {
  if (error instanceof CommandExit) return error.exitCode;
  const what = commandPath(program, args);
  const tell = (why: string, next: string | undefined): void => {
    const line = [`quorate: ${what === '' ? '' : `${what}: `}${why}`, ...(next === undefined ? [] : [next])].join(' — ');
    context.err(`${visible(line.replaceAll(/\s*\n\s*/g, ' '))}\n`);
  };
  if (error instanceof CommanderError) return reportUsage(error, program, what, tell);
  if (error instanceof CliError) {
    tell(error.message, error.next);
    return error.exitCode;
  }
  if (error instanceof z.ZodError) {
    tell(
      `the answer of the node has an unknown format (${error.issues[0]?.path.join('.') ?? ''})`,
      'use a client of the same version as the nodes',
    );
    return exitCodes.error;
  }
  tell(messageOf(error), undefined);
  return exitCodes.error;
}

/** Errors that a text with a leading dash causes. */
const dashAdvice = [
  [/^unknown option '(?!--\w)/, 'an argument that begins with - goes after --'],
  [/argument missing$/, 'a value that begins with - is joined to its flag by ='],
] as const;

/** For `help WORD` without such a command, commander prints the general help and no reason. */
function unknownTopic({ args }: Command): string | undefined {
  const topic = args.find((_arg, at) => args[at - 1] === 'help');
  return topic === undefined ? undefined : `unknown command '${topic}'`;
}

function reportUsage(
  error: CommanderError,
  program: Command,
  what: string,
  tell: (why: string, next: string | undefined) => void,
): ExitCode {
  // The user asked for help or the version.
  if (error.exitCode === 0) return exitCodes.ok;
  const message = error.code === 'commander.help' ? unknownTopic(program) : error.message;
  // A group without a command, such as `quorate kv`, only prints its help.
  if (message === undefined) return exitCodes.usage;
  const [why = '', suggestion] = message.replace(/^error: /, '').split('\n');
  const unknown = what === '' ? /^unknown command '(.*)'$/.exec(why)?.[1] : undefined;
  const alike = suggestion?.replace(/^\((.*)\)$/, '$1').replace(/^Did/, 'did');
  const next =
    (unknown === undefined ? undefined : meantBy(unknown, program)) ?? alike ?? `see \`quorate ${what === '' ? '' : `${what} `}--help\``;
  const dash = dashAdvice.find(([pattern]) => pattern.test(why))?.[1];
  tell(why.replace(/\.$/, ''), dash === undefined ? next : `${next}; ${dash}`);
  // At the code of a usage error, this hook would wake its session after every turn.
  return what === 'mcp wake' ? exitCodes.error : exitCodes.usage;
}

/** Returns the command that the arguments name, for example `kv get`. */
function commandPath(program: Command, args: readonly string[]): string {
  const path: string[] = [];
  let at = program;
  for (const arg of args) {
    const next = at.commands.find((command) => command.name() === arg);
    if (next === undefined) continue;
    path.push(next.name());
    at = next;
  }
  return path.join(' ');
}

/** Words that people take for commands, and the commands that do what they want. */
const commandsFor: ReadonlyMap<string, readonly string[]> = new Map([
  ['leader', ['status', 'explain leader']],
  ['nodes', ['status', 'member list']],
  ['health', ['status', 'doctor']],
  ['registry', ['agent query', 'agent list']],
  ['simulate', ['sim run']],
  ['simulator', ['sim run']],
  ['split', ['dev partition', 'partition status']],
  ['stop', ['down', 'dev down']],
  ['get', ['kv get', 'task get']],
]);

const maxSuggestedCommands = 4;

/**
 * Names the commands that an unknown first word stands for: by its meaning, or because it is a verb of other commands.
 * Undefined if there are none. The command with the most similar letters may do something else entirely.
 */
function meantBy(word: string, program: Command): string | undefined {
  const withVerb = program.commands.filter((noun) => noun.commands.some((verb) => verb.name() === word));
  const meant = (commandsFor.get(word) ?? withVerb.map((noun) => `${noun.name()} ${word}`)).slice(0, maxSuggestedCommands);
  return meant.length === 0 ? undefined : `did you mean ${meant.map((command) => `\`quorate ${command}\``).join(' or ')}?`;
}
