import type { NodeId } from '../../src/core/ids.ts';
import { changeOf, type Travelling } from '../../test/support/raft/transcript.ts';
import type { Loss, TranscriptNode } from '../../test/support/raft/transcript-node.ts';
import { type Budget, costOf } from './budget.ts';
import type { View } from './view.ts';

/** Something that can happen to one node. */
export interface Input {
  /** The node's place, from 0. */
  readonly node: number;
  readonly cost: Budget;
  /** The same as a command of a transcript, or the message that arrives. */
  readonly told: string | Travelling;
  readonly isPossible: (view: View) => boolean;
  readonly give: (node: TranscriptNode) => void;
}

/** The choices of a situation. */
export interface Choices {
  /** The kinds of loss that may hit a node; by default a lost disk. */
  readonly losses?: readonly Loss[];
  /** The changes of members that a leader may propose, in the words of the command `change`. */
  readonly changes?: readonly string[];
  /** If true, every message of the preparation may arrive again. By default only those in flight may arrive. */
  readonly hasEchoes?: boolean;
}

const always = (): boolean => true;
const leads = ({ role }: View): boolean => role === 'leader';

export const placeOf = (id: NodeId): number => Number(id.slice(1)) - 1;

export const deliveryOf = (sent: Travelling): Input => ({
  node: placeOf(sent.to),
  cost: 0,
  told: sent,
  isPossible: always,
  give: ({ raft }) => raft.step(sent.from, sent.message),
});

/** All inputs of a node but messages. They assume the `short-timers` of a transcript. */
export function eventsAt(node: number, { losses = ['lost-disk'], changes = [] }: Choices): readonly Input[] {
  const id = node + 1;
  // Three bytes fill a message, so that an entry can travel without the next one.
  const command = `by${id}`;
  const inputs: readonly Omit<Input, 'node'>[] = [
    {
      cost: costOf('timeouts'),
      told: `tick ${id} 2`,
      isPossible: (view) => !leads(view),
      give: ({ raft }) => {
        raft.tick();
        raft.tick();
      },
    },
    { cost: costOf('heartbeats'), told: `tick ${id}`, isPossible: leads, give: ({ raft }) => raft.tick() },
    {
      cost: costOf('proposals'),
      told: `propose ${id} ${command}`,
      isPossible: leads,
      give: ({ raft }) => void raft.propose(new TextEncoder().encode(command)),
    },
    { cost: costOf('crashes'), told: `restart ${id}`, isPossible: always, give: (at) => at.restart() },
    {
      cost: costOf('snapshots'),
      told: `compact ${id}`,
      isPossible: ({ isBusy, commitIndex, compacted }) => !isBusy && commitIndex > compacted,
      give: (at) => at.compact(),
    },
    ...losses.map((loss) => ({
      cost: costOf('losses'),
      told: `lose ${id} ${loss}`,
      isPossible: always,
      give: (at: TranscriptNode) => at.lose(loss),
    })),
    ...changes.map((words) => ({
      cost: costOf('changes'),
      told: `change ${id} ${words}`,
      isPossible: leads,
      give: ({ raft }: TranscriptNode) => void raft.proposeConfigChange(changeOf(words.split(' '))),
    })),
  ];
  return inputs.map((input) => ({ ...input, node }));
}
