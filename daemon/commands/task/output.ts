import type { Command } from 'commander';
import type * as z from 'zod';
import { outputAnswer } from '../../../src/contract/answers/task-output.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { pause } from '../../cli/http.ts';
import { visible } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { onTask } from '../../cli/short-ids.ts';

const outputSchema = pickFields(outputAnswer, 'state', 'fence', 'offset', 'end', 'text').loose();
type Output = z.infer<typeof outputSchema>;

/** Pause between two reads. Workers send their output once a second. */
const followMs = 500;

/** `task output`. `terminal`: the states in which a task has ended. */
export function addOutput(task: Command, context: Context, terminal: ReadonlySet<string>): void {
  task
    .command('output')
    .description("print the last 64 KiB of the output of a task's newest attempt; it is only in the memory of one node")
    .argument('<id>')
    .option('-f, --follow', 'go on until the task has ended')
    .addHelpText('after', example('quorate task output 7f3c --follow'))
    .action(
      onTask(context, 'reads', async (id, session, { follow = false }: { readonly follow?: boolean }) => {
        const { http, printer, settings } = session;
        const path = `/v1/tasks/${encodeURIComponent(id)}/output`;
        for (let last: Output | undefined; ; await pause(followMs, context.interrupt)) {
          const query = { consistency: settings.consistency, from: last?.end, fence: last?.fence };
          const output = outputSchema.parse(
            await (last === undefined ? http.request('GET', path, { query }) : http.awaited(path, { query })),
          );
          const isLast = !follow || terminal.has(output.state);
          if (printer.format === 'table') show(session, output, last);
          else if (!follow) printer.value(output, () => '');
          else if (isLast || output.text !== '') printer.event(output, () => '');
          if (isLast && output.end === 0 && printer.format === 'table')
            printer.note(`task ${id} is ${output.state}, and no node has output of it`);
          if (isLast) return;
          last = output;
        }
      }),
    );
}

function show({ printer, context }: Session, { fence, offset, text }: Output, last: Output | undefined): void {
  if (last !== undefined && last.fence !== 0 && last.fence !== fence) printer.note('-- another attempt has begun');
  const missing = offset - (last?.fence === fence ? last.end : 0);
  if (missing > 0) printer.note(`-- ${missing} bytes are not kept`);
  if (text !== '') context.out(context.stdoutIsTerminal ? visible(text, '\n\t') : text);
}
