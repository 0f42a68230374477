import { isUtf8 } from 'node:buffer';
import type { Command } from 'commander';
import * as z from 'zod';
import { fileTimeoutMs } from '../../../src/client/calls/files.ts';
import { taskHistoryAnswer } from '../../../src/contract/history.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { refusalOfFile } from '../../../src/state/file-rules.ts';
import { wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { visible } from '../../cli/output.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { withTask } from '../../cli/short-ids.ts';
import { noteGaps } from './output.ts';
import { followRace } from './race.ts';

const filesSchema = pickFields(taskHistoryAnswer, 'files', 'attempts', 'gaps');

/** `task file`. */
export function addFile(task: Command, context: Context): void {
  task
    .command('file')
    .description('write an attached file to stdout; without a name, list the files of a task')
    .argument('<id>')
    .argument('[name]')
    .option('--attempt <n>', 'from 1 (default: the newest that has the file)', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .addHelpText('after', example('quorate task file fix-7 report.pdf > report.pdf'))
    .action((given: string, name: string | undefined, { attempt }: { readonly attempt?: number }, command: Command) => {
      const session = openSession(command, context);
      return withTask(given, session, async (id) =>
        name === undefined ? list(await followRace(id, session), attempt, session) : write(id, name, attempt, session),
      );
    });
}

async function list(id: string, attempt: number | undefined, { http, printer, settings: { consistency } }: Session): Promise<void> {
  const answer = await http.request('GET', `/v1/history/tasks/${encodeURIComponent(id)}`, { query: { consistency } });
  const { files, attempts, gaps } = filesSchema.parse(answer);
  const items = files
    .map((file) => ({ ...file, attempt: attempts.find(({ fence }) => fence === file.fence)?.attempt }))
    .filter((file) => (attempt ?? file.attempt) === file.attempt);
  printer.rows({ items, gaps }, items, ['FILE', 'BYTES', 'ATTEMPT', 'ATTACHED'], (file) => [
    file.name,
    `${file.bytes}`,
    `${file.attempt ?? '-'}`,
    file.attachedAt,
  ]);
  noteGaps(printer, gaps);
}

export async function readAttached(
  id: string,
  name: string,
  choice: { readonly attempt: number | undefined } | { readonly attemptFence: number },
  { http, settings }: Session,
): Promise<Uint8Array> {
  const path = `/v1/tasks/${encodeURIComponent(id)}/files/${encodeURIComponent(name)}`;
  const query = { ...choice, consistency: settings.consistency };
  return z.instanceof(Uint8Array).parse(await http.request('GET', path, { query, accept: 'bytes', timeoutMs: fileTimeoutMs }));
}

async function write(id: string, name: string, attempt: number | undefined, session: Session): Promise<void> {
  const { context } = session;
  const refusal = refusalOfFile(name, 0);
  if (refusal !== undefined) throw usageError(refusal.detail, 'leave out the name to list the files');
  const bytes = await readAttached(id, name, { attempt }, session);
  if (!context.stdoutIsTerminal) context.outBytes(bytes);
  else if (isUtf8(bytes)) context.out(visible(new TextDecoder().decode(bytes), '\n\t'));
  else throw usageError(`${name} is not text, and stdout is a terminal`, `save it by adding: > ${name}`);
}
