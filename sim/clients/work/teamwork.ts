import type { AgentId } from '../../../src/core/ids.ts';
import type { CommandSender } from './client-context.ts';

/** The swarm of all the tenants' agents. */
export const crewSwarm = 'crew';
/** The swarm of most of them. They also have a capability of this name, which one queue requires. */
export const nightSwarm = 'night';

/** Some of them name the same files. */
const patterns = ['lib/*', 'lib/a/*', 'lib/a/one', 'lib/b/two', 'lib/b*', 'guide/*', 'guide/index', 'notes'];

/** One step of an agent with other agents: it sends or reads messages, or reserves or releases files. */
export function cooperate(context: CommandSender, agent: AgentId, generation: number): void {
  const { state } = context;
  if (state === undefined) return;
  const draw = context.below(10);
  if (draw < 3) {
    const recipient = context.pick([agent, ...state.registry.inSwarm(crewSwarm)]);
    const to = context.oneIn(3) ? ({ kind: 'swarm', to: crewSwarm } as const) : ({ kind: 'agent', to: recipient } as const);
    // A rare burst is more than a mailbox holds.
    for (let left = to.kind === 'agent' && context.oneIn(30) ? 105 : 1; left > 0; left--)
      context.send({ op: 'SendMessage', ...to, from: agent, text: `text ${context.below(1000)}`, task: undefined });
  } else if (draw < 5) {
    context.send({ op: 'ReadMessages', agent, upTo: context.pick([0, ...state.messages.mailboxOf(agent).numbers]) });
  } else if (draw < 9) {
    const paths = [context.pick(patterns), context.pick(patterns)];
    const ttlMs = 1000 + context.below(5000);
    context.send({ op: 'ReservePaths', agent, generation, paths, ttlMs, isShared: context.oneIn(3), why: undefined });
  } else {
    const [own] = state.reservations.of(agent).values();
    if (own !== undefined) context.send({ op: 'ReleaseReservation', fence: own.fence });
  }
}
