import { majority } from '../../src/core/quorum.ts';
import { type Genesis, isAsNew, type NodeId, type Roster, type StoppedLog } from '../../src/index.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { askStanding, type Reach, type Standing } from './succession.ts';

/** A member of the old cluster, as the stopped node last knew it. */
export interface OldMember {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly http: string;
  readonly voter?: boolean | undefined;
}

/**
 * The members in the list. If that is lost or older than the log, the log adds those it knows, and says who votes. A
 * member that has moved is there once for each address.
 */
export function lastMembers(genesis: Pick<Genesis, 'members'>, listed: Roster | undefined, log?: StoppedLog): readonly OldMember[] {
  if (log === undefined || (listed !== undefined && listed.index >= log.index)) return (listed ?? genesis).members;
  const all: readonly OldMember[] = [...(listed ? [] : genesis.members), ...log.state.members.all(), ...(listed?.members ?? [])];
  const places = new Map(all.map((member) => [`${member.nodeId} ${member.http}`, member]));
  return [...places.values()].map((member) => ({ ...member, voter: log.voters?.includes(member.nodeId) ?? member.voter }));
}

export interface Answer {
  readonly member: OldMember;
  readonly standing: Exclude<Awaited<ReturnType<typeof askStanding>>, 'silent'>;
}

/** The members that answer. At this node's own address, only the node itself counts: its lock may have been removed. */
export async function askMembers(members: readonly OldMember[], self: NodeId, reach: Reach): Promise<readonly Answer[]> {
  const answers = await Promise.all(members.map(async (member) => ({ member, standing: await askStanding(member.http, reach) })));
  return answers.flatMap(({ member, standing }) => {
    if (standing === 'silent') return [];
    return member.nodeId !== self || (standing !== 'unclear' && standing.node?.nodeId === self) ? { member, standing } : [];
  });
}

const onceEach = <T extends OldMember>(members: readonly T[]): readonly T[] => [
  ...new Map(members.map((one) => [one.nodeId, one])).values(),
];

/** The answers of the cluster's own nodes. Another cluster may have taken over an address. */
export const nodesIn = (answers: readonly Answer[], clusterId: string): readonly (OldMember & NonNullable<Standing['node']>)[] =>
  onceEach(
    answers.flatMap(({ member, standing }) =>
      standing !== 'unclear' && standing.clusterId === clusterId && standing.node?.nodeId === member.nodeId
        ? { ...standing.node, ...member }
        : [],
    ),
  );

/** An election, or the repair of a link, takes much less. */
const leaderlessMs = 60_000;

export interface Candidate {
  readonly genesis: Pick<Genesis, 'clusterId'>;
  readonly nodeId: NodeId;
  readonly members: readonly OldMember[];
  /** The list of members exists, but can't be read. */
  readonly isListDamaged?: boolean;
  /** Undefined until the log has been read. */
  readonly end?: Pick<StoppedLog, 'term' | 'index' | 'isIncomplete' | 'damage'> | undefined;
  readonly force: boolean;
}

const refusal = (why: string, next: string): CliError => new CliError(exitCodes.conflict, `${why}; nothing was changed`, next);

/** The reason why this node must not be promoted. `force` overrides only what is no sign of a living cluster. */
export function refusalOf(candidate: Candidate, answers: readonly Answer[]): CliError | undefined {
  const { genesis, nodeId, members, end, force } = candidate;
  const nodes = nodesIn(answers, genesis.clusterId);
  const own = nodes.find((node) => node.nodeId === nodeId);
  if (own !== undefined) return refusal(`${own.name} still runs at ${own.http}`, 'stop it first');
  const voters = onceEach(members).filter(({ voter = true }) => voter);
  const up = nodes.filter(({ voter = true, isWhole }) => voter && isWhole).map(({ name }) => name);
  const isCounted = end?.isIncomplete === false && end.damage === undefined && voters.some((voter) => voter.nodeId === nodeId);
  if (up.length > 0 && up.length + Number(isCounted) >= majority(voters.length))
    return refusal(
      `the majority is not lost: ${[...up, ...(isCounted ? ['this node'] : [])].join(', ')} are ${up.length + Number(isCounted)} of ${voters.length} voters`,
      'start this node again, and run `quorate doctor`',
    );
  const led = nodes.find(({ leaderMs, logEnd }) => logEnd.index > 0 && leaderMs < leaderlessMs);
  if (led !== undefined)
    return refusal(
      `${led.name} had a leader, or started, ${Math.round(led.leaderMs / 1000)} s ago, so the cluster may be alive`,
      `run this again in ${Math.ceil((leaderlessMs - led.leaderMs) / 1000)} s; a promotion needs a minute without a leader`,
    );
  return force ? undefined : doubtOf(candidate, answers);
}

const certificateAdvice = 'if it wants a certificate, set a valid http-tls-cert and http-tls-key in node.toml; otherwise ';

function doubtOf({ genesis: { clusterId }, end, isListDamaged }: Candidate, answers: readonly Answer[]): CliError | undefined {
  const promotions = answers.flatMap(({ standing }) => (standing === 'unclear' ? [] : standing.promotions));
  const earlier = promotions.find(({ oldCluster }) => oldCluster === clusterId);
  if (earlier !== undefined) return promotedAlready(earlier);
  const unclear = answers.find(({ standing }) => standing === 'unclear')?.member;
  if (unclear !== undefined)
    return refusal(
      `${unclear.name} answers at ${unclear.http}, but doesn't say where its log ends`,
      `${unclear.http.startsWith('https:') ? certificateAdvice : ''}wait until it has started, or stop it and compare the two with --dry-run, or add --force`,
    );
  if (isListDamaged === true && end?.damage !== undefined)
    return refusal(
      'peers.json and the store are both damaged, so this node may not know all members',
      'copy peers.json from another member, or make sure that no other member runs and add --force',
    );
  const ahead = nodesIn(answers, clusterId).filter(({ logEnd }) => end !== undefined && !isAsNew(end, logEnd));
  const best = ahead.find(({ logEnd }) => ahead.every((other) => isAsNew(logEnd, other.logEnd)));
  if (best === undefined || end === undefined) return undefined;
  return refusal(
    `the log of ${best.name} ends later, in term ${best.logEnd.term} at index ${best.logEnd.index}; this one ends in term ${end.term} at index ${end.index}`,
    `stop ${best.name} and promote it, or add --force to give up the writes that only it has`,
  );
}

export const promotedAlready = ({ http, newCluster }: { readonly http: string; readonly newCluster: string }): CliError =>
  refusal(
    `the node at ${http} was promoted already, to cluster ${newCluster}`,
    'join that cluster with an empty directory; only if it is lost too, add --force',
  );
