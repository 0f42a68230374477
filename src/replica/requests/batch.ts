import { maxRuleSteps } from '../../state/bounds.ts';
import { type Command, isQuick, type SessionCommand, stepsToApply } from '../../state/commands.ts';
import type { StepTables } from '../../state/steps.ts';
import { maxCompared } from '../../tasks/seating.ts';
import { maxCommandsPerEntry } from '../../wire/limits.ts';
import { seatsFreedBy } from '../work/freed-seats.ts';

/** In a large state, a command may take a millisecond. An entry has at most 64, unless they are known to be quick. */
const usualSteps = maxRuleSteps / 64;
/** The leader compares the members of a group, and names heirs in an entry, even if the command is then rejected. */
const heirSteps = (members: number): number => 5000 + 250 * Math.min(members, maxCompared);

/** The share of an entry that the command takes. */
const stepsOf = (state: StepTables, command: Command): number =>
  isQuick(command) ? 0 : Math.max(usualSteps, knownStepsOf(state, command));

/** The same for commands that are known to be slow, and 0 for others. */
export function knownStepsOf(state: StepTables, command: Command): number {
  let steps = stepsToApply(command, state);
  for (const { group } of seatsFreedBy(command, state)) steps += heirSteps(state.registry.countUpIn(group));
  return steps;
}

/** Takes as many commands as fit, and at least one. `state` has the rules that will route them. */
export function batchOf<Item extends { readonly bytes: Uint8Array; readonly sent: SessionCommand }>(
  state: StepTables,
  maxBytes: number,
  take: (isWanted: (item: Item) => boolean) => Item | undefined,
): readonly Item[] {
  const batch: Item[] = [];
  let bytes = 0;
  let steps = 0;
  while (batch.length < maxCommandsPerEntry && steps < maxRuleSteps) {
    const item = take((next) => batch.length === 0 || bytes + next.bytes.length <= maxBytes);
    if (item === undefined) break;
    batch.push(item);
    bytes += item.bytes.length;
    steps += stepsOf(state, item.sent.command);
  }
  return batch;
}
