import type { AgentId } from '../../../src/core/ids.ts';
import type { Desk } from './office.ts';

/** The swarm of all the tenants' agents. */
export const crew = 'crew';
/** The swarm of most of them. They also have a capability of this name, which one queue requires. */
export const night = 'night';

/** Some of them name the same files. */
const patterns = ['lib/*', 'lib/a/*', 'lib/a/one', 'lib/b/two', 'lib/b*', 'guide/*', 'guide/index', 'notes'];

/** One step of an agent with its colleagues: it sends or reads messages, or reserves or releases files. */
export function cooperate(office: Desk, agent: AgentId, generation: number): void {
  const { state } = office;
  if (state === undefined || state.version < 4) return;
  const draw = office.below(10);
  if (draw < 3) {
    const colleague = office.pick([agent, ...state.registry.inSwarm(crew)]);
    const to = office.oneIn(3) ? ({ kind: 'swarm', to: crew } as const) : ({ kind: 'agent', to: colleague } as const);
    // A rare burst is more than a mailbox holds.
    for (let left = to.kind === 'agent' && office.oneIn(30) ? 105 : 1; left > 0; left--)
      office.send({ op: 'SendMessage', ...to, from: agent, text: `text ${office.below(1000)}`, task: undefined });
  } else if (draw < 5) {
    office.send({ op: 'ReadMessages', agent, upTo: office.pick([0, ...state.messages.mailboxOf(agent).numbers]) });
  } else if (draw < 9) {
    const [paths, ttlMs] = [[office.pick(patterns), office.pick(patterns)], 1000 + office.below(5000)];
    office.send({ op: 'ReservePaths', agent, generation, paths, ttlMs, isShared: office.oneIn(3), why: undefined });
  } else {
    const [own] = state.reservations.of(agent).values();
    if (own !== undefined) office.send({ op: 'ReleaseReservation', fence: own.fence });
  }
}
