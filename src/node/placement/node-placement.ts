import type { NodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import { permitOf } from '../../core/permit.ts';
import type { Clock } from '../../core/time.ts';
import { type Layout, leadsLast, rankOf } from '../../placement/layout.ts';
import { type Contender, LeaderChoice, type LeaderMove, orderOfCandidates, type Outlook } from '../../placement/leader-choice.ts';
import { defaultPolicy } from '../../placement/policy.ts';
import { isJoint } from '../../raft/configuration.ts';
import { ticksPerHeartbeat } from '../../replica/replica-options.ts';
import type { Replica } from '../../replica/replica.ts';
import { type Genesis, layoutOf } from '../members/genesis.ts';
import type { Peers } from '../members/peers.ts';
import type { Partition } from '../partition/partition.ts';

/** The labels that a node's settings ask for. Without a region, a zone or a machine, the cluster's stays. */
export type OwnLabels = {
  readonly region?: string;
  readonly zone?: string;
  readonly machine?: string;
  readonly lead?: 'last';
  readonly voting?: 'auto';
};

interface PlacementPorts {
  readonly replica: Replica;
  readonly genesis: Genesis;
  readonly labels: OwnLabels | undefined;
  readonly electionTimeoutMs: number;
  readonly peers: Pick<Peers, 'infoOf' | 'nameOf'>;
  readonly partition: Pick<Partition, 'standing' | 'view' | 'advert'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** For the simulator. */
  readonly onMove: ((move: LeaderMove) => void) | undefined;
}

/** The time after a read until the next try to store this node's labels. */
const readPauseMs = 1000;
/** The same after a write, which costs all nodes. */
const writePauseMs = 10_000;

/**
 * A node's part in choosing where the leader is (docs/deploy.md, "Regions"): its turn in an election, the move to a
 * preferred voter, and its own labels.
 */
export class NodePlacement {
  readonly #ports: PlacementPorts;
  readonly #choice: LeaderChoice;
  #ticks = 0;
  #labelDueMs = 0;

  constructor(ports: PlacementPorts) {
    this.#ports = ports;
    this.#choice = new LeaderChoice(ports.replica.id, ports.electionTimeoutMs);
  }

  /** The number of voters that stand before this one; undefined if they stand at random. */
  get campaignPlace(): number | undefined {
    const { id, raft } = this.#ports.replica;
    const place = orderOfCandidates(this.#layout, this.#voters, raft.leader)?.indexOf(id);
    return place === -1 ? undefined : place;
  }

  rankOf(node: NodeId): number {
    return rankOf(this.#layout, this.#ports.peers.infoOf(node) ?? {});
  }

  tick(isBeat = false): void {
    if (++this.#ticks % ticksPerHeartbeat !== 0 && !isBeat) return;
    const { replica, peers, clock, logger, electionTimeoutMs, onMove } = this.#ports;
    const nowMs = clock.monotonicMs();
    this.#label(nowMs);
    const voters = this.#voters;
    if (this.#layout === undefined && !voters.some(leadsLast)) return;
    const move = this.#choice.advise(this.#outlook(voters, nowMs), nowMs);
    if (move === undefined) return;
    logger.info({ to: peers.nameOf(move.to), reason: move.reason }, 'leadership moves to a preferred voter');
    onMove?.(move);
    replica.requests.ask({ kind: 'transfer', from: replica.id, to: move.to }, electionTimeoutMs, () => {});
  }

  get #layout(): Layout | undefined {
    return layoutOf(this.#ports.replica.state, this.#ports.genesis);
  }

  get #voters(): readonly Contender[] {
    const { replica, peers } = this.#ports;
    return replica.raft.configuration.voters.map((nodeId) => peers.infoOf(nodeId) ?? { nodeId });
  }

  #outlook(contenders: readonly Contender[], nowMs: number): Outlook {
    const { replica, partition } = this.#ports;
    const { configuration, leader, commitIndex, progress } = replica.raft.status();
    const voters = contenders.map(({ nodeId, labels }) => {
      const known = replica.isServing ? progress.get(nodeId) : undefined;
      const told = partition.advert(nodeId);
      return {
        nodeId,
        labels,
        isHeard: replica.heardPeers.isReachable(nodeId, nowMs),
        score: told?.isFresh === true ? told.advert.score : 0,
        reach: known === undefined ? 0 : (partition.view?.graph.star(nodeId, configuration.voters) ?? 0),
        match: known?.state === 'replicate' && !known.isRejoining ? known.match : undefined,
      };
    });
    return { layout: this.#layout, leader, commitIndex, voters, ...this.#calm };
  }

  /** The voters return to their regions before the leader does, because a new leader holds autopilot up. */
  get #calm(): Pick<Outlook, 'isCalm' | 'calmMs'> {
    const { replica, partition, clock } = this.#ports;
    const { mode, stableForMs } = replica.state.placement.autopilot ?? defaultPolicy;
    const { reason, exchange } = (mode === 'act' ? replica.leadership.autopilot.report : undefined) ?? {};
    const isExchanging = exchange !== undefined && (reason === 'exchange' || reason === 'new_leader' || reason === 'vote');
    // The node that has the permit to restart may be the preferred one.
    const isChanging = isExchanging || isJoint(replica.raft.configuration) || permitOf(replica.state.keys, clock.unixMs()) !== undefined;
    const { state, degraded } = partition.standing;
    const isCalm = (state === 'healthy' || state === 'majority') && !degraded && !isChanging;
    // A spare that has just come back is about to mend the layout. If none has, the leader still moves.
    return { isCalm, calmMs: reason === 'layout_broken' ? 2 * stableForMs : stableForMs };
  }

  /** Stores the labels of the settings if the log has others. Only a voter may write the record of a member. */
  #label(nowMs: number): void {
    const { replica, peers, labels } = this.#ports;
    const { id, raft } = replica;
    const own = peers.infoOf(id);
    if (labels === undefined || own === undefined || nowMs < this.#labelDueMs) return;
    const { lead, ...kept } = own.labels ?? {};
    // A person's promotion or demotion outlasts the role `auto`.
    const wanted = kept['voting'] === undefined ? labels : { ...labels, voting: kept['voting'] };
    if (lead === wanted.lead && Object.entries(wanted).every(([name, value]) => own.labels?.[name] === value)) return;
    if (raft.leader === undefined || !raft.configuration.voters.includes(id)) return;
    this.#labelDueMs = nowMs + readPauseMs;
    // The record has its addresses and its role too, which must be the newest.
    replica.requests.read('linearizable', readPauseMs, (answer) => {
      if (!answer.ok || JSON.stringify(peers.infoOf(id)) !== JSON.stringify(own)) return;
      this.#labelDueMs = nowMs + writePauseMs;
      const member = { ...own, promote: false, labels: { ...kept, ...wanted } };
      replica.requests.submit({ op: 'PutMember', member }, undefined, undefined, () => {});
    });
  }
}
