import { emptyBytes } from '../../core/bytes.ts';
import { failure } from '../../core/errors.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import { versionWith } from '../../core/state-rules.ts';
import { members } from '../../raft/configuration.ts';
import type { Configuration, Entry } from '../../raft/messages.ts';
import type { Raft } from '../../raft/raft.ts';
import { isCertainLoss } from '../../raft/rejoin-state.ts';
import { decodeRejoin } from '../../raft/rejoin.ts';
import type { CommandResult } from '../../state/results.ts';
import type { ClusterState } from '../../state/state.ts';
import type { MemberStep, StateEvent } from '../../tasks/events.ts';
import type { HistoryRecord } from '../../tasks/history-records.ts';
import type { ReplicaPorts } from '../replica-options.ts';
import type { CertificateGuard } from './certificate-guard.ts';

export interface GuardedLogParts {
  readonly raft: Pick<Raft, 'applyConfigChange' | 'configuration'>;
  /**
   * Undefined in a cluster without certificates. Then guarded entries have no effect, and membership changes need no
   * check.
   */
  readonly guard?: CertificateGuard | undefined;
  readonly logger: Logger;
  readonly placing?: ReplicaPorts['placing'];
  /** Called when a configuration takes effect. */
  onConfiguration?(index: LogIndex, configuration: Configuration): void;
}

const lapsed =
  'too few voters are left for votes, so the join tokens have ended, and the present learners need `quorate member promote NODE`';

interface Changed {
  readonly change: MemberStep;
  readonly node: NodeId;
}

function changesBetween(before: Configuration, after: Configuration): Changed[] {
  const was = members(before);
  const is = members(after);
  return [...new Set([...was, ...is])].flatMap((node): Changed[] => {
    if (!was.includes(node)) return [{ change: 'joined', node }];
    if (!is.includes(node)) return [{ change: 'left', node }];
    if (!before.voters.includes(node)) return after.voters.includes(node) ? [{ change: 'promoted', node }] : [];
    return [...after.learners, ...after.learnersNext].includes(node) ? [{ change: 'demoted', node }] : [];
  });
}

/**
 * The last of three checks, after the leader's and the followers'. A committed entry is carried out only if the log
 * before it permits it, which is the same on every node. A forbidden entry gets here only if a majority is dishonest,
 * and even then it has no effect on honest nodes.
 */
export class GuardedLog {
  readonly #parts: GuardedLogParts;
  /** The effects of the configuration entries that the state has not reached. */
  readonly #changes = new WeakMap<Entry, readonly Changed[]>();

  constructor(parts: GuardedLogParts) {
    this.#parts = parts;
  }

  /** Handles a committed membership change. Raft uses it from now on. */
  applyConfigChange(entry: Entry): void {
    const { raft, guard, logger } = this.#parts;
    const isPermitted = guard === undefined || guard.enter(entry);
    if (!isPermitted) logger.error({ index: entry.index }, 'ignored a committed change of the voters that has no valid certificate');
    const before = raft.configuration;
    const configuration = raft.applyConfigChange(isPermitted ? entry : { ...entry, data: emptyBytes });
    this.#changes.set(entry, changesBetween(before, configuration));
    this.#parts.onConfiguration?.(entry.index, configuration);
  }

  /** Notes a voter that was taken in again after it lost its disk. */
  onRejoin({ data }: Entry, { version, epochs }: ClusterState): void {
    const { node, code } = decodeRejoin(data);
    const voter = this.#parts.guard?.configurationOf(epochs.current)?.members.find(({ nodeId }) => nodeId === node);
    if (version >= versionWith.lostDisksNoted && isCertainLoss(code) && voter !== undefined) epochs.noteLoss(voter.nodeId);
  }

  /** Reports the changes of the members where the state has arrived, and enters the epoch that begins there, if any. */
  onConfiguration(entry: Entry, state: ClusterState, events: StateEvent[]): void {
    const { guard, placing, logger } = this.#parts;
    const { index, term } = entry;
    for (const { change, node } of this.#changes.get(entry) ?? [])
      events.push({ kind: 'member', index, ts: state.ts, change, node, name: placing?.infoOf(node)?.name ?? node, term });
    const record = guard?.takeLink(index);
    if (record === undefined) return;
    state.enterEpoch(record);
    if (state.version < versionWith.lapseEndsJoins || guard?.lapsesWith(state.epochs.current) !== true) return;
    // Any of them may be an evicted liar's, and no vote would stand between it and a seat.
    state.members.endTokensAndPromotions();
    logger.warn({ index }, lapsed);
  }

  /** Carries out a guarded entry if its certificate permits it. */
  apply({ index, data }: Entry, state: ClusterState, events: StateEvent[], kept: HistoryRecord[]): CommandResult {
    const judged = this.#parts.guard?.judge(data, state.epochs.current) ?? {
      ok: false,
      detail: 'this cluster has no keys to verify certificates',
    };
    if (judged.ok) return state.enact(index, judged.ts, judged.command, events, kept);
    this.#parts.logger.error({ index, detail: judged.detail }, 'ignored a committed guarded command that has no valid certificate');
    return { ok: false, index, failure: failure('bad_certificate', `the certificate does not permit this: ${judged.detail}`) };
  }

  /**
   * Takes the epochs of a leader's snapshot that has replaced the state. `waiting` holds later membership changes,
   * which Raft uses already.
   *
   * @throws Error if the members don't follow from the genesis: a dishonest node made this state.
   */
  restore(state: ClusterState, configuration: Configuration, waiting: readonly Entry[]): void {
    const { guard } = this.#parts;
    guard?.restore(state.epochs.all(), configuration);
    const bad = waiting.find((entry) => guard?.enter(entry) === false);
    if (bad !== undefined) throw new Error(`the change of the voters at index ${bad.index} was committed without a valid certificate`);
  }
}
