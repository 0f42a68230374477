import { pauseAfterLooks } from '../../../src/client/timers.ts';
import { pageWith } from '../../../src/contract/lenient.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { counted } from '../../../src/core/text.ts';
import { shareText } from '../../../src/table/trial.ts';
import { spanText } from '../../../src/tasks/gates/gate.ts';
import { type BatchAnswer, readBatch } from '../../cli/answers/batches.ts';
import { type TaskAnswer, taskPath, taskSchema } from '../../cli/answers/tasks.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { gateLines, pairsText } from '../../cli/facts.ts';
import { pause } from '../../cli/http.ts';
import { visible } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { DetachedWorker } from '../../machine/workers.ts';
import { noteUnchanged } from './changes.ts';

/** The longest time between two looks at a batch. */
const lookMs = 250;
/** The time between two lines in a log. */
const logMs = 10_000;
/** The pace is that of so many last changes. */
const maxSamples = 200;
/** If no row runs, every so many looks ask for the reason. */
const looksPerReason = 12;
/** A wait that is shorter than this needs no reason. */
export const reasonMs = looksPerReason * lookMs;
/** If all errors differ, each would be the commonest for a moment. */
const maxToldCauses = 3;

export const failedIn = ({ counts }: BatchAnswer): number => counts.dead + counts.expired;
export const endedIn = (batch: BatchAnswer): number => batch.counts.succeeded + batch.counts.cancelled + failedIn(batch);

export function bar(done: number, all: number, width = 30): string {
  const filled = Math.floor((width * done) / all);
  return `[${'#'.repeat(filled)}${' '.repeat(width - filled)}] ${done}/${all}`;
}

/** Returns for example `submitted 3 tasks, 197 existed`. */
export const submittedText = (created: number, existed: number): string =>
  `submitted ${counted(created, 'task')}${existed === 0 ? '' : `, ${existed} existed`}`;

const countsText = (counts: Readonly<Record<string, number>>): string =>
  Object.entries(counts)
    .flatMap(([name, rows]) => (rows === 0 ? [] : `${rows} ${name}`))
    .join(', ');

/** Returns for example `batch spring: 198 succeeded, 2 dead; cost usd=3.1`. */
export function summaryOf(batch: BatchAnswer): string {
  const { id, counts, total, submitted, usage, budget, paused, reused, disputed = 0 } = batch;
  const trial = batch.trialOf === undefined ? '' : `; a trial of ${shareText(batch)}`;
  const rows = { ...counts, waiting: counts.waiting - disputed, 'without agreement': disputed, 'not submitted': total - submitted };
  const cost = pairsText(usage);
  const limits = pairsText(budget);
  return `batch ${id}${paused ? ' (paused)' : ''}: ${countsText(rows)}${trial}${reused === undefined ? '' : `; ${reused} reused`}${cost && `; cost ${cost}`}${limits && `; budget ${limits}`}`;
}

/** Returns for example `5 failed attempts, most often as in spring-4: 401 invalid key`. */
export function failuresText({ failedAttempts, commonestError: example }: BatchAnswer): string | undefined {
  if (failedAttempts === undefined) return undefined;
  return counted(failedAttempts, 'failed attempt') + (example === undefined ? '' : `, most often as in ${example.task}: ${example.error}`);
}

const needsOnlyPicks = ({ disputed = 0, counts }: BatchAnswer): boolean => disputed > 0 && disputed === counts.waiting + counts.running;

function disputedText(batch: BatchAnswer): string | undefined {
  if (!needsOnlyPicks(batch)) return undefined;
  return `The agents don't agree on ${counted(batch.counts.waiting, 'row')}. The batch ends once a person has picked the answers: see \`quorate waiting\` or \`quorate ui\``;
}

/** Shows how far a batch is on stderr: as one line that changes on a terminal, and otherwise as a line now and then. */
export class ProgressLine {
  readonly #context: Pick<Context, 'err' | 'stderrIsTerminal'>;
  readonly #samples: { readonly ms: number; readonly ended: number }[] = [];
  readonly #told = new Set<string>();
  readonly #causes = new Set<string>();
  #shown: { readonly ms: number; readonly text: string } | undefined;

  constructor(context: Pick<Context, 'err' | 'stderrIsTerminal'>) {
    this.#context = context;
  }

