import { command } from '../command.ts';
import { text, where } from '../field.ts';
import { done } from '../apply-context.ts';

/** Sets the key for the MACs of handles. The first one stays, so that a handle is valid under every leader. */
export const putHandleKey = command({
  op: 'PutHandleKey',
  number: 58,
  since: 4,
  // Not `key`, because the audit prints fields of that name.
  fields: { hex: where(text(64, 64), (hex) => /^[\da-f]+$/.test(hex), 'expected hexadecimal digits') },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ handles }, { hex }) {
    handles.key ??= hex;
    return done;
  },
});
