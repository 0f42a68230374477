import { type Command, InvalidArgumentError } from 'commander';
import { checkHistory, type HistoryVerdict } from '../../../sim/linearizability/values.ts';
import { jsonIn } from '../../../src/core/parse-json.ts';
import { counted } from '../../../src/core/text.ts';
import { seconds } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { type Printer, tableText } from '../../cli/output.ts';
import { readRecord } from '../../cli/record-file.ts';
import { printerOf } from '../../cli/session.ts';
import { historyIn, type Lined } from './history-file.ts';

/** Number of the operations before the misfit, and of undecided keys, that are shown. */
const shown = 8;

interface CheckFlags {
  readonly budget: number;
  readonly initial?: string;
}

function jsonText(text: string): string {
  if (jsonIn(text) === undefined) throw new InvalidArgumentError('Expected JSON, such as 0 or \'"text"\'.');
  return text;
}

/** `check`: the simulator's checker of linearizability, for the history of any system. */
export function addCheckCommand(program: Command, context: Context): void {
  program
    .command('check')
    .description('check the history of any register or key-value store; exit 8 if it is not linearizable, 6 if unknown')
    .argument('<file>', 'lines of JSON (docs/guide/testing.md#check-a-history), or - for stdin')
    .option('--budget <duration>', 'time limit of the search; a plain number is seconds', seconds, 60)
    .option('--initial <json>', 'value of every key at the beginning (default: absent)', jsonText)
    .addHelpText('after', example('quorate check history.jsonl'))
    .action(async (path: string, { budget, initial = 'null' }: CheckFlags, command: Command) => {
      const printer = printerOf(command, context);
      const history = historyIn(await readRecord(path, context), path);
      const untilMs = performance.now() + budget * 1000;
      const mayGoOn = (): boolean => performance.now() < untilMs;
      const found = context.blocking(() => checkHistory(history, { initial: jsonIn(initial), mayGoOn }));
      const short = found.verdict === 'not-linearizable' ? { ...found, order: found.order.slice(-shown) } : found;
      printer.value({ operations: history.length, ...short }, () => verdictText(found, history, printer));
      if (found.verdict === 'not-linearizable')
        throw new CliError(exitCodes.unhealthy, `${path} is not linearizable`, `see line ${found.misfit.line}`);
      if (found.verdict !== 'unknown') return;
      const [limit, next] = mayGoOn() ? ['memory', 'check'] : [`${budget} s`, 'raise --budget, or check'];
      throw new CliError(
        exitCodes.timeout,
        `the search reached its limit of ${limit}`,
        `${next} a history with fewer clients for each key`,
      );
    });
}

function verdictText(found: HistoryVerdict<Lined>, history: readonly Lined[], { colors }: Printer): string {
  const keys = new Set(history.map(({ key }) => key)).size;
  if (found.verdict === 'linearizable') return `linearizable: ${history.length} operations on ${counted(keys, 'key')}`;
  if (found.verdict === 'unknown')
    return `unknown: no violation was found, but ${found.keys.length} of ${keys} keys are undecided: ${found.keys.slice(0, shown).map(keyText).join(', ')}`;
  const { key, order, value, misfit } = found;
  const rows = [...order.slice(-shown).map((one) => rowOf(one, 'fits')), rowOf(misfit, `impossible: the value is ${brief(value)}`)];
  return [
    `not linearizable: no order of the operations on ${keyText(key)} explains all answers`,
    `The longest order that fits${order.length > shown ? ` has ${order.length} operations, and ends with these` : ''}:`,
    tableText(['LINE', 'CLIENT', 'START', 'END', 'OPERATION', ''], rows, colors),
  ].join('\n');
}

const keyText = (key: Lined['key']): string => (key === undefined ? 'the register' : `key ${brief(key)}`);

function rowOf({ line, client = '-', start, end, op, value, expected, outcome }: Lined, remark: string): readonly string[] {
  const what = {
    read: `read → ${brief(value)}`,
    write: `write ${brief(value)}`,
    delete: 'delete',
    cas: `cas ${brief(expected)} to ${brief(value)}${outcome === 'mismatch' ? ' → mismatch' : ''}`,
  }[op];
  return [String(line), String(client), String(start), outcome === 'unknown' ? 'unknown' : String(end ?? 'unknown'), what, remark];
}

function brief(value: unknown): string {
  const text = JSON.stringify(value ?? null);
  return text.length > 40 ? `${text.slice(0, 39)}…` : text;
}
