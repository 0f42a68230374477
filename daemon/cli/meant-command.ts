import type { Command } from 'commander';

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

const maxNamed = 4;

/**
 * Names the commands that an unknown first word stands for: by its meaning, or because it is a verb of other commands.
 * Undefined if there are none. The command with the most similar letters may do something else entirely.
 */
export function meantBy(word: string, program: Command): string | undefined {
  const withVerb = program.commands.filter((noun) => noun.commands.some((verb) => verb.name() === word));
  const meant = (commandsFor.get(word) ?? withVerb.map((noun) => `${noun.name()} ${word}`)).slice(0, maxNamed);
  return meant.length === 0 ? undefined : `did you mean ${meant.map((command) => `\`quorate ${command}\``).join(' or ')}?`;
}
