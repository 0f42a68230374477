import { runProgram } from './cli/run-program.ts';
import { inSources } from './cli/stack-traces.ts';
import { createProgram } from './program.ts';

process.on('uncaughtExceptionMonitor', (error: unknown) => {
  if (error instanceof Error) error.stack = inSources(error.stack ?? '');
});
// Not awaited, because this file also becomes a script (`launch.ts`).
void runProgram((context) => createProgram(context, process.argv.slice(2)));
