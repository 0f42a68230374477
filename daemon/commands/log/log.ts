import type { Command } from 'commander';
import { wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { openSession } from '../../cli/session.ts';
import { compareLogs } from './compare.ts';
import { followLog } from './follow.ts';
import { commandLines, isCommittedText, outlineText, readLog } from './log-entries.ts';

interface LogFlags {
  readonly lines: number;
  readonly follow?: boolean;
  readonly compare?: boolean;
}

/** `log`: the Raft log as a node has it. */
export function addLogCommand(program: Command, context: Context): void {
  program
    .command('log')
    .description("print the end of a node's Raft log, also entries that are not committed; needs no leader")
    .option('--lines <n>', 'number of entries', wholeNumber(1, 1000), 20)
    .option('-f, --follow', 'go on until Ctrl-C, and say when an entry is committed or replaced')
    .option('--compare', 'put the logs of all nodes side by side, and mark where they differ')
    .addHelpText('after', example('quorate log --compare'))
    .action(async ({ lines, follow = false, compare = false }: LogFlags, command: Command) => {
      const session = openSession(command, context);
      if (compare) return await compareLogs(session, lines, follow);
      if (follow) return await followLog(session, lines);
      const { http, printer } = session;
      const log = await readLog(http, { limit: lines });
      if (printer.format === 'table') printer.line(outlineText(log));
      return printer.rows(
        log,
        log.entries,
        ['INDEX', 'TERM', 'STATE', 'COMMAND'],
        (entry) => [String(entry.index), String(entry.term), isCommittedText(entry), commandLines(entry).join('\n')],
        '\n',
      );
    });
}
