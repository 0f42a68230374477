import { isMembershipKind } from '../../byzantine/certificates/epoch-chain.ts';
import { approval } from '../../byzantine/certificates/guard.ts';
import { type Digest, digestOf } from '../../byzantine/digest.ts';
import { type Failure, failure, QuorateError } from '../../core/errors.ts';
import { isTaskId, taskId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { nodeHashes } from '../../crypto/node.ts';
import { answerToRepeat, type ClientQuestion } from '../../state/commands/open-vote.ts';
import type { LoggedTerms, LoggedVote } from '../../state/logged-votes.ts';
import { isAwaited } from '../../state/vote-rules.ts';
import type { OpenedVote, VoteRequest } from '../../voting/vote-views.ts';
import type { Voting } from '../../voting/voting.ts';
import type { NodeService, RequestBounds } from '../service.ts';
import { settle } from '../waits.ts';
import { forLog, type LoggedVoteDriver } from './logged-vote-driver.ts';

const maxByPolicy = 256;

interface OpenerParts {
  readonly node: Pick<NodeService, 'state' | 'readPoint' | 'submit'>;
  readonly driver: Pick<LoggedVoteDriver, 'show'>;
  /** The votes of the current epoch. */
  readonly voting: () => Voting;
}

/**
 * Opens the votes of clients. A vote with an idempotency key goes through the log, and so does the vote that approves
 * a task. Votes on the members never do, because they must work against a leader that lies.
 */
export class VoteOpener {
  readonly #parts: OpenerParts;
  /** This node's votes on their way into the log. */
  #committing = 0;

  constructor(parts: OpenerParts) {
    this.#parts = parts;
  }

  async open(request: VoteRequest, key: string | undefined, bounds: RequestBounds): Promise<OpenedVote> {
    const { node, voting } = this.#parts;
    if (this.#mayLog(request, key)) {
      await node.readPoint('linearizable', bounds);
      const question = this.#approvalIn(request, key) ?? (key === undefined ? undefined : keyedQuestion(request, key));
      if (question !== undefined) return await this.#openLogged(question, request, bounds);
    }
    return await settle((done) => voting().open(request, key, done), bounds.signal, true);
  }

  #mayLog({ kind }: VoteRequest, key: string | undefined): boolean {
    const { node, voting } = this.#parts;
    if (node.state().version < versionWith.loggedVotes || isMembershipKind(kind)) return false;
    return key === undefined ? kind === 'task-approve' : !voting().hasKey(key);
  }

  /** Undefined unless a task waits for this approval, or has waited. */
  #approvalIn(request: VoteRequest, key: string | undefined): ClientQuestion | undefined {
    const { kind, subject, options } = request;
    const task = /^task:(.*)$/.exec(subject)?.[1] ?? '';
    if (kind !== 'task-approve' || !isTaskId(task) || !options.includes(approval)) return undefined;
    const state = this.#parts.node.state();
    const terms = termsOf(request);
    // Without a key, a request is no repeat of one that has seen an earlier state.
    const asker = { is: 'approval', request: hashOf(key ?? state.index), task: taskId(task) } as const;
    const question = { key: hashOf([subject, terms.payload]), asker, terms };
    return isAwaited(state, question) || answerToRepeat(state, question) !== undefined ? question : undefined;
  }

  async #openLogged(question: ClientQuestion, request: VoteRequest, bounds: RequestBounds): Promise<OpenedVote> {
    const { node, driver, voting } = this.#parts;
    const outcome = answerToRepeat(node.state(), question) ?? (await this.#commit(question, request, bounds));
    if (!outcome.ok) throw new QuorateError(outcome.failure);
    const id = driver.show(question.key, voting());
    if (id === undefined || voting().view(id) === undefined)
      throw new QuorateError(failure('outcome_unknown', 'the vote is open, but the members are changing; repeat the request'));
    return { id, proposal: id, item: 0 };
  }

  #commit({ key, asker, terms }: ClientQuestion, request: VoteRequest, bounds: RequestBounds): ReturnType<NodeService['submit']> {
    const { node, voting } = this.#parts;
    const signed = voting().refusalOf(request) ?? this.#lackOfRoom(terms) ?? voting().sign(request);
    if ('code' in signed) throw new QuorateError(signed);
    const approves = asker.is === 'approval' ? asker.task : undefined;
    this.#committing++;
    return node
      .submit({ op: 'OpenVote', key, request: asker.request, approves, terms, proposal: forLog(signed) }, { ...bounds, by: request.by })
      .finally(() => this.#committing--);
  }

  /** The members decide a vote by policy at once, so a client has to slow down. */
  #lackOfRoom(terms: LoggedTerms): Failure | undefined {
    const voting = this.#parts.voting();
    const isBusy = (vote: LoggedVote): boolean => vote.proposal !== undefined && voting.passesByPolicy(vote.terms);
    if (!voting.passesByPolicy(terms)) return undefined;
    const busy = this.#parts.node.state().votes.open.values().filter(isBusy).toArray().length + this.#committing;
    return busy < maxByPolicy ? undefined : failure('overloaded', `${maxByPolicy} votes by policy are open in the log; try again later`);
  }
}

function keyedQuestion(request: VoteRequest, key: string): ClientQuestion {
  const terms = termsOf(request);
  return { key: hashOf(key), asker: { is: 'client', request: hashOf(terms) }, terms };
}

/** A proposal has U+FFFD for half of a surrogate pair. */
const termsOf = ({ kind, subject, payload, options, minSupport, timeoutMs, validMs }: VoteRequest): LoggedTerms => ({
  kind: kind.toWellFormed(),
  subject: subject.toWellFormed(),
  payload: new TextDecoder('utf-8', { ignoreBOM: true }).decode(payload),
  options: options.map((option) => option.toWellFormed()),
  minSupport,
  timeoutMs,
  validMs,
});

const hashOf = (value: unknown): Digest => digestOf(nodeHashes.sha256(new TextEncoder().encode(JSON.stringify(value))));
