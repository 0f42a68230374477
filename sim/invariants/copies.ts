import { defaultTimeouts, type Plan } from '../plan/plan.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';
import { requestOf } from './requests.ts';
import type { ServiceQualityPorts } from './service-quality.ts';

type CopyPorts = Pick<ServiceQualityPorts, 'nowUs' | 'hadLiars'>;

/** A large value gets the time that it takes at 2 Mbit/s. */
const bytesPerMs = 256;

/**
 * A command is in the log once, unless its node had a reason to send it again (docs/internals/raft.md, "Commands on
 * their way to the log"). A follower may after an election timeout, and then after twice as long each time. A leader
 * never does. Copies have no effect, but they keep a slow cluster slow.
 */
export class OneCopy implements Invariant {
  readonly name = 'one-copy';
  readonly #ports: CopyPorts;
  readonly #timeoutMs: number;
  /** How often a frame may arrive: directly, as the network's duplicate, and through a relay. */
  readonly #arrivals: number;
  /** The attempts of each request. */
  readonly #attempts = new Map<string, readonly { readonly isLeader: boolean; waitedMs: () => number }[]>();
  /** By session and number. */
  readonly #copies = new Map<string, number>();
  /** Rate of the fastest clock so far. */
  #rate = 1;

  constructor({ timeouts = defaultTimeouts, network, watch }: Plan, ports: CopyPorts) {
    this.#ports = ports;
    this.#timeoutMs = timeouts.electionTimeoutMs;
    this.#arrivals = 1 + Number(network.duplicateChance > 0) + Number(watch !== 'off');
  }

  /**
   * A node gets a request. Returns what to call when it answers.
   *
   * @param situation its leader, links and state. If one is replaced, it rightly sends everything again.
   */
  submitting(request: string, isLeader: boolean, situation: () => readonly unknown[]): () => void {
    const { nowUs } = this.#ports;
    const beganUs = nowUs();
    const before = situation();
    const isSteady = (): boolean => situation().every((part, at) => part === before[at]);
    const attempt = { isLeader, waitedMs: () => (isSteady() ? (nowUs() - beganUs) / 1000 : Infinity) };
    this.#attempts.set(request, [...(this.#attempts.get(request) ?? []), attempt]);
    return () => {
      const waitedMs = attempt.waitedMs();
      attempt.waitedMs = () => waitedMs;
    };
  }

  onDrift(percent: number): void {
    this.#rate = Math.max(this.#rate, 1 + percent / 100);
  }

  onCommand(_node: NodeView, { index, command: sent, isFirst, place = 0 }: AppliedCommand): void {
    // A batch is sent as a whole, so its first command stands for it.
    if (place > 0) return;
    // Liars repeat what they have heard.
    const attempts = isFirst && !this.#ports.hadLiars() ? this.#attempts.get(requestOf(sent) ?? '') : undefined;
    if (attempts === undefined) return;
    const waitedMs = Math.max(...attempts.map((attempt) => attempt.waitedMs()));
    if (waitedMs === Infinity) return;
    const { session, seq, command } = sent;
    const name = `command ${seq} of session ${session}`;
    const copies = (this.#copies.get(name) ?? 0) + 1;
    this.#copies.set(name, copies);
    const pauseMs = this.#timeoutMs + (command.op === 'PutKey' ? Math.floor(command.value.length / bytesPerMs) : 0);
    // The millisecond is for rounding.
    const repeats = Math.floor(Math.log2(1 + (waitedMs * this.#rate + 1) / pauseMs));
    const most = attempts.every(({ isLeader }) => isLeader) ? 1 : (1 + repeats) * this.#arrivals;
    hold(copies <= most, this.name, () => `index ${index} has copy ${copies} of ${name}, for which its node waited ${waitedMs} ms`);
  }
}