  show(batch: BatchAnswer, nowMs = performance.now()): void {
    const { running, cancelled } = batch.counts;
    const cause = batch.commonestError?.cause;
    if (cause !== undefined && this.#causes.add(cause).size <= maxToldCauses) this.tellOnce(`cause ${cause}`, failuresText(batch));
    this.tellOnce('disputed', disputedText(batch));
    const parts = [
      bar(endedIn(batch), batch.total, 20),
      countsText({ failed: failedIn(batch), cancelled, running, 'without agreement': batch.disputed ?? 0 }),
      batch.failedAttempts === undefined ? '' : counted(batch.failedAttempts, 'failed attempt'),
      this.#outlook(batch, nowMs),
      pairsText(batch.usage),
    ];
    this.write(parts.filter((part) => part !== '').join('  '), nowMs);
  }

  write(text: string, ms = performance.now()): void {
    const { err, stderrIsTerminal } = this.#context;
    if (this.#shown !== undefined && (text === this.#shown.text || (!stderrIsTerminal && ms < this.#shown.ms + logMs))) return;
    // Wrapping is turned off meanwhile, because only the last line of a wrapped text could be overwritten.
    err(stderrIsTerminal ? `\r\u001b[K\u001b[?7l${visible(text)}\u001b[?7h` : `${visible(text)}\n`);
    this.#shown = { ms, text };
  }

  /** Prints lines that stay, unless it has printed some on this topic. */
  tellOnce(topic: string, text: string | undefined): void {
    if (text === undefined || this.#told.has(topic)) return;
    this.#told.add(topic);
    this.end();
    this.#context.err(`${visible(text, '\n')}\n`);
  }

  /** Makes room for other output. */
  end(): void {
    if (this.#shown !== undefined && this.#context.stderrIsTerminal) this.#context.err('\n');
    this.#shown = undefined;
  }

  #outlook(batch: BatchAnswer, ms: number): string {
    const ended = endedIn(batch);
    const last = this.#samples.at(-1);
    // The time before the first start says nothing about the pace, nor does that before a pause or a retry.
    if (batch.paused || ended + batch.counts.running === 0 || ended < (last?.ended ?? 0)) this.#samples.length = 0;
    if (this.#samples.at(-1)?.ended !== ended && this.#samples.push({ ms, ended }) > maxSamples) this.#samples.shift();
    const [first] = this.#samples;
    if (batch.paused) return 'paused';
    if (first === undefined || ended === first.ended || batch.state === 'ended' || needsOnlyPicks(batch)) return '';
    return `${spanText(Math.max(1000, ((batch.total - ended) * (ms - first.ms)) / (ended - first.ended)))} left`;
  }
}

/** The time at which a wait that begins now ends: never, without --timeout. */
export const endOfWait = ({ settings }: Session): number => performance.now() + (settings.givenTimeoutMs ?? Infinity);

/** Waits until a batch has ended, and prints it. @throws CliError unless all its rows have succeeded. */
export async function awaitBatch(
  id: string,
  session: Session,
  line = new ProgressLine(session.context),
  endMs = endOfWait(session),
  reportTrial?: (batch: BatchAnswer) => Promise<void>,
): Promise<void> {
  // A trial is to show how often the agents agree, so it waits for no person.
  const isOver = (batch: BatchAnswer): boolean => batch.state === 'ended' || (reportTrial !== undefined && needsOnlyPicks(batch));
  const batch = await followed(id, session, line, endMs, isOver).finally(() => line.end());
  if (reportTrial === undefined) session.printer.value(batch, () => summaryOf(batch));
  else await reportTrial(batch);
  // The batch has ended, also if its history can't be read.
  if (batch.source !== undefined) await noteUnchanged(id, session).catch(() => {});
  const { total, counts, disputed = 0 } = batch;
  if (counts.succeeded + disputed === total) return;
  const named = `--batch ${taskArgument(id)}`;
  const next = `see \`quorate task results ${named}\`${failedIn(batch) > 0 ? `, then \`quorate task retry ${named}\`` : ''}`;
  throw new CliError(exitCodes.error, `${total - counts.succeeded} of ${total} tasks did not succeed`, next);
}

async function followed(
  id: string,
  session: Session,
  line: ProgressLine,
  endMs: number,
  isOver: (batch: BatchAnswer) => boolean,
): Promise<BatchAnswer> {
  let idleLooks = 0;
  for (let looks = 0; ; await pause(pauseAfterLooks(looks++, lookMs), session.context.interrupt)) {
    const batch = await readBatch(id, session);
    line.show(batch);
    if (isOver(batch)) return batch;
    if (performance.now() >= endMs) throw new CliError(exitCodes.timeout, `batch ${id} is still ${batch.state}`);
    if (pauseAfterLooks(looks, lookMs) < lookMs) continue;
    idleLooks = batch.counts.running === 0 ? idleLooks + 1 : 0;
    if (idleLooks < looksPerReason) continue;
    idleLooks = 0;
    // The wait goes on without a reason, for example if the row has just left.
    const row = await firstWaitingRow(batch, session).catch(() => undefined);
    if (row !== undefined) await tellWhyItWaits(row, session.context, line);
  }
}

/** Tells each reason for which a task waits once. */
export async function tellWhyItWaits(
  { id, type, state, waitsFor = [], runners }: TaskAnswer,
  context: Context,
  line: ProgressLine,
): Promise<void> {
  for (const each of waitsFor) line.tellOnce(`${each.gate} ${each.next !== undefined}`, `${id} waits at ${gateLines([each]).join('\n')}`);
  // Only the leader knows the types that agents ask for, so no gate names this reason.
  if (state === 'pending' && waitsFor.length === 0)
    line.tellOnce(
      'unclaimed',
      `${id} waits until an agent asks for a task of the type ${type}; see \`quorate explain task ${taskArgument(id)}\``,
    );
  if (state === 'pending' || runners !== undefined) await tellOfEndedWorkers(context, line).catch(() => {});
}

/** A detached worker that stops, as for a wrong key, has no terminal in which to say so. */
async function tellOfEndedWorkers({ env }: Context, line: ProgressLine): Promise<void> {
  for (const worker of await DetachedWorker.all(env))
    if ((await worker.plan()) !== undefined && (await worker.stage()) === 'ended')
      line.tellOnce(`ended ${worker.id}`, `Agent ${worker.id} of this machine has stopped: ${await worker.process.lastWords()}`);
}

export async function firstWaitingRow({ id: batch, disputed = 0 }: BatchAnswer, { http }: Session): Promise<TaskAnswer | undefined> {
  // Disputed rows must not hide the reason for which the other rows wait.
  const limit = Math.min(disputed + 1, 1000);
  const first = async (state: string): Promise<readonly TaskAnswer[]> =>
    pageWith(taskSchema).parse(await http.request('GET', '/v1/tasks', { query: { batch, state, limit } })).items;
  const row = (await first('pending'))[0] ?? (await first('blocked')).find(({ answers }) => answers === undefined);
  // A list doesn't say why no agent takes a task.
  return row && taskSchema.parse(await http.request('GET', taskPath(row.id)));
}
