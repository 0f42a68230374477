import * as z from 'zod';
import { statusAnswer } from '../contract/answers/status.ts';
import { pickFields } from '../contract/lenient.ts';
import { type Asker, type McpCluster, segment, unless } from './cluster.ts';
import { workPath } from './standing.ts';
import { noteAt } from './tools/notes.ts';

const json = 'application/json';

export const mcpResources = [
  { uri: 'quorate://status', name: 'status', description: 'Members, leader and health of the cluster', mimeType: json },
];

export const mcpTemplates = [
  { uriTemplate: 'quorate://work/{id}', name: 'work', description: 'A piece of work, with its result and history', mimeType: json },
  { uriTemplate: 'quorate://notes/{key}', name: 'note', description: 'The text of a note', mimeType: 'text/plain' },
  { uriTemplate: 'quorate://votes/{id}', name: 'vote', description: 'A vote, with its certificate', mimeType: json },
];

/** The kind and name in a URI; undefined if it is none of ours. */
function partsOf(uri: string): { readonly kind: string; readonly name: string } | undefined {
  const [, kind = 'status', name = ''] = /^quorate:\/\/(work|notes|votes)\/(.+)$/s.exec(uri) ?? [];
  try {
    return kind === 'status' && uri !== 'quorate://status' ? undefined : { kind, name: decodeURIComponent(name) };
  } catch {
    return undefined;
  }
}

export const isResource = (uri: string): boolean => partsOf(uri) !== undefined;

/** The content of a resource; undefined if there is none. */
export async function readResource(ask: Asker, uri: string): Promise<{ uri: string; mimeType: string; text: string } | undefined> {
  const { kind, name = '' } = partsOf(uri) ?? {};
  if (kind === undefined) return undefined;
  const missing = unless('not_found', 'unknown_task', 'invalid_argument');
  if (kind === 'notes') {
    const note = await noteAt(ask, name).catch(missing);
    return note && { uri, mimeType: 'text/plain', text: note.text };
  }
  const path = kind === 'work' ? workPath(name) : kind === 'votes' ? `/v1/votes/${segment(name)}` : '/v1/status';
  const found = await ask.get(z.unknown(), path).catch(missing);
  return found === undefined ? undefined : { uri, mimeType: json, text: JSON.stringify(found) };
}

const eventSchema = z.object({ kind: z.string(), task: z.string().optional(), key: z.string().optional(), vote: z.string().optional() });
const resourceKinds: Readonly<Record<string, string>> = {
  task: 'work',
  key: 'notes',
  vote: 'votes',
  member: 'status',
  partition: 'status',
};

/** Calls `tell` with a URI whenever that resource changes after a log index, until the signal aborts. */
export function followResources(
  cluster: McpCluster,
  from: number,
  uris: readonly string[],
  signal: AbortSignal,
  tell: (uri: string) => void,
): Promise<void> {
  const parts = uris.map((uri) => ({ uri, ...partsOf(uri) }));
  const byName = new Map(parts.map(({ kind, name, uri }) => [`${kind}/${name}`, uri]));
  const kinds = Object.keys(resourceKinds).filter((each) => parts.some(({ kind }) => kind === resourceKinds[each]));
  return cluster.follow(from, kinds, signal, (event) => {
    const { kind = '', task, key, vote } = eventSchema.safeParse(event).data ?? {};
    const changed = byName.get(`${resourceKinds[kind]}/${task ?? key ?? vote ?? ''}`);
    for (const uri of kind === 'gap' ? uris : changed === undefined ? [] : [changed]) tell(uri);
  });
}

/** The index after which changes are news. @throws QuorateError if the caller may not read. */
export const presentIndex = async (ask: Asker): Promise<number> =>
  (await ask.get(pickFields(statusAnswer, 'appliedIndex'), '/v1/status')).appliedIndex;
