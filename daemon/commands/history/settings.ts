import type { Command } from 'commander';
import { gapsText } from '../../../src/client/calls/pages.ts';
import { historyKeepMs } from '../../../src/tasks/history-table.ts';
import { statusSchema } from '../../cli/answers/status.ts';
import { durationFrom, durationText } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { noteIfOutside } from '../../cli/member-names.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { damageAt, historyAt, historySettingsSchema, lossAt } from '../../doctor/history-checks.ts';
import { pastTime } from './filter.ts';

/** `history set` and `status`. */
export function addSettings(history: Command, context: Context): void {
  history
    .command('set')
    .description('set how long the history keeps ended tasks')
    .option(
      '--keep <duration>',
      'an hour to 10 years (at first: 30d)',
      durationFrom(durationText(historyKeepMs.min), durationText(historyKeepMs.max)),
    )
    .option('--floor <time>', 'erase all records up to this time for good, such as 7d, 2027-03-04 or now', (text) => pastTime(text))
    .addHelpText('after', example('quorate history set --keep 90d'))
    .action(async ({ keep: keepMs, floor: floorTs }: { readonly keep?: number; readonly floor?: number }, command: Command) => {
      if ((keepMs ?? floorTs) === undefined) throw usageError('there is nothing to set', 'give --keep or --floor');
      if (floorTs !== undefined && floorTs > Date.now())
        throw usageError('--floor is in the future, so it would erase the whole history', 'if you mean that, give --floor now');
      const { http, printer } = openSession(command, context);
      const request = { body: { keepMs, floorTs }, isRepeatable: true, idempotencyKey: crypto.randomUUID() };
      const answer = await http.request('PUT', '/v1/history/settings', request);
      printer.value(answer, () => settingsText(historySettingsSchema.parse(answer)));
    });
  history
    .command('status')
    .description("show the settings, and each node's bytes and gaps")
    .addHelpText('after', example('quorate history status'))
    .action((_flags: unknown, command: Command) => showStatus(openSession(command, context)));
}

const settingsText = ({ keepMs, floorTs }: { readonly keepMs: number; readonly floorTs: number }): string =>
  `ended tasks are kept for ${durationText(keepMs)}${floorTs === 0 ? '' : `; all records up to ${new Date(floorTs).toISOString()} are erased`}`;

const sizeText = (bytes: number): string => (bytes < 2 ** 20 ? `${Math.ceil(bytes / 1024)} KiB` : `${Math.round(bytes / 2 ** 20)} MiB`);

async function showStatus(session: Session): Promise<void> {
  const { http, printer } = session;
  const asked = historySettingsSchema.parse(await http.request('GET', '/v1/history/settings', { query: { consistency: 'local' } }));
  const { status: own, ...settings } = asked;
  const { members } = statusSchema.parse(await http.request('GET', '/v1/status'));
  await noteIfOutside(members, printer);
  const nodes = await Promise.all(
    members.map(async (member) => ({ name: member.name, found: member.name === own.node ? asked : await historyAt(member, session) })),
  );
  const items = nodes.map(({ name, found }) => found?.status ?? { node: name, trouble: 'no answer' });
  if (printer.format === 'table') printer.line(settingsText(settings));
  printer.rows({ ...settings, items }, nodes, ['NODE', 'BYTES', 'QUOTA', 'RECORDS', 'OLDEST', 'GAPS'], ({ name, found }) => {
    if (found === undefined) return [name, 'no answer', '-', '-', '-', '-'];
    const { bytes, maxBytes, records, oldestAt = '-', gaps } = found.status;
    return [name, sizeText(bytes), sizeText(maxBytes), String(records), oldestAt, String(gaps.length)];
  });
  for (const found of nodes.flatMap((node) => node.found ?? [])) {
    const loss = lossAt(found) ?? damageAt(found);
    const { node, gaps, isErasing } = found.status;
    if (loss !== undefined) printer.note(`${loss.detail}: ${loss.next}`);
    if (gaps.length > 0) printer.note(`At ${node}, ${gapsText(gaps)}`);
    if (isErasing) printer.note(`${node} still has erased records on its disk`);
  }
}
