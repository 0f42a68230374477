import { isName } from '../core/ids.ts';

/** The pages of the dashboard, in the order of its menu. */
export const dashboardPages = [
  'now',
  'tasks',
  'batches',
  'reviews',
  'queues',
  'schedules',
  'errors',
  'agents',
  'cluster',
  'decisions',
  'splits',
  'keys',
] as const;

/** Reads from a node's own state. Resolves to undefined if the node has no such thing. */
type Look = (path: string, query?: Readonly<Record<string, string>>) => Promise<unknown>;

/**
 * Finds the page of the dashboard for a word, such as `/tasks/review-17`. The word names a task, an agent, a page, a
 * batch, a queue, a schedule, a node, a vote, a split or a key, in this order. Four digits of a vote's id are enough.
 */
export async function dashboardPageOf(word: string, look: Look): Promise<string | undefined> {
  const id = encodeURIComponent(word);
  const isPage = dashboardPages.some((page) => page === word);
  for (const page of isName(word) ? ['tasks', 'agents', ...(isPage ? [] : ['batches', 'queues', 'schedules'])] : [])
    if ((await look(`/v1/${page}/${id}`)) !== undefined) return `/${page}/${id}`;
  if (isPage) return `/${word}`;
  if (namesIn(await look('/v1/status'), 'members', 'name').includes(word)) return '/cluster';
  if (/^[0-9a-f]{64}(\.\d{1,4})?$/.test(word) && (await look(`/v1/votes/${id}`)) !== undefined) return `/decisions/${id}`;
  if (/^[0-9a-f]{4,63}$/.test(word)) {
    const vote = namesIn(await look('/v1/votes', { limit: '1000' }), 'items', 'id').find((each) => each.startsWith(word));
    if (vote !== undefined) return `/decisions/${vote}`;
  }
  if (/^\d+-\d+$/.test(word) && namesIn(await look('/v1/partition/history'), 'items', 'id').includes(word)) return `/splits/${id}`;
  const [key] = namesIn(await look('/v1/kv', { prefix: word, limit: '1' }), 'items', 'key');
  return key === undefined ? undefined : key === word ? `/keys/${id}` : `/keys?prefix=${id}`;
}

const fieldOf = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;

function namesIn(answer: unknown, list: string, field: string): string[] {
  const items = fieldOf(answer, list);
  return Array.isArray(items) ? items.map((item) => String(fieldOf(item, field))) : [];
}
