import type { HeldLock } from '../../src/client/calls/hold-lock.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { NodeService } from '../../src/node/service.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Plan } from '../plan/plan.ts';
import { evaluated, refusalOf, Violation } from '../violation.ts';
import type { UserPorts } from './key-and-event-users.ts';
import type { Computer } from './surroundings.ts';
import { Uplink } from './uplink.ts';

export interface LockUserPorts extends Pick<UserPorts, 'pause' | 'fail'> {
  readonly queue: EventQueue;
  readonly clientOf: (computer: Computer) => QuorateClient;
  readonly below: (bound: number) => number;
  /** True in a world without faults. Then these users have none of their own, and must never lose a lock. */
  readonly isCalm: boolean;
  /** A node at random; undefined if that one is down. */
  readonly anyNode: () => Pick<NodeService, 'submit'> | undefined;
}

/** The machine of one program that takes locks. */
interface LockUser {
  readonly name: string;
  readonly client: QuorateClient;
  readonly uplink: Uplink;
  readonly ttlMs: number;
  isOff: boolean;
}

/** One call of `client.lock`. It has `held` while its function runs. */
interface Call {
  readonly user: LockUser;
  readonly lock: string;
  readonly sinceMs: number;
  held?: HeldLock | undefined;
  hasBegun: boolean;
}

const slotsOf: Readonly<Record<string, number>> = { mutex: 1, pool: 2 };
const userCount = 6;
const noWatchdog = { onTicket: (): void => {}, onWaiting: (): void => {}, onTime: (): void => {} };
const unnarrowed = { agents: undefined, swarm: undefined, keys: undefined, ttlMs: undefined };
/** In a world without faults, the time from the end of one function to the beginning of the next. */
const handOverMs = 150;

/**
 * Programs that take locks through the client library, and write under their fences. They are cut off while they hold
 * or wait, vanish with their machines, and go on writing after their signals have aborted. An administrator breaks
 * their locks, and revokes tokens that hold or wait. The grace of a break outlasts their times to live, so a break is
 * no exception here.
 *
 * - `locks-exclude`: a function begins only while fewer than `slots` others run whose signals have not aborted.
 * - `locks-pass-on`: in a world without faults, a waiter begins soon after a release, and no holder loses its lock.
 */
export class LockUsers {
  readonly #ports: LockUserPorts;
  readonly #calls = new Set<Call>();
  readonly #stop = new AbortController();
  /** Their clocks are as fast as the fastest node's. A slower one would need a margin that grows with the drift. */
  readonly #rate: number;
  #made = 0;

  constructor(ports: LockUserPorts, { steps }: Plan) {
    this.#ports = ports;
    this.#rate = 1 + steps.reduce((most, { action }) => Math.max(most, action.kind === 'drift' ? action.percent : 0), 0) / 100;
  }

  start(): void {
    for (let at = 0; at < userCount; at++) this.#boot(at < userCount / 2 ? 'mutex' : 'pool');
    if (!this.#ports.isCalm) void this.#administer().catch((error: unknown) => this.#ports.queue.fail(error));
  }

  /** Ends all waits and holds. */
  drain(): void {
    this.#stop.abort();
  }

  async #administer(): Promise<void> {
    const { clientOf, pause, below } = this.#ports;
    const client = clientOf({});
    for (await pause(below(2000)); !this.#stop.signal.aborted; await pause(below(3000))) {
      const lock = below(2) === 0 ? 'mutex' : 'pool';
      if (below(2) === 0) void client.locks.break(lock).catch(refusalOf);
      else void this.#revokeTicket(lock).catch(refusalOf);
    }
  }

