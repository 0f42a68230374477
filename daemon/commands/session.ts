import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { lifeAnswer, sessionAnswer } from '../../src/contract/answers/sessions.ts';
import { pageWith, pickFields } from '../../src/contract/lenient.ts';
import { isReachableKey } from '../../src/state/bounds.ts';
import { durationText, type PageFlags, withPages } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { jsonOf, textOf } from '../cli/payload.ts';
import { openSession, type Session } from '../cli/session.ts';
import { polled } from '../cli/watch.ts';
import { timeToLive, wholeVersion } from './kv.ts';

const lifeSchema = pickFields(lifeAnswer, 'version', 'expiresInMs');
const recordSchema = pickFields(sessionAnswer, 'id', 'data', 'version', 'ttlMs').loose();

interface WriteFlags {
  readonly ttl: number;
  readonly ifVersion?: number;
}

function pathOf(id: string): string {
  if (id === '' || !isReachableKey(id)) throw usageError(`"${id}" can't be the id of a session: no URL can name it`);
  return `/v1/sessions/${encodeURIComponent(id)}`;
}

function lifeText(id: string, answer: unknown): string {
  const { version, expiresInMs } = lifeSchema.parse(answer);
  return `${id} at version ${version}, expires in ${durationText(expiresInMs)}`;
}

/** `session put`, `get`, `touch`, `delete`, `list`, `watch`. */
export function addSessionCommands(program: Command, context: Context): void {
  const session = program.command('session').description("keep an application's sessions, which expire unless they are renewed");
  addWrites(session, context);

  session
    .command('get')
    .description('print the data of a session, without renewing it; with -o json also its version and the time left')
    .argument('<id>')
    .addHelpText('after', example('quorate session get user-7 --max-age 500ms'))
    .action(async (id: string, _flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', pathOf(id), { query: { consistency: settings.consistency } });
      printer.value(answer, () => JSON.stringify(recordSchema.parse(answer).data));
    });

  withPages(session.command('list').description('list sessions').option('--prefix <prefix>', 'only ids with this prefix', ''))
    .addHelpText('after', example('quorate session list --prefix user-'))
    .action(async (flags: PageFlags & { readonly prefix: string }, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/sessions', { query: { ...flags, consistency: settings.consistency } });
      const page = pageWith(recordSchema).parse(answer);
      printer.rows(answer, page.items, ['ID', 'VERSION', 'TTL', 'DATA'], ({ id, version, ttlMs, data }) => [
        id,
        String(version),
        ttlMs === undefined ? '-' : durationText(ttlMs),
        JSON.stringify(data),
      ]);
      printer.more(page.cursor);
    });

  session
    .command('watch')
    .description('print a session now, at every write and when it ends')
    .argument('<id>')
    .addHelpText('after', example('quorate session watch user-7'))
    .action((id: string, _flags: unknown, command: Command) => watch(id, openSession(command, context)));
}

function addWrites(session: Command, context: Context): void {
  session
    .command('put')
    .description('write a session, which also renews it')
    .argument('<id>')
    .argument('<data>', 'JSON, @file, or - for stdin')
    .requiredOption('--ttl <duration>', 'it ends once it was neither written nor renewed for this long', timeToLive)
    .option('--if-version <version>', 'only if it has this version; 0 if it must not exist', wholeVersion)
    .addHelpText('after', example(`quorate session put user-7 '{"cart":[]}' --ttl 30m`))
    .action(async (id: string, data: string, { ttl: ttlMs, ifVersion }: WriteFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const body = { data: jsonOf(await textOf(data, context), 'the data'), ttlMs, ifVersion };
      const answer = await http.request('PUT', pathOf(id), { body, isRepeatable: true, idempotencyKey: randomUUID() });
      printer.value(answer, () => lifeText(id, answer));
    });

  session
    .command('touch')
    .description('give a session its full time again')
    .argument('<id>')
    .option('--if-version <version>', 'only if it still has this version', wholeVersion)
    .addHelpText('after', example('quorate session touch user-7'))
    .action(async (id: string, { ifVersion }: Partial<WriteFlags>, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('POST', `${pathOf(id)}/touch`, { body: { ifVersion }, isRepeatable: true });
      printer.value(answer, () => lifeText(id, answer));
    });

  session
    .command('delete')
    .description('end a session')
    .argument('<id>')
    .option('--if-version <version>', 'only if it has this version', wholeVersion)
    .addHelpText('after', example('quorate session delete user-7'))
    .action(async (id: string, { ifVersion }: Partial<WriteFlags>, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('DELETE', pathOf(id), { query: { ifVersion } });
      printer.value(answer, () => `${id} deleted at index ${lifeSchema.parse(answer).version}`);
    });
}

/** Writes in quick succession may be printed as one. */
async function watch(id: string, session: Session): Promise<void> {
  const records = polled(
    session,
    pathOf(id),
    (answer) => recordSchema.optional().parse(answer),
    (record) => record?.version ?? 0,
  );
  for await (const record of records) {
    const text = record === undefined ? 'does not exist' : `version ${record.version}  ${JSON.stringify(record.data)}`;
    session.printer.contentEvent(record ?? { id, deleted: true }, () => `${id}  ${text}`);
  }
}
