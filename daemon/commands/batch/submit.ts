import { feedRows, type ListPart, type PayloadList, roomWaitMs } from '../../../src/client/calls/row-feed.ts';
import { submittedRowsAnswer } from '../../../src/contract/answers/batches.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { renderTemplate } from '../../../src/contract/template.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { counted } from '../../../src/core/text.ts';
import type { Remark } from '../../../src/table/list-error.ts';
import { batchPath, readBatch } from '../../cli/answers/batches.ts';
import { CliError, exitCodes, withStep } from '../../cli/errors.ts';
import { pairsText } from '../../cli/facts.ts';
import { ApiError, pause } from '../../cli/http.ts';
import type { Session } from '../../cli/session.ts';
import { noteSource, sourceHeaders, sourceOfCommand } from '../../cli/source.ts';
import { withListFile } from './input/list-file.ts';
import { type InputFlags, payloadsIn } from './input/payloads.ts';
import { awaitBatch, bar, endOfWait, ProgressLine, submittedText } from './progress.ts';
import { type EqualRows, equalRows } from './reuse.ts';
import { firstRows, reportTrial } from './trial.ts';

const answerSchema = lenient(submittedRowsAnswer);
/** The pause before rows are offered again to a cluster without room. */
const fullMs = 200;

export type Limits = Readonly<Record<string, number>>;

export interface BatchOrder extends InputFlags {
  readonly from: string;
  readonly id: string;
  /** The fields of all rows. */
  readonly task: { readonly type: string; readonly prompt?: string | undefined; readonly after?: readonly string[] };
  /** The limits for each row, and for all rows together. */
  readonly rowBudget: Limits | undefined;
  readonly batchBudget: Limits | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly wait: boolean;
  /** The number of rows to try. */
  readonly limit: number | undefined;
  /** The batch whose answers equal rows take. */
  readonly reuse: string | undefined;
  /** How long the queue may stay full. */
  readonly roomMs: number;
}

/** Submits a task for each row of a file that the batch doesn't have yet. */
export async function submitBatch(order: BatchOrder, session: Session): Promise<void> {
  const { context, printer } = session;
  const { id, wait, limit, reuse } = order;
  const line = new ProgressLine(context);
  const endMs = endOfWait(session);
  // A task with fields is never a change.
  const source = 'answerSchema' in order.task ? undefined : await sourceOfCommand(context);
  const headers = { ...order.headers, ...sourceHeaders(source) };
  try {
    const { total, existed, reused, trial } = await withListFile(order.from, context, async (file) => {
      const list = await payloadsIn(file, order, (text) => printer.note(text));
      if (order.rowBudget !== undefined && order.batchBudget === undefined) printer.note(rowBudgetText(order.rowBudget, list.total));
      const equal = reuse === undefined ? undefined : await equalRows(list, reuse, session);
      const chosen = limit === undefined ? list : await firstRows(list, limit, id, session);
      const { prompt } = order.task;
      const sent = prompt === undefined ? chosen : notingEmptyPrompts(chosen, prompt, (text) => line.tellOnce('empty', text));
      const fed = await new Feeder({ ...order, headers }, session, line, endMs).feed(sent, equal).finally(() => line.end());
      const unpaid = equal?.rows.slice(sent.total).filter((row) => row === 0).length ?? list.total - sent.total;
      return { ...fed, total: sent.total, trial: limit === undefined ? undefined : { limit, total: list.total, unpaid } };
    });
    await noteSource({ source, type: order.task.type, after: order.task.after, batch: id }, session);
    const text = `batch ${id}: ${submittedText(total - existed, existed)}${reuse === undefined ? '' : `; ${counted(reused ?? 0, 'answer')} reused from batch ${reuse}`}`;
    if (wait) {
      printer.note(text);
      await awaitBatch(id, session, line, endMs, trial && ((batch) => reportTrial(batch, trial, session)));
    } else printer.value({ id, submitted: total, refused: 0, existed, reused }, () => text);
  } catch (error) {
    throw error instanceof CliError ? withAdvice(error, id) : error;
  }
}

function rowBudgetText(budget: Limits, rows: number): string {
  const total = Object.fromEntries(Object.entries(budget).map(([unit, limit]) => [unit, Number((limit * rows).toFixed(6))]));
  return `--budget ${pairsText(budget)} is for each row, so ${counted(rows, 'row')} may spend ${pairsText(total)} in total. --batch-budget limits the whole batch`;
}

