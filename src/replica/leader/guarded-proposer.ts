import { decodeCertificate } from '../../byzantine/certificates/certificate.ts';
import { checkGuard, guardFlawText } from '../../byzantine/certificates/guard.ts';
import { type Failure, failure } from '../../core/errors.ts';
import type { LogIndex } from '../../core/ids.ts';
import type { CommandResult } from '../../state/results.ts';
import { encodeGuarded } from '../../wire/guarded.ts';
import type { QuestionOf, Reply } from '../../wire/questions.ts';
import type { Divergence } from '../audit/divergence.ts';
import type { Context } from '../context.ts';
import type { CommandPipeline } from '../requests/command-pipeline.ts';

type Respond = (reply: Reply) => void;

/** Limit of proposed entries that are not applied yet; clients retry the rest. */
const maxPending = 1024;

const notPermitted = (why: string): Failure => failure('bad_certificate', `the certificate does not permit this: ${why}`);

/**
 * The leader's part in carrying out the members' decisions. A client may repeat a request, also to another leader. Each
 * decision is carried out once, identified by its proposal's id. A repeat gets the index of the first time. A request
 * is a repeat only if its certificate permits its action in the decision's epoch, because scripts act on the success.
 */
export class GuardedProposer {
  readonly #context: Context;
  readonly #divergence: Divergence;
  readonly #pipeline: CommandPipeline;
  /** By the index of the entry. */
  readonly #pending = new Map<LogIndex, Respond>();

  constructor(context: Context, divergence: Divergence, pipeline: CommandPipeline) {
    this.#context = context;
    this.#divergence = divergence;
    this.#pipeline = pipeline;
  }

  get size(): number {
    return this.#pending.size;
  }

  answer({ action, certificate }: QuestionOf<'enact'>, respond: Respond): void {
    const { raft, guard, applier } = this.#context;
    const { state } = applier;
    const refuse = (failed: Failure): void => respond({ kind: 'failure', failure: failed });
    if (guard === undefined) return refuse(failure('unavailable', 'this cluster has no keys to verify certificates'));
    const id = decodeCertificate(guard.hashes, certificate)?.proposal.id;
    const known = id && state.decisions.get(id, action.subject);
    if (known !== undefined) {
      const trust = guard.trustIn(known.epoch);
      const verdict = checkGuard(certificate, action, trust);
      if (!verdict.ok) return refuse(notPermitted(guardFlawText(verdict.flaw, trust.configuration)));
      return respond({ kind: 'enact', index: known.index });
    }
    const doubted = this.#divergence.refusal();
    if (doubted !== undefined) return refuse(doubted);
    const entry = { ts: this.#pipeline.now(), certificate, ...action };
    // The entry would follow everything in this leader's log, including membership changes that are not applied yet.
    // Such a change ends the epoch.
    const judged = guard.admit(entry, raft.changesUpTo(raft.status().lastIndex));
    if (!judged.ok) return refuse(notPermitted(judged.detail));
    // An impossible command would be logged again with every retry, so it is rejected before it enters the log.
    const refused = state.refusalOf(judged.command);
    if (refused !== undefined) return refuse(refused);
    if (this.#pending.size >= maxPending) return refuse(failure('overloaded', 'too many decisions are in flight; try again later'));
    const proposed = raft.propose(encodeGuarded(entry), 1, 'guarded');
    if (!proposed.ok) return refuse(failure('unavailable', `the leader can't accept the command now: ${proposed.refused}`));
    this.#pending.set(proposed.index, respond);
    return undefined;
  }

  /** Answers the client whose entry was applied at this index. */
  onApplied(index: LogIndex, result: CommandResult): void {
    const respond = this.#pending.get(index);
    this.#pending.delete(index);
    if (result.ok) respond?.({ kind: 'enact', index: result.value.kind === 'decision' ? result.value.index : index });
    else respond?.({ kind: 'failure', failure: result.failure });
  }

  /** Leadership is over. Clients retry with the next leader. */
  end(): void {
    this.#pending.clear();
  }
}
