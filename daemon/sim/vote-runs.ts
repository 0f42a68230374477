import type { VoteDepth, VoteResult } from '../../sim/votes/run-vote.ts';
import type { VotePlan } from '../../sim/votes/vote-plan.ts';
import type { Context } from '../cli/context.ts';
import { type JobFlags, seedsInProcesses, seedsOf } from './seed-runs.ts';

export interface VoteFlags extends JobFlags {
  readonly nodes?: number;
  readonly faulty?: number;
  readonly twins?: boolean;
  readonly frames?: boolean;
  readonly progress?: number;
}

/** Numbers of members, chosen by the seed if none is given. */
const sizes = [4, 7, 4, 5, 4, 10, 4, 6] as const;

/**
 * One in this many seeds simulates frames too, which takes as long as a hundred other votes. A prime, so that it meets
 * all numbers of members.
 */
const framesEvery = 127;

/** Returns flags that make another process simulate the same votes. */
export const sameVotes = ({ nodes, faulty, frames }: VoteFlags): string[] => [
  ...(nodes === undefined ? [] : ['--nodes', String(nodes)]),
  ...(faulty === undefined ? [] : ['--faulty', String(faulty)]),
  ...(frames === true ? ['--frames'] : []),
];

/** Simulates the votes in this process until `report` has enough. */
export async function runVotes(context: Context, flags: VoteFlags, report: (result: VoteResult) => boolean): Promise<void> {
  const { runVotePlan } = await import('../../sim/votes/run-vote.ts');
  const onLine = flags.trace === true ? (line: string) => context.out(`${line}\n`) : undefined;
  for await (const [seed, plan, depth] of plansOf(flags)) {
    if (context.interrupt.aborted || !report(runVotePlan(seed, plan, depth, onLine))) return;
    // Lets the process handle Ctrl-C.
    await new Promise((resolve) => setImmediate(resolve));
  }
}

async function* plansOf(flags: VoteFlags): AsyncGenerator<[number, VotePlan, VoteDepth]> {
  const { twins, frames, nodes, faulty } = flags;
  if (twins === true) {
    const { twinRounds } = await import('../../sim/votes/twin-rounds.ts');
    let place = 0;
    for (const plan of twinRounds()) yield [place++, plan, frames === true ? 'frames' : 'engine'];
    return;
  }
  const { drawVotePlan } = await import('../../sim/votes/vote-plan.ts');
  const { SeededRandom } = await import('../../src/core/random.ts');
  for await (const one of seedsOf(flags)) {
    const n = nodes ?? sizes[one % sizes.length] ?? 4;
    yield [one, drawVotePlan(new SeededRandom(one), { n, faulty }), frames === true || one % framesEvery === 0 ? 'frames' : 'engine'];
  }
}

const parseResult: (line: string) => VoteResult = JSON.parse;

/** Simulates the votes in parallel processes. */
export const runVotesInProcesses = (context: Context, flags: VoteFlags, report: (result: VoteResult) => boolean): Promise<void> =>
  seedsInProcesses(context, flags, {
    command: ['sim', 'byzantine'],
    flags: sameVotes(flags),
    things: 'votes',
    // A vote without frames takes about as long as asking for it.
    portion: flags.frames === true ? 1 : 16,
    // Output of another process of this program.
    onLine: (line) => report(parseResult(line)),
  });
