import type { Command } from 'commander';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { openSession } from '../../cli/session.ts';
import { addBatchVerbs } from '../batch/batch.ts';
import { cancelMany, type Selection, withNarrowing } from './change-many.ts';
import { showResults, type SubmitFlags, withResultFlags } from './lists.ts';
import { retryTasks, submitTasks, withRetryFlags, withSubmitFlags } from './task.ts';

export function addBatchCommands(program: Command, context: Context): void {
  const batch = program.command('batch').description('submit a list of tasks, follow it and collect its results');
  addTaskVerbs(batch, context);
  addBatchVerbs(batch, context);
}

/** `batch submit`, `results`, `retry` and `cancel`: the verbs of `task`, with the file or the batch as an argument. */
function addTaskVerbs(batch: Command, context: Context): void {
  withSubmitFlags(batch.command('submit').description('submit a task for each row of a file, like `task submit --from`'))
    .argument('[type]', 'the type of the tasks')
    .argument('[file]', 'the rows; the same as --from')
    .addHelpText('after', example('quorate batch submit translate texts.csv --id spring'))
    .action((type: string | undefined, file: string | undefined, flags: SubmitFlags, command: Command) => {
      const [from, second] = [file, flags.from].filter((each) => each !== undefined);
      if (from === undefined || second !== undefined) throw usageError('name one file', 'write `quorate batch submit TYPE FILE`');
      return submitTasks(type, { ...flags, from }, openSession(command, context));
    });
  const add = (
    verb: string,
    description: string,
    action: (flags: { readonly batch: string }, command: Command) => Promise<void>,
  ): Command =>
    batch
      .command(verb)
      .description(`${description}, like \`task ${verb} --batch\``)
      .argument('<id>', 'the id of the batch')
      .addHelpText('after', example(`quorate batch ${verb} spring`))
      .action((id: string, flags: Selection, command: Command) => action({ ...flags, batch: id }, command));
  withResultFlags(add('results', 'print the rows with their outcomes', (flags, command) => showResults(flags, command, context)));
  withRetryFlags(
    withNarrowing(add('retry', 'requeue the failed rows', (flags, command) => retryTasks(undefined, flags, command, context))),
  );
  withNarrowing(add('cancel', 'cancel the unfinished rows', (flags, command) => cancelMany(flags, openSession(command, context))));
}
