import { usePaged } from '../data/paging.ts';
import type { Query } from '../data/request.ts';
import { clock, number } from '../words.ts';
import { Card, Table } from './basics.tsx';
import { isBlank, List } from './list.tsx';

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
export function Locks({ filter }: { readonly filter: Query }) {
  const paged = usePaged<Lock>({ path: '/v1/locks', filter, size: 50, name: 'locks', on: ['lock'], gapMs: 1000 });
  return isBlank(paged) ? null : (
    <Card title="Locks">
      <List of="locks" paged={paged}>
        {(locks) => (
          <Table
            heads={['Lock', 'State', 'Owner', 'Value', 'Since', 'Fence']}
            items={locks.flatMap((lock) => [...lock.holders, ...lock.waiters].map((ticket, place) => ({ lock, ticket, place })))}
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
        )}
      </List>
    </Card>
  );
}
