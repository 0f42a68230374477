import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Git, noGitPlace } from '../../src/coding/git/git.ts';
import { sourceAt } from '../../src/coding/git/source.ts';
import { agentAnswer } from '../../src/contract/answers/agents.ts';
import { mayBeSame } from '../../src/contract/coding/repository.ts';
import { pageWith, pickFields } from '../../src/contract/lenient.ts';
import { baseStep, claimsType, sourceHeader, type TaskSource } from '../../src/core/source.ts';
import { type BatchAnswer, readBatch } from './answers/batches.ts';
import type { Context } from './context.ts';
import type { Session } from './session.ts';

// A command that submits or retries tasks tells the cluster in which git checkout it runs (docs/guide/coding.md).

const agentsSchema = pageWith(pickFields(agentAnswer, 'repository', 'labels'));

const isInCheckout = (folder: string): boolean =>
  existsSync(join(folder, '.git')) || (dirname(folder) !== folder && isInCheckout(dirname(folder)));

/** The repository and the `HEAD` of the checkout in which the command runs. */
export async function sourceOfCommand({ folder, env }: Context): Promise<TaskSource | undefined> {
  const path = folder === undefined ? undefined : await realpath(folder).catch(() => undefined);
  // A Mac without developer tools opens a dialog at each call of git.
  return path !== undefined && isInCheckout(path) ? await sourceAt(new Git(path, { ...env, ...noGitPlace })) : undefined;
}

export const sourceHeaders = (source: TaskSource | undefined): Record<string, string> =>
  source === undefined
    ? {}
    : { [sourceHeader]: new URLSearchParams({ ...source, hadWorkers: `${source.hadWorkers === true}` }).toString() };

/** A retry from the step `base` moves changes to the commit that the user has checked out. */
export const retryHeaders = async (from: string | undefined, context: Context): Promise<Record<string, string>> =>
  from === baseStep ? sourceHeaders(await sourceOfCommand(context)) : {};

export const sourceText = ({ name, commit }: NonNullable<BatchAnswer['source']>): string =>
  `repository ${name}, base ${commit?.slice(0, 12) ?? "the next worker's HEAD"}`;

interface Submitted {
  readonly source: TaskSource | undefined;
  readonly type?: string | undefined;
  readonly after?: readonly string[] | undefined;
  readonly batch?: string | undefined;
}

/** Says where submitted tasks will be made, if they may be changes. Best effort, because it needs the scope `read`. */
export async function noteSource({ source: own, type, after, batch }: Submitted, session: Session): Promise<void> {
  const { http, printer, context } = session;
  if (context.folder === undefined) return;
  const listed = await http.request('GET', '/v1/agents', { query: { limit: 200, consistency: 'local' } }).catch(() => undefined);
  const agents = (agentsSchema.safeParse(listed).data?.items ?? []).filter(({ labels }) => type === undefined || claimsType(labels, type));
  const served = [...new Set(agents.flatMap(({ repository }) => repository ?? []))];
  // The worker of a batch is often started in the same breath, and has not registered yet.
  if (served.length === 0 && own?.hadWorkers !== true && (agents.length > 0 || batch === undefined)) return;
  // A batch that is continued keeps its first source.
  const source = (batch === undefined ? undefined : (await readBatch(batch, session).catch(() => undefined))?.source) ?? own;
  const exception = after === undefined ? '' : ', unless the tasks of --after are changes: then only their commits are the base';
  if (source !== undefined) printer.note(`Changes begin in ${sourceText(source)}${exception}`);
  const isOwn = (id: string | undefined): boolean => id !== undefined && own !== undefined && mayBeSame(id, own.repository);
  if ((served.length === 0 && own?.hadWorkers !== true) || served.some(isOwn)) return;
  if (own === undefined)
    return printer.note(`This folder is in no git repository, so changes begin at the HEAD of a worker in ${served.join(' or ')}`);
  printer.note(
    `Changes wait for a worker of ${own.name}. To change another repository, submit in its checkout. For other work, give its worker --types`,
  );
}
