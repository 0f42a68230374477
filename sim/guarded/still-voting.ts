import { approval } from '../../src/byzantine/certificates/guard.ts';
import { byzantineQuorum, faultTolerance } from '../../src/byzantine/quorum.ts';
import { hold } from '../violation.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { requestOf } from './votes-of-clients.ts';

const patienceUs = 30_000_000;
const lookUs = 50_000;

/**
 * Opens a vote at an honest member of a healed cluster, while the attackers go on. All honest members approve it, and
 * each must get its certificate. Before that, those that lost their disks must vote again.
 *
 * Neither is required with more than F faulty members: attackers, and those that may not vote.
 */
export function voteAgain(world: World): void {
  const until = (what: string, isDone: () => boolean): void => {
    const endUs = world.queue.nowUs + patienceUs;
    for (let atUs = world.queue.nowUs + lookUs; canVote(world) && !isDone(); atUs += lookUs) {
      hold(atUs <= endUs, 'votes-are-decided', () => `the cluster has healed, but ${what}`);
      world.runUntil(atUs);
    }
  };
  until('a member may not vote', () => honestOf(world).every(mayVote));
  let id: string | undefined;
  let opener: Machine | undefined;
  /** The process that has yet to answer. It never does if it ends, as at a failed write that was due from before. */
  let asked: Machine['replica'];
  until('opens no vote', () => {
    const votes = honestOf(world)[0]?.votes;
    const isOpening = asked !== undefined && asked === opener?.replica;
    if (id !== undefined || isOpening || votes === undefined) return id !== undefined;
    opener = honestOf(world)[0];
    asked = opener?.replica;
    votes.open(requestOf({ kind: 'decision', subject: 'still voting', payload: '' }, patienceUs / 1000), undefined, (answer) => {
      asked = undefined;
      if (answer.ok) id = answer.value.id;
    });
    return false;
  });
  // A change that was approved before the healing may remove the proposer, which ends its votes.
  const isOrphaned = (): boolean => opener !== undefined && !honestOf(world).includes(opener);
  until(`vote ${id} is not approved`, () => {
    // In the next epoch the vote has another id. A new voter does not know the first one, but the proposer does.
    id = opener?.votes?.view(id ?? '')?.id ?? id;
    return isOrphaned() || honestOf(world).filter((machine) => !approve(machine, id ?? '')).length === 0;
  });
  if (isOrphaned()) voteAgain(world);
}

/** Casts the node's ballot. Returns true once it has the certificate. */
function approve({ votes }: Machine, id: string): boolean {
  const view = votes?.view(id);
  if (view === undefined) votes?.seek(id);
  else if (view.state === 'open') votes?.cast(id, approval, () => {});
  return view?.outcome === approval;
}

const mayVote = ({ votes }: Machine): boolean => votes?.mayVote === true;

const votersOf = ({ observer }: World) => observer.agreed.newestConfigurations.at(-1)?.voters ?? [];

const honestOf = (world: World): readonly Machine[] =>
  world.machines.filter(({ id }) => votersOf(world).includes(id) && !world.observer.attackers.has(id));

function canVote(world: World): boolean {
  const n = votersOf(world).length;
  return faultTolerance(n) > 0 && honestOf(world).filter(({ votes }) => votes?.mayVote !== false).length >= byzantineQuorum(n);
}
