import type { Command } from 'commander';
import type * as z from 'zod';
import { gapsText } from '../../../src/client/calls/pages.ts';
import { outputAnswer } from '../../../src/contract/answers/task-output.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { taskPath, taskSchema } from '../../cli/answers/tasks.ts';
import { wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { pause } from '../../cli/http.ts';
import { visible } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { onTask } from '../../cli/short-ids.ts';
import { ProgressLine, reasonMs, tellWhyItWaits } from '../batch/progress.ts';
import { followRace } from './race.ts';

const outputSchema = pickFields(outputAnswer, 'state', 'fence', 'offset', 'end', 'text', 'earlier', 'earlierRuns', 'gaps').loose();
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
    .option('--fence <n>', 'only the run with this fence; each wait or retry begins another', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('-f, --follow', 'go on until the task has ended')
    .addHelpText('after', example('quorate task output 7f3c --follow'))
    .action(
      onTask(context, async (id, session, { follow = false, attempt, fence: attemptFence }: OutputFlags) => {
        const { http, printer, settings } = session;
        const path = `/v1/tasks/${encodeURIComponent(id)}/output`;
        let isEmpty = true;
        const line = new ProgressLine(context);
        let reasonAtMs = performance.now() + reasonMs;
        for (let last: Output | undefined; ; await pause(followMs, context.interrupt)) {
          const query = { consistency: settings.consistency, from: last?.end, fence: last?.fence, attempt, attemptFence };
          const output = outputSchema.parse(
            await (last === undefined ? http.request('GET', path, { query }) : http.awaited(path, { query })),
          );
          const isLast = !follow || terminal.has(output.state);
          const readRun = async (fence: number): Promise<Output> =>
            outputSchema.parse(await http.awaited(path, { query: { ...query, attemptFence: fence } }));
          if (printer.format === 'table')
            for await (const run of runsUpTo(output, last, readRun, printer)) {
              show(session, run, last);
              isEmpty &&= run.end === 0;
            }
          else if (!follow) printer.value(output, () => '');
          else if (isLast || output.text !== '') printer.event(output, () => '');
          if (isLast && isEmpty && printer.format === 'table') printer.note(`task ${id} is ${output.state}, and no node has output of it`);
          if (last === undefined && output.fence === 0) await followRace(id, session);
          if (last === undefined) noteGaps(printer, output.gaps);
          if (isLast) return;
          if (['blocked', 'pending', 'retry_wait'].includes(output.state) && performance.now() >= reasonAtMs) {
            reasonAtMs = performance.now() + reasonMs;
            const waiting = taskSchema.safeParse(await http.request('GET', taskPath(id)).catch(() => undefined)).data;
            if (waiting !== undefined) await tellWhyItWaits(waiting, context, line);
          }
          last = output;
        }
      }),
    );
}

/** Yields what was written since the `last` read, run by run, and notes where another attempt begins. */
async function* runsUpTo(
  output: Output,
  last: Output | undefined,
  read: (fence: number) => Promise<Output>,
  printer: Session['printer'],
): AsyncGenerator<Output> {
  const { earlierRuns = [] } = output;
  const lastFence = last?.fence ?? 0;
  if (lastFence !== 0 && lastFence !== output.fence) {
    // That run may have written more after the last read.
    const rest = await read(lastFence).catch(() => undefined);
    if (rest !== undefined) yield rest;
    if (!earlierRuns.includes(lastFence)) printer.note('-- another attempt has begun');
  }
  for (const fence of earlierRuns) if (fence > lastFence) yield await read(fence);
  yield output;
}

function show({ printer, context }: Session, output: Output, last: Output | undefined): void {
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
