import { nextConfiguration, successionAction } from '../../src/byzantine/certificates/epoch-chain.ts';
import { approval, type GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import { byzantineQuorum, faultTolerance } from '../../src/byzantine/quorum.ts';
import type { MemberChange } from '../../src/raft/configuration-change.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { hold } from '../violation.ts';
import { leaderOf } from '../world/leader-of.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { rules } from './signers.ts';
import { contextOf, requestOf } from './votes-of-clients.ts';

const patienceUs = 30_000_000;
const lookUs = 50_000;
/** Time for the ballots on a change. */
const voteMs = 4000;

/**
 * Opens a vote at an honest member of a healed cluster, while the attackers go on. All honest members approve it, and
 * each must get its certificate. Before that, those that lost their disks must vote again.
 *
 * Neither is required with more than F faulty members: attackers, and those that may not vote.
 */
export function voteAgain(world: World): void {
  const until = (what: string, isDone: () => boolean): void => runUntil(world, 'votes-are-decided', what, isDone);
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

/** Every vote in the log of a healed cluster must end there, although no client waits for it. */
export function endLoggedVotes(world: World): void {
  runUntil(world, 'decided-votes-take-effect', 'a vote stays open in its log', () => {
    const leader = leaderOf(world);
    return leader !== undefined && (leader.state.votes.open.size === 0 || world.observer.attackers.has(leader.id));
  });
}

/**
 * Changes the members of a healed cluster by a vote: a voter leaves, or the epoch is renewed if that would end the
 * guard. Before that, people try to approve an eviction that lacks its payload. No change may have blocked the next.
 */
export function changeAgain(world: World): void {
  const epochs = (): readonly number[] => honestOf(world).map(({ replica }) => replica?.guard?.current.epoch ?? 0);
  const first = Math.max(...epochs());
  const mistake: GuardedAction = { kind: 'evict', subject: `evict:${votersOf(world)[0]}`, payload: '' };
  const opened: string[] = [];
  let nextUs = 0;
  runUntil(world, 'still-usable', "can't change its members", () => {
    if (Math.min(...epochs()) > first) return true;
    for (const id of opened) for (const machine of honestOf(world)) approve(machine, id);
    const replica = leaderOf(world);
    const wanted = replica && changeAt(replica);
    if (replica === undefined || wanted === undefined) return false;
    // A leader has to make the change, and one that has lied may never get the certificate.
    if (world.observer.attackers.has(replica.id)) return true;
    const honest = honestOf(world).flatMap(({ votes }) => votes ?? []);
    const found = honest.map((votes) => votes.succession(wanted.action)).find(({ state }) => state === 'approved');
    if (found?.state === 'approved') {
      const context = contextOf(found.certificate);
      replica.requests.ask({ kind: 'members', change: { transition: 'auto', changes: [wanted.change], context } }, 2000, () => {});
    } else if (world.queue.nowUs >= nextUs) {
      const [action, pauseMs] = nextUs === 0 ? [mistake, 500] : [wanted.action, voteMs];
      nextUs = world.queue.nowUs + 1000 * pauseMs;
      honest[0]?.open(requestOf(action, voteMs), undefined, (answer) => void (answer.ok && opened.push(answer.value.id)));
    }
    return false;
  });
}

function changeAt({ id, guard }: Replica): { readonly action: GuardedAction; readonly change: MemberChange } | undefined {
  if (guard?.renewal === undefined) return undefined;
  const [first, ...staying] = guard.current.members.map(({ nodeId }) => nodeId);
  const next = faultTolerance(staying.length) === 0 ? undefined : nextConfiguration(rules, guard.current, staying);
  if (first === undefined || next === undefined) return { action: guard.renewal, change: { type: 'add-voter', node: id } };
  return { action: successionAction(guard.current, next), change: { type: 'remove', node: first } };
}

function runUntil(world: World, invariant: string, what: string, isDone: () => boolean): void {
  const endUs = world.queue.nowUs + patienceUs;
  for (let atUs = world.queue.nowUs + lookUs; canVote(world) && !isDone(); atUs += lookUs) {
    hold(atUs <= endUs, invariant, () => `the cluster has healed, but ${what}`);
    world.runUntil(atUs);
  }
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
  const { lostDisks, bitFlips, restores } = world.counts;
  // A node's own word is no excuse without a fault of a disk.
  const excused = Math.min(lostDisks + bitFlips + restores, honestOf(world).filter(({ votes }) => votes?.mayVote === false).length);
  return faultTolerance(n) > 0 && honestOf(world).length - excused >= byzantineQuorum(n);
}
