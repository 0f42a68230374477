import type { gossipWrite } from '../../contract/answers/agents.ts';
import type { splitsAnswer } from '../../contract/answers/partition.ts';
import type { ViewOf } from '../../contract/view.ts';
import { isName, type NodeId, nodeId } from '../../core/ids.ts';
import type { LinkEvidence, LinkState } from '../../detector/link-watch.ts';
import type { Dot } from '../../gossip/dot.ts';
import type { SplitClass } from '../../partition/classify.ts';
import type { HealReport } from '../../partition/heal/heal-report.ts';
import { preferredLeaders } from '../../partition/placement.ts';
import type { PartitionState } from '../../partition/partition-state.ts';
import type { Split } from '../../partition/split-history.ts';
import type { Partition } from './partition.ts';

/** One row of the matrix, with node names. */
interface MatrixRow {
  readonly node: string;
  /** Undefined if no advert of the node is known. */
  readonly ageMs: number | undefined;
  /** False if the advert is too old to say which nodes it hears now. */
  readonly fresh: boolean;
  readonly hears: readonly string[];
  readonly leader: string | undefined;
  readonly term: number;
  readonly commitIndex: number;
  /** Its own local health score: 0 is healthy. */
  readonly score: number;
  /** The state of the link from it to the reporting node, and the reason if it is not up. */
  readonly link: LinkState;
  readonly evidence: (Omit<LinkEvidence, 'accused' | 'accuser'> & { readonly accused: string; readonly accuser: string }) | undefined;
  /** Other nodes reach it, so the link is lost and not the node. */
  readonly reachedByOthers: boolean;
}

/** The reachability matrix, class and state, as one node sees them. */
export interface PartitionStatus {
  readonly node: string;
  readonly state: PartitionState;
  readonly class: SplitClass;
  readonly degraded: boolean;
  readonly healing: boolean;
  readonly rows: readonly MatrixRow[];
  readonly sides: readonly (readonly string[])[];
  readonly oneWay: readonly { readonly from: string; readonly to: string }[];
  readonly cliques: readonly (readonly string[])[];
  readonly raftOk: boolean;
  readonly bftOk: boolean;
  readonly bftDirect: boolean;
  /** The voters that should lead, the best connected first. */
  readonly preferredLeaders: readonly string[];
}

export type NameOf = (node: NodeId) => string;

/** Natural order: node-2 before node-10. */
const inOrder = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });

const sideNames = (sides: Split['sides'], nameOf: NameOf): string[][] => sides.map((side) => side.map(nameOf).toSorted(inOrder));

export function partitionStatus(
  partition: Partition,
  { self, members, voters, leader }: { self: NodeId; members: readonly NodeId[]; voters: readonly NodeId[]; leader: NodeId | undefined },
  nameOf: NameOf,
): PartitionStatus {
  const { standing, view, detector } = partition;
  const names = (nodes: readonly NodeId[]): string[] => nodes.map(nameOf);
  // The detector has asked the others only once, when it lost the link. Their adverts say whether that still holds.
  const isHeardByOthers = (node: NodeId): boolean =>
    members.some((other) => {
      const known = other === node ? undefined : partition.advert(other);
      return known?.isFresh === true && known.advert.heard.includes(node);
    });
  return {
    node: nameOf(self),
    state: standing.state,
    class: standing.class,
    degraded: standing.degraded,
    healing: partition.isHealing,
    rows: members
      .toSorted((a, b) => inOrder(nameOf(a), nameOf(b)))
      .map((node) => {
        const known = partition.advert(node);
        const evidence = partition.evidence(node);
        return {
          node: nameOf(node),
          ageMs: known && Math.round(known.ageMs),
          fresh: known?.isFresh ?? false,
          hears: names(known?.advert.heard ?? []),
          leader: known?.advert.leader && nameOf(known.advert.leader),
          term: known?.advert.term ?? 0,
          commitIndex: known?.advert.commitIndex ?? 0,
          score: known?.advert.score ?? 0,
          link: detector.state(node),
          evidence: evidence && { ...evidence, accused: nameOf(evidence.accused), accuser: nameOf(evidence.accuser) },
          reachedByOthers: detector.isReachedByOthers(node) && isHeardByOthers(node),
        };
      }),
    sides: sideNames(view?.sides ?? [], nameOf),
    oneWay: (view?.oneWay ?? []).map(({ heard, hearing }) => ({ from: nameOf(heard), to: nameOf(hearing) })),
    cliques: (view?.graph.cliques() ?? []).map(names),
    raftOk: view?.raftOk ?? false,
    bftOk: view?.bftOk ?? false,
    bftDirect: view?.bftDirect() ?? false,
    preferredLeaders: view === undefined ? [] : names(preferredLeaders(self, voters, view.graph, leader)),
  };
}

/** The published values, which know more of a conflict than its key and dots. */
export interface ConflictDetails {
  subjectOf(key: string): { readonly agent: string; readonly name: string } | undefined;
  writeOf(dot: Dot, nameOf: NameOf): ViewOf<typeof gossipWrite>;
}

function namedConflict({ key, winnerDot, losers }: HealReport['gossip']['conflicts'][number], nameOf: NameOf, details: ConflictDetails) {
  const named = (dot: string): string => dot.replace(/^.+(?=:)/, (node) => (isName(node) ? nameOf(nodeId(node)) : node));
  const writes = [winnerDot, ...losers].flatMap((text) => {
    const [, node = '', counter] = /^(.+):(\d{1,16})$/.exec(text) ?? [];
    return isName(node) ? details.writeOf({ node: nodeId(node), counter: Number(counter) }, nameOf) : [];
  });
  return { key, winnerDot: named(winnerDot), losers: losers.map(named), ...details.subjectOf(key), writes };
}

export type SplitsView = ViewOf<typeof splitsAnswer>;
type SplitView = SplitsView['items'][number];

function namedHappening(happening: Split['happenings'][number], nameOf: NameOf): SplitView['happenings'][number] {
  if (happening.kind === 'state' || happening.kind === 'requeue') return happening;
  if (happening.kind === 'edge') return { ...happening, node: nameOf(happening.node), peer: nameOf(happening.peer) };
  if (happening.kind === 'commit') return { ...happening, node: nameOf(happening.node) };
  if (happening.kind !== 'leader') return { ...happening, peer: nameOf(happening.peer) };
  return { ...happening, node: nameOf(happening.node), leader: happening.leader === undefined ? null : nameOf(happening.leader) };
}

/** A split with node names instead of ids. */
export function splitView(split: Split, nameOf: NameOf, details: ConflictDetails): SplitView {
  const named = (node: NodeId | undefined): string | null => (node === undefined ? null : nameOf(node));
  const { report } = split;
  return {
    id: split.id,
    startMs: split.startMs,
    detectedMs: split.detectedMs ?? null,
    endMs: split.endMs ?? null,
    writesPausedMs: split.writesPausedMs,
    class: split.class,
    sides: sideNames(split.sides, nameOf),
    happenings: split.happenings.map((happening) => namedHappening(happening, nameOf)),
    omitted: split.omitted,
    report:
      report === undefined
        ? null
        : {
            ...report,
            gossip: { ...report.gossip, conflicts: report.gossip.conflicts.map((conflict) => namedConflict(conflict, nameOf, details)) },
            sides: sideNames(report.sides, nameOf),
            leaderBefore: named(report.leaderBefore),
            leaderAfter: named(report.leaderAfter),
          },
  };
}
