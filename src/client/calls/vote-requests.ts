import { failure, failureCode, QuorateError } from '../../core/errors.ts';
import { isTemporaryCode } from '../../core/retry.ts';
import { maySucceedSingly } from '../../state/joining.ts';
import type { CertificateDocument } from '../../verify/document.ts';
import { reasonIn } from '../answers.ts';
import { headerKey, inPath } from '../arguments.ts';
import { limit } from '../timers.ts';
import { patientReadMs, type Requester } from './requester.ts';
import type { DecideOptions, EndedVote, VoteTerms } from './vote-types.ts';

/** How long a request waits for its certificates. A vote that takes longer holds up the others only for this time. */
const firstWaitMs = 2000;
/** How long votes wait for others while a request is unanswered. Each request gets a copy of its certificate. */
const gatherMs = 25;
/** Limits of a request. A character takes up to 6 bytes of JSON. */
const requestLimits = { votes: 1000, length: 128 * 1024 };

interface Call {
  readonly vote: VoteTerms;
  readonly idempotencyKey?: string;
  readonly signal: AbortSignal | undefined;
  readonly resolve: (ended: EndedVote) => void;
  readonly reject: (error: unknown) => void;
}

type Opened = { readonly proposal: string; readonly item: number; readonly certificate?: CertificateDocument };
type Refused = { readonly code: string; readonly detail: string };

interface OpenedMany {
  readonly items: readonly (Opened | Refused)[];
  readonly certificates: readonly CertificateDocument[];
}

const isWanted = ({ signal }: Call): boolean => signal?.aborted !== true;
const bodyOf = ({ vote }: Call): object => ({ ...vote, wait: firstWaitMs });

/**
 * Joins the votes of one turn and one kind into a request, and gets each certificate once. Only the node decides which
 * votes share a proposal. A vote with an idempotency key has a request of its own, because nodes never bundle it.
 */
export class VoteRequests {
  readonly #via: Requester;
  /** The unsent requests that still have room, by kind. */
  readonly #gathering = new Map<string, { readonly calls: Call[]; length: number }>();
  #unanswered = 0;

  constructor(via: Requester) {
    this.#via = via;
  }

  /** Opens the vote, and resolves when it has a certificate. */
  untilEnd(vote: VoteTerms, { idempotencyKey, signal }: Pick<DecideOptions, 'idempotencyKey' | 'signal'>): Promise<EndedVote> {
    let unlisten: (() => void) | undefined;
    return new Promise<EndedVote>((resolve, reject) => {
      unlisten = limit(this.#via.surroundings, { signal, timeoutMs: Infinity }, (why) => reject(new QuorateError(why)));
      if (idempotencyKey === undefined) this.#gather({ vote, signal, resolve, reject });
      else void this.#send([{ vote, idempotencyKey: headerKey(idempotencyKey), signal, resolve, reject }]);
    }).finally(unlisten);
  }

  #gather(call: Call): void {
    const { kind, subject, payload } = call.vote;
    const request = this.#gathering.get(kind) ?? { calls: [], length: 0 };
    request.length += subject.length + payload.length;
    if (request.calls.push(call) === 1) {
      const close = (): void => {
        if (this.#gathering.get(kind) === request) this.#gathering.delete(kind);
        void this.#send(request.calls);
      };
      if (this.#unanswered === 0) this.#via.surroundings.defer(close);
      else this.#via.surroundings.after(gatherMs, close);
    }
    if (request.calls.length < requestLimits.votes && request.length < requestLimits.length) this.#gathering.set(kind, request);
    else this.#gathering.delete(kind);
  }

  /** Halves a request that the node refuses as a whole, until a bad vote is alone and gets its own error. */
  async #send(all: readonly Call[]): Promise<void> {
    const calls = all.filter(isWanted);
    const [first] = calls;
    try {
      if (calls.length > 1) this.#onOpened(calls, await this.#post(calls.map(bodyOf)));
      else if (first !== undefined)
        this.#onOpened(calls, { items: [await this.#post(bodyOf(first), first.idempotencyKey)], certificates: [] });
    } catch (error) {
      const half = calls.length >> 1;
      if (half > 0 && error instanceof QuorateError && maySucceedSingly(error.failure))
        await Promise.all([this.#send(calls.slice(0, half)), this.#send(calls.slice(half))]);
      else for (const { reject } of calls) reject(error);
    }
  }

  async #post<Answer>(body: object, idempotencyKey?: string): Promise<Answer> {
    this.#unanswered++;
    const answer = this.#via.cells.http.request('POST', '/v1/votes', {
      body,
      idempotencyKey,
      isRepeatable: idempotencyKey !== undefined,
      patienceMs: firstWaitMs,
    });
    return (await answer.finally(() => this.#unanswered--)) as Answer;
  }

  #onOpened(calls: readonly Call[], { items, certificates }: OpenedMany): void {
    const byId = new Map(certificates.map((certificate) => [certificate.id, certificate]));
    const undecided = new Map<string, Map<Call, number>>();
    for (const [at, call] of calls.entries()) {
      const opened = items[at] ?? { code: 'internal', detail: 'the answer of the node lacks this vote' };
      if ('code' in opened) {
        // Alone, the vote goes on to the other nodes.
        if (calls.length > 1 && isTemporaryCode(opened.code, 'outage') && errorOf(opened).isDefinite) void this.#send([call]);
        else call.reject(errorOf(opened));
        continue;
      }
      const { proposal, item, certificate = byId.get(proposal) } = opened;
      if (certificate !== undefined) call.resolve({ certificate, item });
      else undecided.set(proposal, (undecided.get(proposal) ?? new Map<Call, number>()).set(call, item));
    }
    for (const [proposal, waiting] of undecided) void this.#awaitCertificate(proposal, waiting);
  }

  /** One long poll serves all votes of a proposal, until none is wanted. `waiting` has the item of each call. */
  async #awaitCertificate(proposal: string, waiting: ReadonlyMap<Call, number>): Promise<void> {
    const via = this.#via;
    const unwanted = new AbortController();
    let wanted = waiting.size;
    const onAbort = (): void => void (--wanted === 0 && unwanted.abort());
    const listeners = [...waiting.keys()].map(({ signal }) => limit(via.surroundings, { signal, timeoutMs: Infinity }, onAbort));
    try {
      const path = `/v1/votes/${inPath(proposal)}`;
      const poll = () => via.get<Opened>(path, { signal: unwanted.signal, timeoutMs: patientReadMs }, {}, via.waitMsFor(path));
      let certificate: CertificateDocument | undefined;
      while (certificate === undefined) ({ certificate } = await via.patiently(unwanted.signal, poll));
      for (const [{ resolve }, item] of waiting) resolve({ certificate, item });
    } catch (error) {
      const detail = `vote ${proposal} was opened, but its end can't be read: ${reasonIn(error)}`;
      for (const { reject } of waiting.keys()) reject(new QuorateError(failure('outcome_unknown', detail), { cause: error }));
    }
    for (const unlisten of listeners) unlisten();
  }
}

const errorOf = ({ code, detail }: Refused): QuorateError => new QuorateError(failure(failureCode(code), detail));
