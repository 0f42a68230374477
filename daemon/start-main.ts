// The executable with `start` as its only command. A node keeps the text of its whole script in memory (`launch.ts`).
import { runProgram } from './cli/run-program.ts';
import { programOf } from './command-tree.ts';
import { addStartCommand } from './commands/start.ts';

const groups = { 'Run a cluster:': { start: () => Promise.resolve(addStartCommand) } };
// Not awaited, because this file becomes a script.
void runProgram((context) => programOf(groups, context, process.argv.slice(2)));
