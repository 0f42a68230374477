import { maxRuleSteps } from '../../state/bounds.ts';
import type { SessionCommand } from '../../state/commands.ts';
import { maxCommandsPerEntry } from '../../wire/limits.ts';
import { stepsOf, type StepTables } from './command-steps.ts';

/** Takes as many commands as fit, and at least one. `state` has the rules that will route them. */
export function batchOf<Item extends { readonly bytes: Uint8Array; readonly sent: SessionCommand }>(
  state: StepTables,
  maxBytes: number,
  take: (isWanted: (item: Item) => boolean) => Item | undefined,
): readonly Item[] {
  const batch: Item[] = [];
  let [bytes, steps] = [0, 0];
  while (batch.length < maxCommandsPerEntry && steps < maxRuleSteps) {
    const item = take((next) => batch.length === 0 || bytes + next.bytes.length <= maxBytes);
    if (item === undefined) break;
    batch.push(item);
    bytes += item.bytes.length;
    steps += stepsOf(state, item.sent.command);
  }
  return batch;
}
