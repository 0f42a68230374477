import { defined } from '../../src/core/assert.ts';
import type { Answer } from '../../src/core/errors.ts';
import { byText } from '../../src/core/text-order.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { resultsIn } from '../../src/state/batch-results.ts';
import { batchOfCalls, type Joinable, joinedCalls } from '../../src/state/joining.ts';
import type { CommandResult } from '../../src/state/results.ts';

export interface SimulatedWrite extends Joinable {
  readonly done: (answer: Answer<CommandResult>) => void;
}

const timeoutMs = 2000;

/** Submits the writes of different clients, which may come in any order, in as few commands as possible. */
export function submitTogether({ requests }: Replica, writes: readonly SimulatedWrite[]): void {
  const sorted = writes.toSorted((a, b) => byText(kindOf(a), kindOf(b)));
  for (const group of joinedCalls(sorted)) {
    const [only] = group;
    if (only !== undefined && group.length === 1) {
      requests.submit(only.command, only.idempotencyKey, timeoutMs, only.done);
      continue;
    }
    const batch = batchOfCalls(group);
    requests.submit(batch, undefined, timeoutMs, (answer) => {
      const results = answer.ok ? resultsIn(batch, answer.value) : [];
      for (const [at, { done }] of group.entries())
        done(answer.ok ? { ok: true, value: defined(results[at], 'each write has a result') } : answer);
    });
  }
}

const kindOf = ({ command, idempotencyKey }: Joinable): string => `${command.op} ${idempotencyKey === undefined}`;
