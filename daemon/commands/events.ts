import { type Command, InvalidArgumentError } from 'commander';
import * as z from 'zod';
import { list, wholeNumber } from '../cli/arguments.ts';
import { eventsAfter } from '../cli/cells.ts';
import type { Context } from '../cli/context.ts';
import { example } from '../cli/example.ts';
import { fieldText } from '../cli/output.ts';
import { openSession, type Session } from '../cli/session.ts';
import { wholeTaskId, wholeVoteId } from '../cli/short-ids.ts';
import { watched } from '../cli/watch.ts';
import { watchFamily } from './task/watch.ts';

const eventTypes = [
  'task',
  'step',
  'agent',
  'queue',
  'seat',
  'breaker',
  'message',
  'reservation',
  'lock',
  'key',
  'member',
  'partition',
  'vote',
  'decision',
  'divergence',
  'autopilot',
] as const;

/** For commander: comma-separated event types. */
function types(text: string): string {
  for (const type of list(text.toLowerCase()))
    if (!eventTypes.some((known) => known === type)) throw new InvalidArgumentError(`Expected some of ${eventTypes.join(',')}.`);
  return list(text.toLowerCase()).join(',');
}

const fromFlag = ['--from <index>', 'start after this log index (default: now)', wholeNumber(0, Number.MAX_SAFE_INTEGER)] as const;

/** `events`. */
export function addEventsCommand(program: Command, context: Context): void {
  const events = program
    .command('events')
    .description('print events as they happen, until Ctrl-C')
    .addHelpText('after', example('quorate events --follow --type task,vote,member'))
    .option('--type <types>', `comma-separated: ${eventTypes.join(', ')}`, types)
    .option(...fromFlag)
    .option('-f, --follow', 'keep printing (always on)');
  events.action(async ({ from, type }: { readonly from?: number; readonly type?: string }, command: Command) => {
    await printEvents(openSession(command, context), { from, kinds: type });
  });
}

const wholeIds: Readonly<Record<string, typeof wholeTaskId>> = { task: wholeTaskId, vote: wholeVoteId };

/** `task watch`, `agent watch`, `group watch`, `vote watch`. */
export function addWatch(parent: Command, context: Context, kind: 'task' | 'agent' | 'group' | 'vote', commandLine: string): void {
  const type = kind === 'group' ? 'seat' : kind;
  const family = 'follow this task and its descendants to its end: states, progress and output; with --from, only its own events';
  parent
    .command('watch')
    .description(`print events of ${kind}s as they happen, until Ctrl-C`)
    .argument('[id]', kind === 'task' ? family : `only this ${kind}`)
    .option(...fromFlag)
    .addHelpText('after', example(commandLine))
    .action(async (given: string | undefined, { from }: { readonly from?: number }, command: Command) => {
      const session = openSession(command, context);
      const id = given && ((await wholeIds[kind]?.(given, session)) ?? given);
      if (kind === 'task' && id !== undefined && from === undefined) return await watchFamily(id, session);
      const isAbout = (event: Event): boolean => id === undefined || event.kind !== type || event[kind] === id;
      return await printEvents(session, { from, kinds: type }, isAbout);
    });
}

const eventSchema = z.looseObject({ kind: z.string(), index: z.number(), ts: z.number().optional() });
type Event = z.infer<typeof eventSchema>;

async function printEvents(
  { http, printer }: Session,
  query: { readonly from: number | undefined; readonly kinds: string | undefined },
  isWanted: (event: Event) => boolean = () => true,
): Promise<void> {
  const follow = await eventsAfter({ http }, query.from);
  for await (const data of watched({ printer }, follow(query.kinds, 'watch')))
    if (isWanted(eventSchema.parse(data))) printer.event(data, () => eventText(data));
}

/** Formats an event for people: time, log index, kind and details. A gap has no time. */
export function eventText(event: unknown): string {
  const { kind, index, ts, ...facts } = eventSchema.parse(event);
  const time = ts === undefined ? '-' : new Date(ts).toISOString();
  const told = Object.entries(facts).flatMap(([name, value]) => (value === null || value === undefined ? [] : fieldText(name, value)));
  return [time, index, kind, ...told].join('  ');
}
