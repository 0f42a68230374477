import { BoundedMap } from '../core/bounded-map.ts';
import type { NodeId } from '../core/ids.ts';

/** A probe that this node makes for another, until it is answered or forgotten. */
interface IndirectProbe {
  readonly asker: NodeId;
  readonly nonce: number;
  readonly askedMs: number;
}

/** Limit of open probes. Beyond it the oldest is dropped, which costs its asker one indirect probe of three. */
const maxIndirectProbes = 1024;
/**
 * Probes of one node for one asker in a second. This node pays for them from its budget there, so without a limit a
 * liar could make the two stop reading each other.
 */
const maxPerSecond = 20;

/** Probes that this node makes on behalf of other nodes. */
export class IndirectProbes {
  readonly #open = new BoundedMap<number, IndirectProbe>(maxIndirectProbes);
  /** The requests of this second, by asker and target. */
  readonly #counts = new Map<string, number>();
  #secondBeganMs = -Infinity;

  /** Counts a request. False if there were too many. */
  admits(asker: NodeId, target: NodeId, nowMs: number): boolean {
    if (nowMs - this.#secondBeganMs >= 1000) {
      this.#secondBeganMs = nowMs;
      this.#counts.clear();
    }
    const pair = `${asker} ${target}`;
    const count = (this.#counts.get(pair) ?? 0) + 1;
    this.#counts.set(pair, count);
    return count <= maxPerSecond;
  }

  add(nonce: number, probeForOther: IndirectProbe): void {
    this.#open.set(nonce, probeForOther);
  }

  /** Removes and returns the probe that this answer completes. */
  take(nonce: number): IndirectProbe | undefined {
    const probeForOther = this.#open.get(nonce);
    this.#open.delete(nonce);
    return probeForOther;
  }

  /** Removes and returns the unanswered probes from `untilMs` or earlier. */
  takeOld(untilMs: number): readonly IndirectProbe[] {
    const old: IndirectProbe[] = [];
    for (const [nonce, probeForOther] of this.#open) {
      if (probeForOther.askedMs > untilMs) break;
      this.#open.delete(nonce);
      old.push(probeForOther);
    }
    return old;
  }
}
