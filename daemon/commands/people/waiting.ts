import type { Command } from 'commander';
import * as z from 'zod';
import { closedGateSchema } from '../../cli/answers.ts';
import type { Context } from '../../cli/context.ts';
import { gateLines } from '../../cli/facts.ts';
import { visible } from '../../cli/output.ts';
import { openSession } from '../../cli/session.ts';

const itemSchema = closedGateSchema.extend({ queue: z.string(), task: z.string().optional(), title: z.string().optional() });
const waitingSchema = z.object({ items: z.array(itemSchema), isCut: z.boolean() });

function itemText(item: z.infer<typeof itemSchema>): string {
  const { task, queue, title } = item;
  const heading = task === undefined ? `queue ${queue}` : `task ${task} in queue ${queue}${title === undefined ? '' : `: ${title}`}`;
  return [visible(heading), ...gateLines([item])].join('\n  ');
}

/** `waiting`. */
export function addWaitingCommand(program: Command, context: Context): void {
  program
    .command('waiting')
    .description('list all that waits for a person, each with the command that helps')
    .action(async (_flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/waiting', { query: { consistency: settings.consistency } });
      const { items, isCut } = waitingSchema.parse(answer);
      if (printer.format === 'ndjson') for (const item of items) printer.line(JSON.stringify(item));
      else printer.value(answer, () => items.map(itemText).join('\n') || 'nothing waits for a person');
      if (isCut && printer.format !== 'json') printer.note('There may be more. Next: quorate task list --state blocked');
    });
}
