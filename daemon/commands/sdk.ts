import { Argument, type Command } from 'commander';
import { pythonSdk } from '../../src/api/sdk.ts';
import type { Context } from '../cli/context.ts';
import { example } from '../cli/example.ts';

/** `sdk`. */
export function addSdkCommand(program: Command, context: Context): void {
  program
    .command('sdk')
    .description('print a client and a worker for another language, as one file without dependencies')
    .addArgument(new Argument('<language>').choices(['python']))
    .addHelpText('after', example('quorate sdk python'))
    .action(() => context.out(pythonSdk()));
}
