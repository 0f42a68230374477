import { defaultPolicy, maxPolicyMs, minPolicyMs, modes } from '../../placement/policy.ts';
import { command } from '../command.ts';
import { oneOf, optional, whole } from '../field.ts';
import { done } from '../apply-context.ts';

const duration = optional(whole(minPolicyMs, maxPolicyMs));

/** Changes the given settings of autopilot, and keeps the others. */
export const putAutopilot = command({
  op: 'PutAutopilot',
  number: 66,
  since: 5,
  fields: { mode: optional(oneOf(modes)), replaceAfterMs: duration, stableForMs: duration },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ placement }, { mode, replaceAfterMs, stableForMs }) {
    const before = placement.autopilot ?? defaultPolicy;
    placement.autopilot = {
      mode: mode ?? before.mode,
      replaceAfterMs: replaceAfterMs ?? before.replaceAfterMs,
      stableForMs: stableForMs ?? before.stableForMs,
    };
    return done;
  },
});
