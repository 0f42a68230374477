import * as z from 'zod';
import { CliError, exitCodes, usageError, withStep } from '../../cli/errors.ts';
import { ApiError } from '../../cli/http.ts';
import { jsonOf } from '../../cli/payload.ts';
import type { Session } from '../../cli/session.ts';
import { traceHeaders } from './task-flags.ts';

/** Limits of one request. The API accepts 1 MiB. */
const maxBatch = 500;
const maxBatchBytes = 900_000;

const taskLine = z.looseObject({ id: z.string().optional(), type: z.string() });
type TaskLine = z.infer<typeof taskLine>;

const answerSchema = z.object({ items: z.array(z.looseObject({ code: z.string().optional(), detail: z.string().optional() })) });

/** The next step after a submission that failed or was cut off. */
export const againWith = (id: string): string => `run it again with --id ${id}: no task is submitted twice`;

/** The same for a file. A task that moves to another line gets another id, and would be submitted again. */
const againByLine = (id: string): string => `${againWith(id)} if each keeps its line, so empty a line rather than delete it`;

/** A task, and the number of its line in the file. */
interface Line {
  readonly at: number;
  readonly task: TaskLine;
}

/**
 * Submits one task for each line, in batches. Tasks without an id get one that is made of `id` and their line. So after
 * a failure, the same file can be submitted again with the same `id`, and no task is submitted twice.
 */
export async function submitMany(text: string, id: string, { http, printer, context }: Session): Promise<void> {
  const [lines, headers] = [parseLines(text, id), traceHeaders(context)];
  let submitted = 0;
  let firstRefusal: string | undefined;
  /** Answers are printed at the end, because a reader that goes away ends this process. */
  const answers: unknown[] = [];
  const printAnswers = (): void => {
    if (printer.format === 'ndjson') for (const item of answers) printer.line(JSON.stringify(item));
  };
  for (const batch of batchesOf(lines)) {
    const body = batch.map(({ task }) => task);
    const answer = await http.request('POST', '/v1/tasks', { body, headers, isRepeatable: true }).catch((error: unknown) => {
      if (context.stderrIsTerminal) context.err('\n');
      printAnswers();
      if (!(error instanceof CliError)) throw error;
      // The node names a field by the task's place in the batch.
      const why = error.message.replace(/^body (\d+)\.?/, (_, place) => `line ${batch[Number(place)]?.at}: `);
      const isRefused = error instanceof ApiError && error.status >= 400 && error.status < 500;
      const unsure = isRefused ? '' : `, and perhaps those of lines ${batch[0]?.at} to ${batch.at(-1)?.at}`;
      throw withStep(error, againByLine(id), `${why}; ${submitted} of ${lines.length} tasks were submitted before${unsure}`);
    });
    for (const item of answerSchema.parse(answer).items) {
      if (item.code === undefined) submitted++;
      else firstRefusal ??= `${item.code}: ${item.detail ?? ''}`;
      answers.push(item);
    }
    if (context.stderrIsTerminal) context.err(`\r${bar(submitted, lines.length)}`);
  }
  if (context.stderrIsTerminal) context.err('\n');
  printAnswers();
  const refused = lines.length - submitted;
  if (printer.format !== 'ndjson') printer.value({ submitted, refused }, () => `submitted ${submitted} tasks`);
  if (refused > 0)
    throw new CliError(
      exitCodes.error,
      `${refused} of ${lines.length} tasks were not accepted (${firstRefusal ?? ''})`,
      `-o ndjson shows every answer; ${againByLine(id)}`,
    );
}

/** @throws CliError for the first line that isn't a task. */
export function parseLines(text: string, id: string): Line[] {
  const lines: Line[] = [];
  for (const [i, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue;
    const at = i + 1;
    const parsed = taskLine.safeParse(jsonOf(line, `line ${at}`));
    if (!parsed.success)
      throw usageError(
        `line ${at} is not a task: ${parsed.error.issues[0]?.path.join('.') ?? ''} is missing or not valid`,
        'write {"type":"…","payload":…}',
      );
    lines.push({ at, task: { ...parsed.data, id: parsed.data.id ?? `${id}-${at}` } });
  }
  return lines;
}

function* batchesOf(lines: readonly Line[]): Generator<Line[]> {
  let batch: Line[] = [];
  let bytes = 0;
  for (const line of lines) {
    const size = Buffer.byteLength(JSON.stringify(line.task));
    if (batch.length === maxBatch || (batch.length > 0 && bytes + size > maxBatchBytes)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(line);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

function bar(done: number, all: number): string {
  const filled = all === 0 ? 30 : Math.floor((30 * done) / all);
  return `[${'#'.repeat(filled)}${' '.repeat(30 - filled)}] ${done}/${all}`;
}
