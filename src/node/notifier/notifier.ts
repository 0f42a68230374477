import { retryPauseMs } from '../../core/backoff.ts';
import { QuorateError } from '../../core/errors.ts';
import { taskId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import { isObject } from '../../core/object-of.ts';
import { type Clock, dayMs } from '../../core/time.ts';
import type { NotifierSetup } from '../../state/notifier.ts';
import { stateOfBatch, type StoredBatch } from '../../tasks/batches.ts';
import type { NodeService } from '../service.ts';
import { askedMs } from '../telemetry/batch-exporter.ts';
import { type Posting, postInTime, type Response } from '../telemetry/channel.ts';
import { HttpChannel } from '../telemetry/http-channel.ts';
import { messageIdOf, signedPosting, type WebhookSender, withoutBrackets } from '../telemetry/notifications.ts';
import { stalledTasksOf } from '../work/stalled-tasks.ts';
import { stallOf } from './stalls.ts';
import { type BatchSummary, occasionOf, summaryOfBatch, summaryOfStalls, testSummary } from './summaries.ts';

interface NotifierParts extends WebhookSender {
  readonly service: Pick<NodeService, 'state' | 'allProgress' | 'leader' | 'logTs' | 'readPoint' | 'submit'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Slack takes one message a second. */
const roundMs = 1000;
const backoff = { firstMs: roundMs, maxMs: 30_000 };
const requestMs = 10_000;
/** A batch of whole tasks may seem to have ended between two requests of its submission. */
const settleMs = 2000;
/** The summary of a batch that ended longer ago is dropped. */
const maxAgeMs = 3 * dayMs;
/** How often a batch is examined within `stalledAfterMs`. */
const looksPerStall = 10;

/**
 * Sends the summaries of batches while this node leads, one in each round. It has no queue: the state says which are
 * owed, so any leader goes on (docs/decisions/0086-the-morning-is-derived.md).
 */
export class Notifier {
  readonly #parts: NotifierParts;
  readonly #stopped = new AbortController();
  #round: Promise<void> | undefined;
  #nextRoundMs = 0;
  #nextLookMs = 0;
  /** The setup to which the pause and the failures belong. Undefined while this node sends nothing. */
  #setupIndex: number | undefined;
  #failures = 0;
  /** Since when this leader has seen each batch unable to go on, by `keyOf`. */
  #stalls = new Map<string, number>();
  /** The fences of the attempts whose stall this leader has told. */
  #toldStalls = new Set<number>();
  /** An accepted summary whose record has yet to reach the log. */
  #unrecorded: BatchSummary | undefined;

  constructor(parts: NotifierParts) {
    this.#parts = parts;
  }

  tick(): void {
    if (this.#round !== undefined) return;
    const { service, node, clock, logger } = this.#parts;
    const setup = service.leader === node ? service.state().notifier.setup : undefined;
    if (setup?.index !== this.#setupIndex) this.#begin(setup);
    if (setup === undefined || clock.monotonicMs() < this.#nextRoundMs) return;
    this.#nextRoundMs = clock.monotonicMs() + roundMs;
    this.#round = this.#sendNext(setup)
      .catch((error: unknown) => {
        if (!(error instanceof QuorateError)) logger.error({ err: error }, 'a summary of a batch was not sent');
      })
      .finally(() => (this.#round = undefined));
  }

  /** Gives a summary that is under way the time to be recorded, so that the next leader doesn't repeat it. */
  async stop(): Promise<void> {
    const timer = setTimeout(() => this.#stopped.abort(), roundMs);
    await this.#round;
    clearTimeout(timer);
  }

  #begin(setup: NotifierSetup | undefined): void {
    this.#setupIndex = setup?.index;
    this.#failures = this.#nextRoundMs = this.#nextLookMs = 0;
    this.#stalls.clear();
    this.#toldStalls.clear();
    this.#unrecorded = undefined;
  }

  async #sendNext(known: NotifierSetup): Promise<void> {
    const { service, node } = this.#parts;
    if (this.#unrecorded !== undefined) return await this.#record(known, this.#unrecorded, undefined);
    this.#watchStalls(known);
    if (this.#owed(known) === undefined) return;
    // A new leader may not have applied the last records of the former one yet.
    await service.readPoint('linearizable', { signal: this.#stopped.signal });
    const { setup } = service.state().notifier;
    if (setup?.index !== known.index || service.leader !== node) return;
    const summary = this.#owed(setup);
    if (summary === undefined) return;
    const failure = await this.#post(setup, summary);
    if (failure === undefined) for (const fence of summary.fences ?? []) this.#toldStalls.add(fence);
    if (failure === undefined) this.#unrecorded = summary;
    else if (failure === setup.failure || this.#stopped.signal.aborted) return;
    await this.#record(setup, summary, failure);
  }

  #untold({ sinceTs }: NotifierSetup): readonly StoredBatch[] {
    return [...this.#parts.service.state().batches.all()].filter(
      (batch) => batch.changedTs >= sinceTs && batch.notified !== occasionOf(batch),
    );
  }

  #watchStalls(setup: NotifierSetup): void {
    const { service, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#nextLookMs) return;
    this.#nextLookMs = nowMs + setup.stalledAfterMs / looksPerStall;
    const stuck = this.#untold(setup).filter((batch) => stallOf(service.state(), batch, service.logTs()) !== undefined);
    this.#stalls = new Map(stuck.map(keyOf).map((key) => [key, this.#stalls.get(key) ?? nowMs]));
  }

  #owed(setup: NotifierSetup): BatchSummary | undefined {
    const { service, clock } = this.#parts;
    const ts = service.logTs();
    const nowMs = clock.monotonicMs();
    if (setup.owesTest) return testSummary(setup, ts);
    const due = this.#untold(setup).filter((batch) =>
      stateOfBatch(batch) === 'ended'
        ? ts - batch.changedTs >= settleMs && ts - batch.changedTs < maxAgeMs
        : nowMs - (this.#stalls.get(keyOf(batch)) ?? nowMs) >= setup.stalledAfterMs,
    );
    // They take turns, so that a summary which the receiver refuses holds up no other.
    const stalls = this.#owedStalls(ts);
    const batch = due[this.#failures % (due.length + (stalls === undefined ? 0 : 1))];
    if (batch === undefined) return stalls;
    const stall = stallOf(service.state(), batch, ts);
    return stall !== undefined || stateOfBatch(batch) === 'ended' ? summaryOfBatch(batch, stall) : undefined;
  }

  #owedStalls(ts: number): BatchSummary | undefined {
    const stalled = stalledTasksOf(this.#parts.service);
    this.#toldStalls = new Set(stalled.map(({ task }) => task.fence).filter((fence) => this.#toldStalls.has(fence)));
    const [first, ...others] = stalled.filter(({ task }) => !this.#toldStalls.has(task.fence));
    return first && summaryOfStalls([first, ...others], ts);
  }

  async #postAlone(url: string, posting: Posting): Promise<Response> {
    const channel = new HttpChannel(url);
    return await postInTime(channel, posting, requestMs, this.#stopped.signal).finally(() => channel.close());
  }

  /** Returns why it has failed, if it has. That is only a code, because messages and responses may quote the URL. */
  async #post(setup: NotifierSetup, summary: BatchSummary): Promise<string | undefined> {
    const { url, ...posting } = postingOf(setup, summary, this.#parts);
    const { failure, waitMs = 0 } = await this.#postAlone(url, posting).then(
      ({ status, retryAfter }) => ({
        failure: status >= 200 && status < 300 ? undefined : `the receiver has answered ${status}`,
        waitMs: askedMs(retryAfter),
      }),
      (error: unknown) => {
        const code = isObject(error) && error['code'];
        return { failure: `the receiver has not answered${typeof code === 'string' ? ` (${code})` : ''}`, waitMs: 0 };
      },
    );
    this.#failures = failure === undefined ? 0 : this.#failures + 1;
    if (failure !== undefined)
      this.#nextRoundMs = this.#parts.clock.monotonicMs() + Math.max(waitMs, retryPauseMs(backoff, this.#failures));
    return failure;
  }

  async #record({ index: setupIndex }: NotifierSetup, { batch, occasion }: BatchSummary, failure: string | undefined): Promise<void> {
    const { service, logger } = this.#parts;
    if (failure !== undefined) logger.warn({ batch, reason: failure }, 'a summary of a batch was not sent');
    const note = { setupIndex, batch: batch === undefined ? undefined : taskId(batch), occasion, failure };
    if ((await service.submit({ op: 'NoteNotification', ...note }, { signal: this.#stopped.signal })).ok) this.#unrecorded = undefined;
  }
}

const keyOf = (batch: StoredBatch): string => `${batch.id} ${occasionOf(batch)}`;

/** The request that brings a summary to its receiver. Users' text is only ever in the body, as JSON. */
function postingOf({ kind, url, secret }: NotifierSetup, summary: BatchSummary, sender: WebhookSender): Posting & { readonly url: string } {
  const { type, batch, occasion, ts, title, lines, data } = summary;
  const id = messageIdOf(sender, `summary ${batch} ${occasion}`);
  const text = [title, ...lines].join('\n');
  switch (kind) {
    case 'ntfy': {
      // The server takes JSON only at its root. A repeat with the same `sequence_id` replaces the first message.
      const root = new URL(url);
      const path = root.pathname.split('/').filter(Boolean);
      root.pathname = [...path.slice(0, -1), ''].join('/');
      return {
        url: root.href,
        headers: {},
        body: JSON.stringify({ topic: path.at(-1), title, message: lines.join('\n'), sequence_id: id }),
      };
    }
    case 'slack': {
      const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
      return { url, headers: {}, body: JSON.stringify({ text: escaped, mrkdwn: false, unfurl_links: false, unfurl_media: false }) };
    }
    case 'webhook': {
      const key = secret === undefined ? undefined : Buffer.from(secret, 'base64');
      return { url, ...signedPosting({ type, id, ts, text: withoutBrackets(text), data }, key, sender) };
    }
  }
}
