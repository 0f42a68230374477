import { isTemporary } from '../../core/retry.ts';
import { failedWith } from '../answers.ts';
import type { QuorateClient } from '../client.ts';
import { firstAnswerMs, leaveSilentNode } from './silent-node.ts';

export interface HeartbeatsParts {
  readonly client: QuorateClient;
  readonly cell: () => number | undefined;
  /** Sends one heartbeat, and says whether it was accepted. */
  readonly send: (timeoutMs: number) => Promise<boolean>;
  /** Whether the worker only waits for a task. */
  readonly isIdle: () => boolean;
  readonly onError: (error: unknown) => void;
  readonly onHeard: () => void;
}

/** Shortest interval at which an idle worker skips heartbeats. It has to pass two silent nodes within it. */
const minSkippedMs = 5000;

/**
 * Times the heartbeats of one registration. It sends twice as many as it must, so that one may be lost. An idle worker
 * skips the extra ones, because its claim is a sign of life too. The user learns once that no node answers, when the
 * cluster must have marked the agent down, and once that one does again.
 */
export class Heartbeats {
  readonly #parts: HeartbeatsParts;
  /** Undefined before `start` and after `stop`. */
  #timer: { readonly intervalMs: number; readonly cancel: () => void } | undefined;
  #contact: { readonly is: 'heard'; readonly atMs: number } | { readonly is: 'missed' } = { is: 'heard', atMs: 0 };
  #lastBeat: 'sent' | 'accepted-idle' | 'skipped' = 'sent';
  /** When a heartbeat last shared the message of a renewal. */
  #joinedMs = -Infinity;

  constructor(parts: HeartbeatsParts) {
    this.#parts = parts;
  }

  start(intervalMs: number): void {
    this.#timer = { intervalMs, cancel: this.#parts.client.beats.join(intervalMs / 2, () => this.#onDue(intervalMs)) };
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** A registration restarts the agent's time to live. */
  onRegistered(): void {
    if (this.#contact.is === 'heard') this.#markHeard();
  }

  /** `last-chance`: only one interval of the time to live is left, so a failure must leave time for another node. */
  async beat(urgency: 'usual' | 'last-chance' = 'usual'): Promise<void> {
    if (this.#timer === undefined) return;
    const { client, cell, send, isIdle, onError, onHeard } = this.#parts;
    const wasIdle = isIdle();
    try {
      if (!(await send(this.#timer.intervalMs - (urgency === 'last-chance' ? firstAnswerMs : 0)))) return;
      if (this.#contact.is === 'missed') onHeard();
      this.#markHeard();
      this.#lastBeat = wasIdle ? 'accepted-idle' : 'sent';
    } catch (error) {
      // A frozen node accepts a connection, and its handshake would time out too late.
      if (urgency === 'last-chance' && failedWith(error, 'unavailable')) client.reconnect(firstAnswerMs, cell());
      leaveSilentNode(client, error, cell());
      if (isTemporary(error)) this.#onUnanswered(error);
      else onError(error);
    }
  }

  /** Sends the heartbeat of this interval in the message of a renewal, which is a sign of life too. */
  joinRenewal(): void {
    const nowMs = this.#parts.client.surroundings.now();
    if (this.#timer === undefined || nowMs < this.#joinedMs + 0.85 * this.#timer.intervalMs) return;
    this.#joinedMs = nowMs;
    void this.beat();
  }

  #onDue(intervalMs: number): void {
    if (!this.#parts.isIdle() && this.#parts.client.surroundings.now() < this.#joinedMs + 1.1 * intervalMs) return;
    const last = this.#lastBeat;
    this.#lastBeat = last === 'accepted-idle' && this.#parts.isIdle() && intervalMs >= minSkippedMs ? 'skipped' : 'sent';
    if (this.#lastBeat === 'sent') void this.beat(last === 'skipped' ? 'last-chance' : 'usual');
  }

  #markHeard(): void {
    this.#contact = { is: 'heard', atMs: this.#parts.client.surroundings.now() };
  }

  #onUnanswered(error: unknown): void {
    if (this.#timer === undefined || this.#contact.is === 'missed') return;
    if (this.#parts.client.surroundings.now() < this.#contact.atMs + 2 * this.#timer.intervalMs) return;
    this.#contact = { is: 'missed' };
    this.#parts.onError(error);
  }
}
