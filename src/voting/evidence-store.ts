import type { Accusation, Evidence } from '../byzantine/evidence.ts';
import type { NodeId } from '../core/ids.ts';
import type { VoteContext } from './context.ts';
import { evidenceChange, forgetEvidence, type KeptAccusation } from './vote-records.ts';

/**
 * The most evidence that is kept per node, counted separately for transferable and other evidence. The first pieces are
 * enough. A flood of further ones must not fill the disk or displace real proof.
 */
const maxPerNode = 32;
/** The most evidence that is kept for all nodes and epochs together; the oldest is deleted first. */
const maxKept = 4096;

type EvidenceContext = Pick<VoteContext, 'configuration' | 'configurationOf' | 'logger' | 'turnChanges'>;

/**
 * Evidence of Byzantine members of this and earlier epochs: one piece for each member, vote and kind. It is durable
 * with the turn that found it.
 */
export class EvidenceStore {
  readonly #context: EvidenceContext;
  /** Oldest first. */
  #kept: readonly KeptAccusation[];
  /** The contradictions found since the start, for metrics. */
  noticed = 0;

  constructor(stored: readonly KeptAccusation[], context: EvidenceContext) {
    this.#context = context;
    this.#kept = stored;
  }

  add(evidence: Evidence): void {
    const { configuration, logger, turnChanges } = this.#context;
    const { kind, proposal } = evidence;
    this.noticed++;
    const accusation = { epoch: configuration.epoch, evidence, number: (this.#kept.at(-1)?.number ?? -1) + 1 };
    const node = this.#nodeOf(accusation);
    const ofNode = this.#kept.filter((one) => this.#nodeOf(one) === node);
    const alike = ofNode.filter((one) => convincesOthers(one.evidence) === convincesOthers(evidence));
    if (alike.length >= maxPerNode || alike.some((one) => one.evidence.kind === kind && one.evidence.proposal === proposal)) return;
    logger.warn({ kind, member: node, proposal }, 'a member sent contradicting messages');
    const [oldest] = this.#kept;
    if (this.#kept.length >= maxKept && oldest !== undefined) turnChanges.save(forgetEvidence(oldest));
    turnChanges.save(evidenceChange(accusation));
    this.#kept = [...this.#kept, accusation].slice(-maxKept);
  }

  all(): readonly KeptAccusation[] {
    return this.#kept;
  }

  #nodeOf({ epoch, evidence }: Accusation): NodeId | undefined {
    const { configuration, configurationOf } = this.#context;
    return (epoch === configuration.epoch ? configuration : configurationOf(epoch))?.members[evidence.member]?.nodeId;
  }
}

/** True if the evidence is signed. Evidence that rests on a MAC proves nothing to other nodes. */
const convincesOthers = ({ kind }: Evidence): boolean => kind !== 'equivocation_mac';
