import { type ProposalId, proposalLimits } from '../byzantine/proposal.ts';
import type { Answer, Failure } from '../core/errors.ts';
import type { Certificates } from './certificates.ts';
import type { OwnBallots } from './own-ballots.ts';
import type { VoteProposer } from './vote-proposer.ts';
import { type OpenedVote, voteName, type VoteRequest } from './vote-views.ts';

/**
 * The longest time that a request waits for others while so many bundles of this node are undecided
 * (docs/decisions/0016). With a fixed time, a busy cluster would open ever more and smaller bundles, and get busier.
 */
const gatherMs = (underWay: number): number => (underWay === 0 ? 0 : Math.min(50 * 4 ** (underWay - 1), 800));

type Done = (answer: Answer<OpenedVote>) => void;

interface Waiting {
  readonly request: VoteRequest;
  readonly done: Done;
}

interface BundlerParts {
  readonly ownBallots: OwnBallots;
  readonly voteProposer: VoteProposer;
  readonly certificates: Certificates;
  /** Runs the job after `ms` milliseconds. */
  readonly defer: (job: () => void, ms: number) => void;
}

/**
 * Combines requests with the same terms into one proposal, whose items share signatures, messages and writes. It works
 * like Nagle's algorithm: a request is sent at once if none is in flight, and under load more requests share a vote.
 * Votes that people decide are never bundled.
 */
export class Bundler {
  readonly #parts: BundlerParts;
  readonly #waiting = new Map<string, Waiting[]>();
  /** The number of undecided proposals, including those that are still being saved. */
  #underWay = 0;

  constructor(parts: BundlerParts) {
    this.#parts = parts;
  }

  /** Answers once the proposal is durable here, or at once if the request is rejected. */
  add(request: VoteRequest, done: Done): void {
    const { ownBallots, voteProposer, defer } = this.#parts;
    if (!ownBallots.isAutoApprovedByAll(request)) return voteProposer.open(request, undefined, done);
    const refused = voteProposer.refusal([request]);
    if (refused !== undefined) return done({ ok: false, failure: refused });
    const { kind, options, minSupport, timeoutMs, validMs, by } = request;
    // A bundle counts towards the share of one token.
    const terms = JSON.stringify([kind, options, minSupport, timeoutMs, validMs, by]);
    const waiting = this.#waiting.getOrInsert(terms, []);
    waiting.push({ request, done });
    if (waiting.length === proposalLimits.items) return this.#close(terms);
    if (waiting.length === 1) defer(() => this.#close(terms, waiting), gatherMs(this.#underWay));
    return undefined;
  }

  /** Stops opening votes, and fails the waiting requests with this reason. */
  end(why: Failure): void {
    for (const waiting of this.#waiting.values()) for (const { done } of waiting) done({ ok: false, failure: why });
    this.#waiting.clear();
  }

  /** Closes the bundle; with `only`, just if these requests are still the waiting ones. */
  #close(terms: string, only?: readonly Waiting[]): void {
    const waiting = this.#waiting.get(terms);
    if (waiting === undefined || (only !== undefined && waiting !== only)) return;
    this.#waiting.delete(terms);
    this.#underWay++;
    this.#parts.voteProposer.openBundle(
      waiting.map(({ request }) => request),
      (answer) => {
        if (answer.ok) return this.#onOpened(answer.value, waiting);
        this.#underWay--;
        return waiting.forEach(({ done }) => done(answer));
      },
    );
  }

  #onOpened(proposal: ProposalId, requests: readonly Waiting[]): void {
    for (const [item, { done }] of requests.entries())
      done({ ok: true, value: { id: voteName(proposal, item, requests.length), proposal, item } });
    this.#parts.certificates.watch(proposal, () => {
      this.#underWay--;
      if (this.#underWay === 0) for (const terms of this.#waiting.keys()) this.#close(terms);
    });
  }
}
