import type { Random } from '../../src/core/random.ts';
import type { Term } from '../../src/core/ids.ts';
import { members } from '../../src/raft/configuration.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { decodeFrame } from '../../src/wire/frames.ts';
import { floods } from '../attacks/floods.ts';
import type { Liar } from '../attacks/liar.ts';
import { disturbance, lies } from '../attacks/lies.ts';
import type { EventQueue } from '../event-queue.ts';
import { simulatedKeys } from './simulated-keys.ts';

export interface AttackerPorts {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly nodes: number;
  /** The node's replica, if the node is running. */
  replica(node: number): Replica | undefined;
  send(from: number, to: number, frame: Uint8Array): void;
}

const allFloods = Object.values(floods);

/** Frames that an attacker remembers, to send them again. */
const maxHeard = 64;

/** Time after which an attacker tries to spoil an election that it sees. */
const reactionUs = 50;

/**
 * Dishonest members. Their nodes work like all others, and besides send the lies and floods of `sim/attacks`, frames
 * of other nodes as their own, damaged frames, and rubbish. They try to spoil each election that they see.
 * None of it may have a lasting effect, so all invariants hold. In a world with certificates they also change the
 * frames of their own nodes (`sim/guarded/court.ts`).
 *
 * They don't lie about what they have stored or promised: Raft relies on that, and only certificates help
 * (docs/byzantine.md).
 */
export class Attackers {
  readonly #ports: AttackerPorts;
  /** The newest frames that each attacker has received. */
  readonly #heard = new Map<number, Uint8Array[]>();
  /** The newest term whose election each attacker has tried to spoil. */
  readonly #disturbed = new Map<number, Term>();
  #rounds = 0;

  constructor(ports: AttackerPorts) {
    this.#ports = ports;
  }

  get isIdle(): boolean {
    return this.#heard.size === 0;
  }

  has(node: number): boolean {
    return this.#heard.has(node);
  }

  begin(node: number): void {
    if (this.#heard.has(node)) return;
    const heard: Uint8Array[] = [];
    this.#heard.set(node, heard);
    const again = (): void => {
      if (this.#heard.get(node) !== heard) return;
      this.#attack(node, heard);
      this.#ports.queue.after(1000 * (20 + this.#below(400)), again);
    };
    again();
  }

  end(node: number): void {
    this.#heard.delete(node);
  }

  endAll(): void {
    this.#heard.clear();
  }

  /** Called with each frame that a node receives. */
  hear(node: number, frame: Uint8Array): void {
    const heard = this.#heard.get(node);
    if (heard === undefined) return;
    heard.push(frame);
    if (heard.length > maxHeard) heard.shift();
    const term = electionIn(frame);
    if (term <= (this.#disturbed.get(node) ?? 0)) return;
    this.#disturbed.set(node, term);
    this.#ports.queue.after(reactionUs, () => this.#tell(node, disturbance));
  }

  #attack(node: number, heard: readonly Uint8Array[]): void {
    // A lie that not all nodes hear may do more harm.
    const only = this.#below(2) === 0 ? this.#below(this.#ports.nodes) : undefined;
    this.#tell(node, (self) => this.#lies(self, heard), only);
  }

  /** Makes a liar of a node. Its floods are small: the simulator takes no time for work. */
  liarOf({ id, raft }: Replica): Liar {
    const { term, leader, commitIndex: index } = raft;
    const others = members(raft.configuration).filter((member) => member !== id);
    const cluster = { clusterId: 'simulated', clusterTag: 7, others, term, leader, end: { index, term: raft.termAt(index) ?? 0 } };
    return { ...cluster, id, keys: simulatedKeys(id), unixMs: 0, random: this.#ports.random, most: 3 };
  }

  #tell(node: number, framesOf: (self: Liar) => readonly Uint8Array[], only?: number): void {
    const self = this.#ports.replica(node);
    if (self === undefined) return;
    for (const frame of framesOf(this.liarOf(self)))
      for (let to = 0; to < this.#ports.nodes; to++) if (to !== node && (only ?? to) === to) this.#ports.send(node, to, frame);
  }

  #lies(self: Liar, heard: readonly Uint8Array[]): readonly Uint8Array[] {
    const some = heard[this.#below(heard.length + 1)] ?? Uint8Array.of(this.#below(256));
    switch (this.#below(8)) {
      case 0:
        return allFloods[this.#below(allFloods.length)]?.(self, this.#rounds++) ?? [];
      case 1:
        return [Uint8Array.from({ length: this.#below(200) + 1 }, () => this.#below(256))];
      case 2:
        return isPromise(some) ? [] : [some];
      case 3: {
        const damaged = some.slice(0, this.#below(4) === 0 ? this.#below(some.length) + 1 : some.length);
        damaged[this.#below(damaged.length)] = this.#below(256);
        return isPromise(damaged) ? [] : [damaged];
      }
      default:
        return lies[this.#below(lies.length)]?.(self, 0) ?? [];
    }
  }

  #below(bound: number): number {
    return this.#ports.random.below(bound);
  }
}

/** The term of a candidate that asks for votes; 0 for other frames. */
function electionIn(bytes: Uint8Array): Term {
  const frame = decodeFrame(7, bytes);
  if (typeof frame === 'string' || frame.kind !== 'raft') return 0;
  return frame.messages.find((message) => message.type === 'RequestVote' && !message.preVote)?.term ?? 0;
}

/** True for frames that a member could always send with an effect: Raft's answers, and the commands of clients. */
function isPromise(bytes: Uint8Array): boolean {
  const frame = decodeFrame(7, bytes);
  if (typeof frame === 'string') return false;
  if (frame.kind === 'raft') return frame.messages.some(({ type }) => type.endsWith('Response'));
  return frame.kind === 'forward' || frame.kind === 'ask';
}
