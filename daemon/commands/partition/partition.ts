import { writeFile } from 'node:fs/promises';
import type { Command } from 'commander';
import { drawSplit } from '../../../sim/picture/split.ts';
import { leadersText } from '../../../src/contract/split-words.ts';
import { conflictText } from '../../../src/contract/vector-clocks.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { statusSchema } from '../../cli/answers/status.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { noteIfOutside } from '../../cli/member-names.ts';
import { visible } from '../../cli/output.ts';
import { openSession, type Session, wayTo } from '../../cli/session.ts';
import { ms } from '../explain/explanations.ts';
import {
  historySchema,
  mendedText,
  type PartitionAnswer,
  partitionSchema,
  pauseText,
  type SplitAnswer,
} from '../../cli/answers/partition.ts';

/** `partition …`: shows the reachability matrix and past splits, and draws a split. */
export function addPartitionCommands(program: Command, context: Context): void {
  const partition = program.command('partition').description('reachability of the nodes, and past splits');

  partition
    .command('status')
    .description('show the reachability matrix of one node')
    .addHelpText('after', example('quorate partition status'))
    .action(async (_flags: unknown, command: Command) => showStatus(openSession(command, context)));

  partition
    .command('history')
    .description('list past splits with their heal reports')
    .addHelpText('after', example('quorate partition history'))
    .action(async (_flags: unknown, command: Command) => showHistory(openSession(command, context)));

  partition
    .command('timeline')
    .description('draw a past split: links, leaders, terms and commits of all nodes')
    .requiredOption('--svg <file>', 'file to write')
    .option('--split <id>', 'id of the split (default: the last)')
    .addHelpText('after', example('quorate partition timeline --svg split.svg'))
    .action(async ({ svg, split }: { readonly svg: string; readonly split?: string }, command: Command) =>
      draw(openSession(command, context), svg, split),
    );
}

async function showStatus({ http, printer }: Session): Promise<void> {
  const answer = await http.request('GET', '/v1/partition');
  if (printer.format !== 'table') return printer.value(answer, () => '');
  const seen = partitionSchema.parse(answer);
  const { colors } = printer;
  const names = seen.rows.map(({ node }) => node);
  printer.line(headline(seen));
  const cell = (hears: readonly string[], node: string, peer: string): string => {
    if (node === peer) return colors.dim('·');
    return hears.includes(peer) ? colors.green('●') : colors.red('○');
  };
  printer.rows(answer, seen.rows, ['HEARS →', ...names, 'LEADER', 'TERM', 'COMMIT', 'ROW AGE', 'LINK'], (row) => [
    row.node,
    ...names.map((peer) => (row.fresh ? cell(row.hears, row.node, peer) : '?')),
    ...(row.fresh ? [row.leader ?? '-', String(row.term), String(row.commitIndex)] : ['?', '?', '?']),
    row.ageMs === undefined ? '-' : ms(row.ageMs),
    linkText(row),
  ]);
  for (const { from, to } of seen.oneWay) printer.line(`${from} → ${to} works, ${to} → ${from} does not`);
  if (seen.rows.some(({ fresh }) => !fresh)) printer.line(`? is unknown: ${seen.node} has no recent row of that node`);
  return undefined;
}

function headline({ node, state, class: kind, degraded, sides, raftOk }: PartitionAnswer): string {
  const where = kind === 'none' ? '' : `   ${kind}${degraded ? ', degraded' : ''}   ${sides.map((side) => side.join(' ')).join(' | ')}`;
  return `${state}${where}   ${raftOk ? 'this side can elect a leader' : 'this side can elect no leader'}   (as ${node} sees it)`;
}

function linkText({ link, evidence, reachedByOthers }: PartitionAnswer['rows'][number]): string {
  if (evidence === undefined) return link;
  const { measure, value, bound, silenceMs } = evidence;
  const why = measure === 'phi' ? `phi ${value.toFixed(1)} ≥ ${bound}` : `silent for ${ms(silenceMs)}`;
  return `${link} (${why}${reachedByOthers ? '; others reach it' : ''})`;
}

async function showHistory({ http, printer }: Session): Promise<void> {
  const answer = await http.request('GET', '/v1/partition/history');
  const { items } = historySchema.parse(answer);
  const heads = ['SPLIT', 'BEGAN', 'CLASS', 'SIDES', 'SEEN AFTER', 'LASTED', 'HEALED IN', 'WRITES PAUSED', 'LEADER', 'MENDED'];
  printer.rows(answer, items, heads, (split) => [
    split.id,
    new Date(split.startMs).toISOString(),
    split.class,
    split.sides.map((side) => side.join(' ')).join(' | '),
    split.detectedMs === null ? '-' : `${split.detectedMs} ms`,
    split.endMs === null ? 'not over' : `${((split.endMs - split.startMs) / 1000).toFixed(1)} s`,
    split.report === null ? '-' : `${Math.round(split.report.durationMs)} ms`,
    pauseText(split) ?? '-',
    split.report === null ? '-' : leadersText(split.report),
    split.report === null ? '-' : mendedText(split.report),
  ]);
  if (printer.format === 'table') for (const line of items.flatMap(conflictLines)) printer.line(visible(line));
}

const maxConflictLines = 20;

/** Published values come first, because users have written them. */
function conflictLines({ id, report }: SplitAnswer): readonly string[] {
  const conflicts = (report?.gossip.conflicts ?? []).toSorted((a, b) => Number(a.agent === undefined) - Number(b.agent === undefined));
  const lines = conflicts.slice(0, maxConflictLines).map(conflictText);
  if (conflicts.length > lines.length) lines.push(`${conflicts.length - lines.length} more; \`quorate explain partition ${id}\` lists all`);
  return lines.map((line) => `split ${id}: ${line}`);
}

/** Reads the records of all nodes that answer, because each saw the split differently. */
async function draw(session: Session, file: string, id: string | undefined): Promise<void> {
  const { http, printer } = session;
  const { members } = statusSchema.parse(await http.request('GET', '/v1/status'));
  const asked = historySchema.parse(await http.request('GET', '/v1/partition/history')).items;
  const split = id === undefined ? asked.at(-1) : asked.find((one) => one.id === id);
  if (split === undefined) {
    const what = id === undefined ? 'this node has seen no split' : `this node knows no split ${id}`;
    throw new CliError(exitCodes.notFound, what, '`quorate dev partition 1,2/3,4,5` makes one in a dev cluster');
  }
  await noteIfOutside(members, printer);
  const lanes = await Promise.all(
    members.map(async ({ name, http: url, voter }) => ({ name, splits: await historyOf(url, wayTo({ voter }, session)) })),
  );
  try {
    await writeFile(file, drawSplit(split, lanes, Date.now()));
  } catch (error) {
    throw new CliError(exitCodes.error, `${file} can't be written: ${messageOf(error)}`);
  }
  printer.value({ split: split.id, file }, () => `split ${split.id} is drawn in ${file}`);
}

async function historyOf(endpoint: string, { at }: Pick<Session, 'at'>): Promise<readonly SplitAnswer[]> {
  try {
    return historySchema.parse(await at(endpoint, 1_000).request('GET', '/v1/partition/history')).items;
  } catch {
    return [];
  }
}
