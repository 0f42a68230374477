import type { NodeId, Term } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import { maxBoot } from '../../src/gossip/dot.ts';
import { members } from '../../src/raft/configuration.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { nodeNoncePrefix } from '../../src/replica/requests/node-sessions.ts';
import type { Sessions } from '../../src/state/sessions.ts';
import { decodeFrame } from '../../src/wire/frames.ts';
import { claimOf, FieldLiar, isBelieved, advertFieldOf, type Twisted } from '../attacks/field-liar.ts';
import { floods } from '../attacks/floods.ts';
import type { Liar } from '../attacks/liar.ts';
import { disturbance, lies } from '../attacks/lies.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Trace } from '../trace.ts';
import type { Machine } from './machine.ts';
import { simulatedKeys } from './simulated-keys.ts';
import { voteKeysOf } from './vote-keys.ts';

/** The ways in which a member can be dishonest for a while. Each is a fault of a plan. */
export type AttackKind = 'attack' | 'twist' | 'betray' | 'forge';

/** A dishonest member. */
interface Attacker {
  readonly attackKinds: Set<AttackKind>;
  readonly fields: FieldLiar;
  /** It lies in one field of so many, so that the lies with a lasting effect don't always hide the others. */
  readonly oneIn: number;
  readonly chosen: Map<string, boolean>;
}

export interface AttackerPorts {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly nodes: number;
  readonly trace: Trace;
  isHealed(): boolean;
  /** The node's replica, if the node is running. */
  replica(node: number): Replica | undefined;
  send(from: number, to: number, frame: Uint8Array): void;
}

const allFloods = Object.values(floods);

/** Frames that an attacker remembers, to send them again. */
const maxHeard = 64;

/** More starts than a node has in one world. */
const maxStarts = 100;

/** Time after which an attacker tries to spoil an election that it sees. */
const reactionUs = 50;

/**
 * Dishonest members. Their nodes work like all others, and besides send the lies and floods of `sim/attacks`, frames
 * of other nodes as their own, damaged frames, and rubbish. They try to spoil each election that they see.
 * None of it may have a lasting effect, so all invariants hold. In a world with certificates they also change the
 * frames of their own nodes (`sim/guarded/guarded-world.ts`). In every world they change single fields of them.
 *
 * Only with `betray` do they lie about what they have stored or promised: Raft relies on that, and only certificates
 * help (docs/internals/threats.md).
 */
export class Attackers {
  readonly counts = { twists: 0, forgeries: 0 };
  readonly #ports: AttackerPorts;
  readonly #attackers = new Map<number, Attacker>();
  /** The newest frames that each attacker has received. */
  readonly #heard = new Map<number, Uint8Array[]>();
  /** The newest term whose election each attacker has tried to spoil. */
  readonly #disturbed = new Map<number, Term>();
  #rounds = 0;

  constructor(ports: AttackerPorts) {
    this.#ports = ports;
  }

  get isIdle(): boolean {
    return this.#attackers.size === 0;
  }

  /** True if the node is dishonest now, by this kind of attack or by any. */
  has(node: number, attackKind?: AttackKind): boolean {
    const attacker = this.#attackers.get(node);
    return attacker !== undefined && (attackKind === undefined || attacker.attackKinds.has(attackKind));
  }

  begin(node: number, attackKind: AttackKind): void {
    const attacker = this.#attackers.getOrInsertComputed(node, () => ({
      attackKinds: new Set(),
      fields: new FieldLiar(this.#ports.random),
      oneIn: 2 ** this.#below(4),
      chosen: new Map(),
    }));
    attacker.attackKinds.add(attackKind);
    if (attackKind !== 'attack' || this.#heard.has(node)) return;
    const heard: Uint8Array[] = [];
    this.#heard.set(node, heard);
    const again = (): void => {
      if (this.#heard.get(node) !== heard) return;
      this.#attack(node, heard);
      this.#ports.queue.after(1000 * (20 + this.#below(400)), again);
    };
    again();
  }

  end(node: number, attackKind: AttackKind): void {
    const attackKinds = this.#attackers.get(node)?.attackKinds;
    attackKinds?.delete(attackKind);
    if (attackKinds?.size === 0) this.#attackers.delete(node);
    if (attackKind === 'attack') this.#heard.delete(node);
  }

  endAll(): void {
    this.#attackers.clear();
    this.#heard.clear();
  }

  /** Returns the frames that leave a machine in place of one that its node sends. A lie leaves before the truth. */
  twist({ index, id, replica, votes }: Machine, to: number, frame: Uint8Array): readonly Uint8Array[] {
    const attacker = this.#attackers.get(index);
    if (attacker === undefined || replica === undefined) return [frame];
    const { attackKinds, fields } = attacker;
    const sender = Object.assign(this.liarOf(replica), { votes: votes && voteKeysOf(id, votes) });
    const forged = attackKinds.has('forge') ? fields.forge(sender, frame) : undefined;
    if (forged !== undefined) this.counts.forgeries++;
    if (attackKinds.has('forge')) return [forged ?? frame];
    const lie = fields.twist(sender, frame, (field) => this.#mayChange(attacker, field));
    if (lie === undefined || silencesItself(lie)) return [frame];
    // A made-up advert under its own name has a high number, which the others have to believe.
    if (advertFieldOf(lie.field) === 'node' && lie.value === id && !attackKinds.has('betray')) return [frame];
    this.counts.twists++;
    this.#ports.trace.note(index, () => `tells n${to + 1} that ${claimOf(lie)}`);
    return [lie.frame, frame];
  }

  #mayChange({ attackKinds, oneIn, chosen }: Attacker, field: string): boolean {
    if (!chosen.has(field)) chosen.set(field, this.#below(oneIn) === 0);
    if (chosen.get(field) !== true) return false;
    // The others can't tell lies about its own links from a split.
    if (this.#ports.isHealed() && advertFieldOf(field) !== undefined) return false;
    return attackKinds.has('betray') || !isBelieved(field);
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
  liarOf({ id, raft, state }: Replica): Liar {
    const { term, leader, commitIndex: index } = raft;
    const others = members(raft.configuration).filter((member) => member !== id);
    const end = { index, term: raft.termAt(index) ?? 0 };
    const { random } = this.#ports;
    const keys = simulatedKeys(id);
    const sessions = sessionsOfOthers(state.sessions, id);
    return { clusterId: 'simulated', clusterTag: 7, others, term, leader, end, sessions, id, keys, unixMs: 0, random, most: 3 };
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

/**
 * True for an advert with the number of a start after which the liar's own node would look dead, so that the cluster
 * could never be whole. After the highest number it can't start again. In a start whose number it has used, its adverts
 * are old.
 */
function silencesItself({ field, value, truth }: Twisted): boolean {
  if (advertFieldOf(field) !== 'boot' || typeof value !== 'number' || typeof truth !== 'number') return false;
  return value === maxBoot || (value > truth && value <= truth + maxStarts);
}

/** The sessions of other nodes. They are read on demand, because each frame of an attacker makes a liar. */
function* sessionsOfOthers(sessions: Sessions, self: NodeId): Iterable<number> {
  for (const { id, nonce } of sessions) if (nonce.startsWith(nodeNoncePrefix) && !nonce.endsWith(`/${self}`)) yield id;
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