  /** A new token joins the line, and is revoked while it waits or holds the lock. */
  async #revokeTicket(lock: string): Promise<void> {
    const { anyNode, pause, below } = this.#ports;
    const node = anyNode();
    if (node === undefined) return;
    const token = `locker-token-${this.#made++}`;
    const ticket = { lock, ticket: token, slots: slotsOf[lock] ?? 1, ttlMs: 1000, queues: true, owner: token, value: undefined };
    await node.submit({ op: 'CreateToken', token, hash: 'a'.repeat(64), scopes: ['work'], ...unnarrowed });
    await node.submit({ op: 'TakeTicket', ...ticket }, { by: token });
    await pause(below(100));
    await anyNode()?.submit({ op: 'RevokeToken', token });
  }

  #boot(lock: string): void {
    const { queue, clientOf, below } = this.#ports;
    const uplink = new Uplink(queue);
    const client = clientOf({ rate: this.#rate, isOff: () => user.isOff, onConnect: (socket) => uplink.add(socket) });
    const user: LockUser = { name: `locker-${this.#made++}`, client, uplink, ttlMs: 1000 + below(3000), isOff: false };
    void this.#live(user, lock).catch((error: unknown) => queue.fail(error));
  }

  async #live(user: LockUser, lock: string): Promise<void> {
    const { pause, below, isCalm } = this.#ports;
    const { signal } = this.#stop;
    for (await pause(below(500)); !signal.aborted && !user.isOff; await pause(below(300))) {
      const call: Call = { user, lock, sinceMs: this.#nowMs, hasBegun: false };
      const waitMs = [0, below(1000), Infinity, Infinity][below(4)];
      this.#calls.add(call);
      if (!isCalm && below(4) === 0) void pause(below(1000)).then(() => this.#disturb(user, lock));
      const options = { slots: slotsOf[lock], ttlMs: user.ttlMs, waitMs, owner: user.name, signal };
      const holdMs = !isCalm && below(8) === 0 ? 1 + below(1500) : undefined;
      const why = await user.client.tickets
        .hold(lock, options, (held) => this.#work(call, held), { ...noWatchdog, holdMs })
        .catch(refusalOf);
      this.#calls.delete(call);
      if (isCalm) this.#check(why === undefined || ['lock_busy', 'aborted'].includes(why.code), 'locks-pass-on', `${why?.message}`);
    }
  }

  #disturb(user: LockUser, lock: string): void {
    const { below } = this.#ports;
    if (user.isOff || this.#stop.signal.aborted) return;
    user.isOff = below(3) === 0;
    user.uplink.breakFor(user.isOff ? Infinity : below(2 * user.ttlMs));
    if (user.isOff) this.#boot(lock);
  }

  async #work(call: Call, held: HeldLock): Promise<undefined> {
    const { pause, below } = this.#ports;
    const { user, lock } = call;
    const others = this.#living(lock).filter((each) => each.held?.signal.aborted === false);
    const names = others.map((each) => each.user.name).join(', ');
    this.#check(others.length < (slotsOf[lock] ?? 0), 'locks-exclude', `${user.name} began under ${lock}, beside ${names}`);
    call.held = held;
    call.hasBegun = true;
    // It ignores its signal, as a paused machine would.
    await pause(below(5) === 0 ? below(2 * user.ttlMs) : below(100));
    await user.client.kv.put(`fenced/${lock}`, `${lock} ${held.fence}`, { ifHeld: held }).catch(refusalOf);
    call.held = undefined;
    if (this.#ports.isCalm) void this.#awaitNext(lock);
    return undefined;
  }

  async #awaitNext(lock: string): Promise<void> {
    const waiting = this.#living(lock).filter(({ hasBegun, sinceMs }) => !hasBegun && sinceMs < this.#nowMs - handOverMs);
    await this.#ports.pause(handOverMs);
    const hasMoved = waiting.length === 0 || waiting.some((call) => call.hasBegun || !this.#calls.has(call));
    this.#check(hasMoved, 'locks-pass-on', `no waiter has begun ${handOverMs} ms after a release of ${lock}`);
  }

  #living(lock: string): readonly Call[] {
    return [...this.#calls].filter((call) => call.lock === lock && !call.user.isOff);
  }

  #check(holds: boolean, invariant: string, otherwise: string): void {
    evaluated(invariant);
    if (!holds) this.#ports.fail(new Violation(invariant, otherwise));
  }

  get #nowMs(): number {
    return this.#ports.queue.nowUs / 1000;
  }
}
