import * as z from 'zod';
import { drawnId, hashedPart, maxCells } from '../../../src/core/cell.ts';
import { defaultObjective } from '../../cli/error-budget.ts';
import { CliError, exitCodes, interrupted, usageError } from '../../cli/errors.ts';
import { pause } from '../../cli/http.ts';
import { type Address, withMetricsPort } from '../../cli/metrics-port.ts';
import { visible } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { ProbeFigures, summaryText } from './figures.ts';
import { Prober, type Round } from './round.ts';

export interface ProbeFlags {
  readonly listen?: Address;
  readonly interval?: number;
  readonly count?: number;
  readonly duration?: number;
  readonly objective?: number;
  readonly key: string;
  readonly quiet?: boolean;
}

/** Limit of the rounds under way, below the client's limit of requests: a round must not wait for another. */
const maxOverlap = 50;

/** Probes the cluster until the rounds are done or a signal arrives. @throws CliError if the objective is missed. */
export async function probe(session: Session, flags: ProbeFlags): Promise<void> {
  const { printer, settings, context } = session;
  const { interval = 1000, objective = defaultObjective, listen } = flags;
  const limitMs = settings.givenTimeoutMs ?? 1000;
  if (limitMs < 1 || limitMs > maxOverlap * interval)
    throw usageError(`a round may take ${limitMs} ms; the limits are 1 ms and ${maxOverlap} intervals`, 'change --timeout or --interval');
  const count = Math.min(flags.count ?? Infinity, Math.ceil((flags.duration ?? Infinity) / interval));
  const figures = new ProbeFigures(interval, objective);
  const nodes = settings.endpoints.map((url) => [url, session.at(url)] as const);
  const prober = new Prober(nodes, limitMs);
  const report = (round: Round, number: number, time: string): void => {
    // Later it is an outage, because clients may be refused too.
    if (number === 1 && round.result === 'refused')
      throw new CliError(
        exitCodes.denied,
        round.error,
        `give it a token: quorate token create --can read,keys --keys ${flags.key} --ttl 365d`,
      );
    figures.count(round);
    if (flags.quiet !== true || round.result !== 'ok') printer.event({ time, round: number, ...round }, () => `${time}  ${textOf(round)}`);
  };
  const keyOf = await keyInCell(session, flags.key, limitMs);
  const job = { round: () => prober.round(keyOf()), report };
  await withMetricsPort(
    listen,
    () => figures.registry.metrics(),
    () => onTime(job, count, interval, context.interrupt),
  );
  const { summary } = figures;
  printer.event(summary, () => summaryText(summary));
  if (count === Infinity) return;
  if (context.interrupt.aborted) throw interrupted();
  if (summary.succeeded < objective || summary.wrong > 0)
    throw new CliError(exitCodes.unhealthy, `${summary.failed} of ${summary.rounds} rounds failed`, 'run `quorate doctor`');
}

const statusSchema = z.object({
  cell: z
    .object({ number: z.int().min(0), of: z.int().max(maxCells) })
    .refine((cell) => cell.number < cell.of)
    .optional(),
});

/**
 * The key to use: with cells, one that lies in the cell of `--cell` or of the first node that answers. Until a node has
 * said which that is, each use asks again.
 */
async function keyInCell({ http }: Session, given: string, timeoutMs: number): Promise<() => string> {
  // A part in braces has chosen the cell already.
  let key = hashedPart(given) === given ? undefined : given;
  const ask = async (): Promise<void> => {
    const status = statusSchema.safeParse(await http.request('GET', '/v1/status', { timeoutMs }).catch(() => undefined)).data;
    if (status !== undefined) key ??= status.cell === undefined ? given : drawnId(given, status.cell);
  };
  await ask();
  return () => {
    if (key === undefined) void ask();
    return key ?? given;
  };
}

const textOf = (round: Round): string =>
  round.result === 'ok'
    ? `ok  write ${round.writeMs.toFixed(1)} ms  read ${round.readMs.toFixed(1)} ms  ${round.endpoint}`
    : `${round.result}  ${visible(round.error)}`;

interface Job {
  readonly round: () => Promise<Round>;
  readonly report: (round: Round, number: number, time: string) => void;
}

/**
 * Begins a round at each interval, also while earlier ones run: otherwise an outage would have fewer rounds than a good
 * time of the same length. After a pause of this process it doesn't catch up. Reports the rounds in order.
 */
async function onTime({ round, report }: Job, count: number, intervalMs: number, interrupt: AbortSignal): Promise<void> {
  const errors: unknown[] = [];
  let reported: Promise<unknown> = Promise.resolve();
  let dueMs = performance.now();
  for (let number = 1; number <= count && errors.length === 0 && !interrupt.aborted; number++) {
    const time = new Date().toISOString();
    reported = Promise.all([round(), reported])
      .then(([result]) => (errors.length === 0 ? report(result, number, time) : undefined))
      .catch((error: unknown) => errors.push(error));
    dueMs = Math.max(dueMs + intervalMs, performance.now());
    if (number < count) await pause(dueMs - performance.now(), interrupt);
  }
  await reported;
  if (errors.length > 0 && !interrupt.aborted) throw errors[0];
}
