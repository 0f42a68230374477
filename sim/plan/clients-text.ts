import type { LineReader } from './line-reader.ts';
import type { Clients } from './plan.ts';

/** The kinds of clients that a line counts. */
const counted = [
  'writers',
  'readers',
  'agents',
  'deciders',
  'people',
  'rivals',
  'teams',
  'tenants',
  'sessions',
  'publishers',
  'claimers',
  'models',
  'keys',
] as const;

/** The words that have no number, and their fields. */
const modifiers = [
  ['lagging', 'areLagging'],
  ['sleepy', 'areSleepy'],
  ['patient', 'arePatient'],
  ['quick', 'areQuick'],
  ['chatty', 'areChatty'],
  ['stepping', 'areStepping'],
  ['locking', 'areLocking'],
  ['impatient', 'areImpatient'],
  ['watching', 'areWatching'],
  ['joined', 'areJoined'],
  ['asking', 'areAsking'],
] as const;

/** Reads the rest of a line `clients`, whose words may come in any order. There are no clients of other kinds. */
export function readClients(r: LineReader): Clients {
  let clients: Clients = { writers: 0, readers: 0, agents: 0, deciders: 0, people: 0 };
  const seen = new Set<string>();
  while (!r.isAtEnd) {
    const word = r.word();
    if (seen.has(word)) r.fail(`${word} is named twice`);
    seen.add(word);
    const kind = counted.find((known) => known === word);
    const modifier = modifiers.find(([known]) => known === word)?.[1];
    if (kind !== undefined) clients = { ...clients, [kind]: kind === 'keys' ? r.whole(1, 10_000) : r.whole(0, 100) };
    else if (modifier !== undefined) clients = { ...clients, [modifier]: true };
    else r.fail(`unexpected ${word.slice(0, 80)}; the kinds of clients are ${counted.join(', ')}`);
  }
  return clients;
}

export function formatClients({
  writers,
  readers,
  agents,
  deciders,
  people,
  areLagging,
  areSleepy,
  arePatient,
  areQuick,
  areChatty,
  areStepping,
  rivals,
  areImpatient,
  ...more
}: Clients): string {
  const count = (name: string, value: number | undefined): string => (value === undefined ? '' : ` ${name} ${value}`);
  return [
    `clients writers ${writers} readers ${readers} agents ${agents}`,
    deciders === 0 ? '' : ` deciders ${deciders}`,
    more.areAsking ? ' asking' : '',
    people === 0 ? '' : ` people ${people}`,
    areLagging ? ' lagging' : '',
    areSleepy ? ' sleepy' : '',
    arePatient ? ' patient' : '',
    areQuick ? ' quick' : '',
    areChatty ? ' chatty' : '',
    areStepping ? ' stepping' : '',
    more.areLocking === true ? ' locking' : '',
    count('rivals', rivals),
    areImpatient ? ' impatient' : '',
    more.areWatching === true ? ' watching' : '',
    ...(['teams', 'tenants', 'sessions', 'publishers', 'claimers', 'models', 'keys'] as const).map((name) => count(name, more[name])),
    more.areJoined === true ? ' joined' : '',
  ].join('');
}
