import type { Command } from 'commander';
import { messageOf } from '../../src/core/errors.ts';
import { statusSchema } from '../cli/answers/status.ts';
import type { Context } from '../cli/context.ts';
import { interrupted } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { writeNewFile } from '../cli/files.ts';
import type { CliHttp } from '../cli/http.ts';
import { noteIfOutside } from '../cli/member-names.ts';
import { openSession, wayTo } from '../cli/session.ts';

/** `debug bundle`: everything that a bug report needs, in one file. */
export function addDebugCommands(program: Command, context: Context): void {
  program
    .command('debug')
    .description('collect facts for a bug report')
    .command('bundle')
    .description('write status, metrics, settings and last log lines of all reachable nodes to a file')
    .argument('[file]', 'default: quorate-debug-TIME.json')
    .addHelpText('after', example('quorate debug bundle report.json'))
    .action(async (given: string | undefined, _flags: unknown, command: Command) => {
      const session = openSession(command, context);
      const { http, settings, printer } = session;
      const { members } = statusSchema.parse(await http.request('GET', '/v1/status'));
      await noteIfOutside(members, printer);
      const nodes = await Promise.all(
        members.map(async ({ name, http: url, voter }) => ({
          name,
          url,
          ...(await factsOf(wayTo({ voter }, session).at(url), settings.timeoutMs)),
        })),
      );
      if (context.interrupt.aborted) throw interrupted();
      const time = new Date().toISOString();
      const file = given ?? `quorate-debug-${time.slice(0, 19).replaceAll(':', '-')}.json`;
      await writeNewFile(file, `${JSON.stringify({ time, nodes }, undefined, 2)}\n`, 0o600);
      const silent = nodes.filter((node) => 'error' in node).map(({ name }) => name);
      const missing = silent.length === 0 ? '' : `; no answer from ${silent.join(', ')}`;
      printer.value({ file, nodes: nodes.map(({ name }) => name), silent }, () =>
        [
          `wrote ${file}: ${nodes.length - silent.length} of ${nodes.length} nodes${missing}`,
          'Read it before you share it. It has names, addresses and log lines, but no keys, payloads or tokens.',
        ].join('\n'),
      );
    });
}

const paths = ['/v1/debug', '/v1/partition', '/v1/partition/history', '/v1/upgrade'];

/** Facts that a node gives of itself, by path. If it answers some requests only, the other errors are facts too. */
async function factsOf(http: CliHttp, timeoutMs: number): Promise<Readonly<Record<string, unknown>>> {
  const said = (job: Promise<unknown>): Promise<unknown> => job.catch((error: unknown) => ({ error: messageOf(error) }));
  try {
    const facts: Record<string, unknown> = { '/v1/status': await http.request('GET', '/v1/status') };
    for (const path of paths) facts[path] = await said(http.request('GET', path));
    facts['/metrics'] = await said(linesOf(http, timeoutMs));
    return facts;
  } catch (error) {
    return { error: messageOf(error) };
  }
}

async function linesOf(http: CliHttp, timeoutMs: number): Promise<readonly string[]> {
  const pieces: Uint8Array[] = [];
  for await (const piece of await http.download('/metrics', timeoutMs)) pieces.push(piece);
  return Buffer.concat(pieces).toString('utf8').trimEnd().split('\n');
}
