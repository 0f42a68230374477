import type { Command } from 'commander';
import type * as z from 'zod';
import { gapsText } from '../../../src/client/calls/pages.ts';
import { outputAnswer } from '../../../src/contract/answers/task-output.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { pause } from '../../cli/http.ts';
import { visible } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { onTask } from '../../cli/short-ids.ts';

const outputSchema = pickFields(outputAnswer, 'state', 'fence', 'offset', 'end', 'text', 'earlier', 'gaps').loose();
type Output = z.infer<typeof outputSchema>;

interface OutputFlags {
  readonly follow?: boolean;
  readonly attempt?: number;
  readonly fence?: number;
}

/** Pause between two reads. */
const followMs = 500;

/** `task output`. `terminal`: the states in which a task has ended. */
export function addOutput(task: Command, context: Context, terminal: ReadonlySet<string>): void {
  task
    .command('output')
    .description('print the output of an attempt: its first 4 MiB and its last 64 KiB')
    .argument('<id>')
    .option('--attempt <n>', 'from 1 (default: the newest)', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--fence <n>', 'choose it by its fence, because waits and retries repeat numbers', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('-f, --follow', 'go on until the task has ended')
    .addHelpText('after', example('quorate task output 7f3c --follow'))
    .action(
      onTask(context, 'reads', async (id, session, { follow = false, attempt, fence: attemptFence }: OutputFlags) => {
        const { http, printer, settings } = session;
        const path = `/v1/tasks/${encodeURIComponent(id)}/output`;
        for (let last: Output | undefined; ; await pause(followMs, context.interrupt)) {
          const query = { consistency: settings.consistency, from: last?.end, fence: last?.fence, attempt, attemptFence };
          const output = outputSchema.parse(
            await (last === undefined ? http.request('GET', path, { query }) : http.awaited(path, { query })),
          );
          const isLast = !follow || terminal.has(output.state);
          // The attempt before may have written more after the last read.
          if (printer.format === 'table' && last !== undefined && last.fence !== 0 && last.fence !== output.fence)
            await http.request('GET', path, { query: { ...query, attemptFence: last.fence } }).then(
              (rest) => show(session, outputSchema.parse(rest), last),
              () => {},
            );
          if (printer.format === 'table') show(session, output, last);
          else if (!follow) printer.value(output, () => '');
          else if (isLast || output.text !== '') printer.event(output, () => '');
          if (isLast && output.end === 0 && printer.format === 'table')
            printer.note(`task ${id} is ${output.state}, and no node has output of it`);
          if (last === undefined) noteGaps(printer, output.gaps);
          if (isLast) return;
          last = output;
        }
      }),
    );
}

function show({ printer, context }: Session, output: Output, last: Output | undefined): void {
  if (last !== undefined && last.fence !== 0 && last.fence !== output.fence) printer.note('-- another attempt has begun');
  let shownEnd = last?.fence === output.fence ? last.end : 0;
  for (const { offset, end, text } of [...(output.earlier ?? []), output]) {
    if (offset > shownEnd) printer.note(`-- ${offset - shownEnd} bytes are not kept`);
    if (text !== '') context.out(context.stdoutIsTerminal ? visible(text, '\n\t') : text);
    shownEnd = end;
  }
}

export function noteGaps(printer: Session['printer'], gaps: Output['gaps'] = []): void {
  if (gaps.length > 0) printer.note(`-- ${gapsText(gaps)}`);
}
