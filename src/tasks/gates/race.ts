import { dueCapabilitiesOf } from '../agreement.ts';
import { isPendingRace } from '../task.ts';
import type { TaskGate } from './gate.ts';

/** Keeps a race from all agents. Once it has its runners, the gate `wait` does. */
export const raceGate: TaskGate = {
  name: 'race',
  isClosed: (_tables, task) => isPendingRace(task),
  why: (_tables, race) => ({ detail: `gets a runner for each of ${dueCapabilitiesOf(race).join(', ')} as soon as it is due` }),
};