function withAdvice(error: CliError, id: string): CliError {
  const { exitCode, message } = error;
  if (error instanceof ApiError && error.code === 'id_conflict')
    return new CliError(
      exitCode,
      message,
      `choose another --id; with the same one, rows can only be added at the end, and \`quorate batch budget\` changes the budget. If only rows have changed, --reuse ${taskArgument(id)} keeps the answers of unchanged rows`,
    );
  if (exitCode !== exitCodes.interrupted && exitCode !== exitCodes.timeout && exitCode !== exitCodes.unavailable) return error;
  return withStep(error, `submitted rows go on; run the same command with --id ${taskArgument(id)} to continue`);
}

/** Sends the rows as fast as their queue takes them. */
class Feeder {
  readonly #order: BatchOrder;
  readonly #session: Session;
  readonly #line: ProgressLine;
  readonly #endMs: number;
  readonly #noted = new Set<string>();

  constructor(order: BatchOrder, session: Session, line: ProgressLine, endMs: number) {
    this.#order = order;
    this.#session = session;
    this.#line = line;
    this.#endMs = endMs;
  }

  /** Returns how many rows the batch had before, and how many of all its rows are reused. */
  async feed(list: PayloadList, equal: EqualRows | undefined) {
    let sent = 0;
    let existed = 0;
    let reused: number | undefined;
    const send = (part: ListPart) =>
      this.#send({ ...part, reuse: equal && { ...equal, rows: equal.rows.slice(sent, sent + part.payloads.length) } });
    for await (const { batch, ...taken } of feedRows(list, send)) {
      sent += taken.created + taken.existed;
      existed += taken.existed;
      reused = batch.reused;
      if (batch.startAt !== undefined) this.#noteOnce(`It starts at ${batch.startAt}`);
      if (sent === list.total) break;
      if (this.#order.wait && performance.now() >= this.#endMs)
        throw new CliError(exitCodes.timeout, `batch ${batch.id} is still submitting`);
      if (this.#order.wait) this.#line.show(batch);
      else this.#line.write(`${bar(sent, list.total)} submitted`);
    }
    return { existed, reused };
  }

  async #send(part: object) {
    const { id, task, batchBudget: budget, headers, roomMs } = this.#order;
    const { http, context } = this.#session;
    const request = { body: { ...part, task, budget }, headers, waitMs: Math.min(roomWaitMs, roomMs) };
    for (const endMs = Math.min(this.#endMs, performance.now() + roomMs); ; await pause(fullMs, context.interrupt)) {
      try {
        return answerSchema.parse(await http.persistent('POST', batchPath(id, '/rows'), request, 'outage'));
      } catch (error) {
        if (!(error instanceof ApiError) || error.code !== 'overloaded' || performance.now() >= endMs) throw error;
        this.#noteOnce('Waiting for room, so keep this command running', `: ${error.message}`);
        // A queue stays full if all rows fail. The batch may not exist yet.
        if (this.#order.wait)
          await readBatch(id, this.#session).then(
            (batch) => this.#line.show(batch),
            () => {},
          );
      }
    }
  }

  #noteOnce(text: string, detail = ''): void {
    if (this.#noted.has(text)) return;
    this.#noted.add(text);
    this.#line.end();
    this.#session.printer.note(text + detail);
  }
}

/** Passes the list on, and notes the rows that put nothing into the prompt, because a model answers them anyway. */
function notingEmptyPrompts(list: PayloadList, prompt: string, note: Remark): PayloadList {
  const wordsOf = (payload: unknown): string => renderTemplate(prompt, payload).replaceAll(/\s/g, '');
  const bare = wordsOf(undefined);
  const outcome = bare === '' ? 'Such rows have nothing to ask' : 'Such rows are asked too, so check their answers';
  async function* payloads(): AsyncGenerator {
    let row = 0;
    let empty = 0;
    let first = 0;
    for await (const payload of list.payloads) {
      row++;
      if (wordsOf(payload) === bare && empty++ === 0) first = row;
      if (row === list.total && empty > 0)
        note(`The prompt's cells are empty in ${counted(empty, 'row')}, first in row ${first}. ${outcome}`);
      yield payload;
    }
  }
  return { ...list, payloads: { [Symbol.asyncIterator]: payloads } };
}
