import type { Replica } from '../../../src/replica/replica.ts';
import { hold } from '../../violation.ts';

/** A node answers a heartbeat from its own state only if the leader has nothing to add, and nothing to learn. */
export function checkOwnAnswers(replica: Replica): void {
  const { heartbeatRelay } = replica.requests.queues;
  const answer = heartbeatRelay.answer.bind(heartbeatRelay);
  heartbeatRelay.answer = (beat) => {
    const reply = answer(beat);
    if (reply === undefined) return undefined;
    const { registry, seats } = replica.state;
    const { generation, state, group } = registry.get(beat.agent) ?? {};
    const check = (condition: boolean, flaw: string): void =>
      hold(condition, 'only-leaders-answer', () => `${replica.id} answers the heartbeat of ${beat.agent} by itself, although ${flaw}`);
    check(generation === beat.generation, 'it has not that registration');
    check(state === 'up' && beat.report.status !== 'draining', 'the agent is down or draining');
    check(group === undefined || seats.get(group) === undefined, 'its group has a seat');
    return reply;
  };
}
