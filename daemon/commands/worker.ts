import type { Command } from 'commander';
import { defined } from '../../src/core/assert.ts';
import type { Context } from '../cli/context.ts';
import { example } from '../cli/example.ts';
import { addAgentCommands } from './agent/agent.ts';

/** `agent`, and `worker`, which is the word of other task queues and passes its arguments on to `agent`. */
export function addAgentAndWorkerCommands(program: Command, context: Context): void {
  addAgentCommands(program, context);
  const agent = defined(program.commands.at(-1), 'the command `agent` is added');
  program
    .command('worker', { hidden: true })
    .description('run a worker: the same as `agent run`; `worker list` and other verbs are those of `agent`')
    .argument('[args...]', 'see `quorate agent run --help`')
    .allowUnknownOption()
    .helpOption(false)
    .addHelpText('after', example(`quorate worker --id reader --types count --exec 'wc -w'`))
    .action(async ([first = '--help', ...rest]: readonly string[]) => {
      const verb = first.startsWith('-') ? ['run', first] : [first === 'start' ? 'run' : first];
      await agent.parseAsync([...verb, ...rest], { from: 'user' });
    });
}
