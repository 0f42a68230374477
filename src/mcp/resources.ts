import { isUtf8 } from 'node:buffer';
import * as z from 'zod';
import { statusAnswer } from '../contract/answers/status.ts';
import { pickFields } from '../contract/lenient.ts';
import { asBuffer, bytesType } from '../core/bytes.ts';
import { type Asker, type McpCluster, segment, unless } from './cluster.ts';
import { workPath } from './standing.ts';
import { noteAt } from './tools/notes.ts';
import { needsField } from './tools/work.ts';

const json = 'application/json';

export const mcpResources = [
  { uri: 'quorate://status', name: 'status', description: 'Members, leader and health of the cluster', mimeType: json },
];

export const mcpTemplates = [
  { uriTemplate: 'quorate://work/{id}', name: 'work', description: 'A piece of work, with its result and history', mimeType: json },
  {
    uriTemplate: 'quorate://output/{id}',
    name: 'output',
    description: 'The output of the newest attempt at a piece of work',
    mimeType: json,
  },
  { uriTemplate: 'quorate://files/{id}/{name}', name: 'file', description: 'A file that is attached to a piece of work' },
  { uriTemplate: 'quorate://notes/{key}', name: 'note', description: 'The text of a note', mimeType: 'text/plain' },
  { uriTemplate: 'quorate://votes/{id}', name: 'vote', description: 'A vote, with its certificate', mimeType: json },
];

/** The kind and name in a URI; undefined if it is none of ours. */
function partsOf(uri: string): { readonly kind: string; readonly name: string } | undefined {
  const [, kind = 'status', name = ''] = /^quorate:\/\/(work|output|files|notes|votes)\/(.+)$/s.exec(uri) ?? [];
  try {
    return kind === 'status' && uri !== 'quorate://status' ? undefined : { kind, name: decodeURIComponent(name) };
  } catch {
    return undefined;
  }
}

export const isResource = (uri: string): boolean => partsOf(uri) !== undefined;

type Content = { readonly uri: string; readonly mimeType: string } & ({ readonly text: string } | { readonly blob: string });

/** The content of a resource; undefined if there is none. */
export async function readResource(ask: Asker, uri: string): Promise<Content | undefined> {
  const { kind, name = '' } = partsOf(uri) ?? {};
  if (kind === undefined) return undefined;
  const missing = unless('not_found', 'unknown_task', 'invalid_argument');
  if (kind === 'notes') {
    const note = await noteAt(ask, name).catch(missing);
    return note && { uri, mimeType: 'text/plain', text: note.text };
  }
  if (kind === 'files') return await readFile(ask, uri, name).catch(missing);
  const found = await ask.get(z.looseObject({ requires: needsField.optional() }), pathOf(kind, name)).catch(missing);
  return found === undefined ? undefined : { uri, mimeType: json, text: JSON.stringify(found) };
}

function pathOf(kind: string, name: string): string {
  if (kind === 'output') return `${workPath(name)}/output`;
  return kind === 'work' ? workPath(name) : kind === 'votes' ? `/v1/votes/${segment(name)}` : '/v1/status';
}

async function readFile(ask: Asker, uri: string, place: string): Promise<Content> {
  const [id = '', ...name] = place.split('/');
  const bytes = asBuffer(await ask.download(`${workPath(id)}/files/${segment(name.join('/'))}`));
  return isUtf8(bytes)
    ? { uri, mimeType: 'text/plain', text: bytes.toString() }
    : { uri, mimeType: bytesType, blob: bytes.toString('base64') };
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
