import { counted } from '../../../src/core/words.ts';
import { lockBounds } from '../../../src/state/bounds.ts';
import type { LockAnswer } from '../../cli/answers/locks.ts';
import { visible } from '../../cli/output.ts';
import { type Explanation, ms } from './explanations.ts';

type Client = LockAnswer['waiters'][number];

/** Explains who holds a lock, who waits for it, and when it passes on. */
export function explainLock({ name, slots = 1, holders, waiters }: LockAnswer, nowMs: number): Explanation {
  if (holders.length === 0) return { verdict: `lock ${name} is free`, reasons: [] };
  const ageOf = ({ since }: Client): string => ms(Math.max(0, nowMs - Date.parse(since)));
  const use = slots === 1 ? 'is held' : `has ${holders.length} of its ${slots} slots held`;
  return {
    verdict: `lock ${name} ${use}, with ${counted(waiters.length, 'waiter')}`,
    reasons: [
      ...holders.flatMap((holder) => [
        holder.ended === undefined
          ? `${nameOf(holder)} has held it for ${ageOf(holder)}, under fence ${holder.fence}${valueOf(holder)}`
          : `${nameOf(holder)} got it ${ageOf(holder)} ago, under fence ${holder.fence}, and ${holder.ended === 'broken' ? 'an administrator has broken it' : 'has ended'}`,
        `  its slot passes on ${passingOf(holder)}`,
      ]),
      ...waiters.map((waiter, at) => `${nameOf(waiter)} has waited for ${ageOf(waiter)}, at place ${at + 1}${valueOf(waiter)}`),
    ],
  };
}

function passingOf({ ended, keptUntil, ttlMs }: LockAnswer['holders'][number]): string {
  if (ended === 'broken') return `when it has stopped, or ${ms(lockBounds.graceMs)} after the break`;
  if (ended === 'kept') return `at ${keptUntil}, because of --hold`;
  const least = keptUntil === undefined ? '' : `, but not before ${keptUntil}`;
  return `when it releases the lock, or ${ms(ttlMs)} after its last renewal${least}`;
}

const nameOf = ({ owner = 'a client without a name', token }: Client): string =>
  `${visible(owner)}${token === undefined ? '' : ` (token ${token})`}`;

const valueOf = ({ value }: Client): string => (value === undefined || value === '' ? '' : `, with the value ${visible(value)}`);
