/** The end of a verb's help. Every verb has one: a test parses its command line, and docs/cli.md shows it. */
export const example = (commandLine: string): string =>
  `\nExample:\n  ${commandLine}\n\nSee \`quorate help --all\` for the options of all commands.`;
