import { runProgram } from './cli/run-program.ts';
import { createProgram } from './program.ts';

void runProgram((context) => createProgram(context, process.argv.slice(2)));
