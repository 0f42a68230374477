import type { Page } from '../data/answers.ts';
import { useRead } from '../data/reading.ts';
import { windowSize } from '../data/readings.ts';
import { get } from '../data/request.ts';
import { clock, number } from '../words.ts';
import { Card, Table } from './basics.tsx';

interface Ticket {
  readonly owner?: string;
  readonly value?: string;
  readonly since: string;
  readonly fence?: number;
  readonly ended?: 'broken' | 'kept';
  readonly keptUntil?: string;
}

interface Lock {
  readonly name: string;
  readonly slots: number;
  readonly holders: readonly Ticket[];
  readonly waiters: readonly Ticket[];
}

function stateOf({ ended, keptUntil = '' }: Ticket, place: number, slots: number): string {
  if (place >= slots) return `waits at place ${number(place - slots + 1)}`;
  if (ended !== undefined) return ended === 'broken' ? 'is broken' : `has ended; kept until ${clock(Date.parse(keptUntil))}`;
  return slots === 1 ? 'holds' : `holds 1 of ${number(slots)} slots`;
}

/** The holders and waiters of all locks. Nothing is shown while no lock is held. */
export function Locks({ prefix }: { readonly prefix: string }) {
  const { data } = useRead(prefix, () => get<Page<Lock>>('/v1/locks', { prefix, limit: windowSize }), { on: ['lock'], gapMs: 1000 });
  const all = (data?.items ?? []).flatMap((lock) => [...lock.holders, ...lock.waiters].map((ticket, place) => ({ lock, ticket, place })));
  const isCut = data?.cursor !== undefined || all.length > windowSize;
  return all.length === 0 ? null : (
    <Card title="Locks" aside={isCut ? `the first ${Math.min(all.length, windowSize)}` : undefined}>
      <Table
        heads={['Lock', 'State', 'Owner', 'Value', 'Since', 'Fence']}
        items={all.slice(0, windowSize)}
        keyOf={({ lock, place }) => `${place} ${lock.name}`}
        cells={({ lock: { name, slots }, ticket, ticket: { owner, value, since, fence }, place }) => [
          <code class="value">{name}</code>,
          stateOf(ticket, place, slots),
          owner && <span class="value">{owner}</span>,
          value && <code class="value">{value}</code>,
          clock(Date.parse(since)),
          fence,
        ]}
      />
    </Card>
  );
}
