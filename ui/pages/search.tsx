import type { OpenChange } from '../../src/contract/coding/reviews.ts';
import { searchFor } from '../../src/core/text.ts';
import { isTag } from '../../src/state/input-rules.ts';
import type { Agent, Batch, Key, Page, Queue, Schedule, Status, Vote } from '../data/answers.ts';
import { findPage } from '../data/paging.ts';
import { linkTo, linkToTasks, place } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, refusalOf, withQuery } from '../data/request.ts';
import { searchTasks } from '../data/search.ts';
import { Card, Empty, Heading, Loaded, shownTitle, Table } from '../parts/basics.tsx';
import { cut, spaced } from '../words.ts';

/** Finds of each kind. Its own page has all of them. */
const maxShown = 10;

interface Find {
  readonly name: string;
  readonly href: string;
  readonly about: string;
}

interface Finds {
  readonly items: readonly Find[];
  readonly hasMore: boolean;
  /** Why this kind was not searched to its end. */
  readonly refusal?: string | undefined;
}

const atNode =
  <T,>(path: string, findOf: (item: T) => Find, filter = 'search') =>
  async (search: string): Promise<Finds> => {
    const { items, cursor } = await findPage<T>(path, { [filter]: search }, maxShown + 1);
    return { items: items.map(findOf), hasMore: cursor !== undefined };
  };

const among = (items: readonly Find[], search: string): Finds => ({
  items: items.filter(({ name, about }) => searchFor(search)(name, about)),
  hasMore: false,
});

const thing = (page: string, id: string, about: string, name = id): Find => ({ name, href: linkTo(page, id), about });
const searchOn = (page: string, search: string, filter = 'search'): string =>
  page === 'tasks' ? linkToTasks({ search }) : withQuery(linkTo(page), { [filter]: search });

const agentFind = ({ id, status }: Agent): Find => thing('agents', id, status);

/** The kinds of things, each with the page that lists them, and with that page's filter if it isn't `search`. */
const kinds: readonly (readonly [title: string, page: string, find: (search: string) => Promise<Finds>, filter?: string])[] = [
  [
    'Tasks',
    'tasks',
    async (search) => {
      const { items, cursor, isCut, refusal } = await searchTasks({ search });
      return {
        items: items.map(({ id, title, state }) => thing('tasks', id, spaced(state), shownTitle(title))),
        hasMore: isCut || cursor !== undefined,
        refusal: refusal?.message,
      };
    },
  ],
  ['Agents', 'agents', atNode('/v1/agents', agentFind)],
  [
    'Agents with this capability',
    'agents',
    async (search) => (isTag(search) ? await atNode('/v1/agents', agentFind, 'all')(search) : { items: [], hasMore: false }),
    'all',
  ],
  ['Votes', 'decisions', atNode<Vote>('/v1/votes', ({ id, subject, state, outcome }) => thing('decisions', id, outcome ?? state, subject))],
  [
    'Locks',
    'keys',
    atNode<{ name: string }>('/v1/locks', ({ name }) => ({ name, href: withQuery(linkTo('keys'), { prefix: name }), about: 'held' })),
  ],
  ['Keys', 'keys', atNode<Key>('/v1/kv', ({ key, value }) => thing('keys', key, cut(value, 80)))],
  ['Batches', 'batches', atNode<Batch>('/v1/batches', ({ id, type }) => thing('batches', id, type))],
  ['Queues', 'queues', atNode<Queue>('/v1/queues', ({ name, waiting }) => thing('queues', name, `${waiting} waiting`))],
  ['Schedules', 'schedules', atNode<Schedule>('/v1/schedules', ({ name, cron }) => thing('schedules', name, cron))],
  [
    'Reserved files',
    'agents',
    atNode<{ path: string; agent: string }>('/v1/reservations', ({ path, agent }) => thing('agents', agent, agent, path)),
  ],
  [
    'Open changes',
    'reviews',
    async (search) => {
      const { items } = await get<Page<OpenChange>>('/v1/changes');
      return among(
        items.map(({ id, prompt = '' }) => thing('reviews', id, prompt)),
        search,
      );
    },
  ],
  [
    'Nodes',
    'cluster',
    async (search) => {
      const { members } = await get<Status>('/v1/status');
      return among(
        members.map(({ name }) => ({ name, href: linkTo('cluster'), about: '' })),
        search,
      );
    },
  ],
];

/** A token may be for some keys only, and a node may hold no votes. Such refusals hide nothing that it could show. */
function unsearched(error: unknown): Finds {
  const { problem, message } = refusalOf(error);
  const hasNone = problem.code === 'forbidden' || problem.code === 'byzantine_unavailable';
  return { items: [], hasMore: false, refusal: hasNone ? undefined : message };
}

async function searchAll(search: string) {
  const all = await Promise.all(
    kinds.map(async ([title, page, find, filter]) => ({ title, page, filter, ...(await find(search).catch(unsearched)) })),
  );
  const found = all.filter(({ items, hasMore, refusal }) => items.length > 0 || hasMore || refusal !== undefined);
  // The table of tasks says more about them.
  if (found.length === 1 && found[0]?.page === 'tasks' && place.peek().page === 'search') location.replace(searchOn('tasks', search));
  return found;
}

/** All things that have a text in their names. */
export function SearchPage() {
  const { search = '' } = place.value.query;
  const read = useRead(search, () => searchAll(search), { on: [] });
  return (
    <>
      <Heading
        title="Search"
        lead={
          <>
            Names with <bdi class="strong">{cut(search)}</bdi>
          </>
        }
      />
      <Loaded read={read}>
        {(found) =>
          found.length === 0 ? (
            <section class="card">
              <Empty title="Nothing has such a name" />
            </section>
          ) : (
            found.map(({ title, page, filter, items, hasMore, refusal }) => (
              <Card
                key={title}
                title={title}
                aside={
                  <a href={searchOn(page, search, filter)}>{hasMore || items.length > maxShown ? 'There are more →' : 'On their page →'}</a>
                }
              >
                {refusal !== undefined && <p class="remark">They were not all searched: {refusal}</p>}
                {items.length > 0 && (
                  <Table
                    heads={['Name', 'About']}
                    items={items.slice(0, maxShown)}
                    keyOf={({ name, href }) => `${href} ${name}`}
                    cells={({ name, href, about }) => [
                      <div class="name">
                        <a href={href}>{name}</a>
                      </div>,
                      <span class="value">{about}</span>,
                    ]}
                  />
                )}
              </Card>
            ))
          )
        }
      </Loaded>
    </>
  );
}
