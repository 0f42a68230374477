import type { Clock } from '../core/time.ts';
import { type TickTimer, ticksPerHeartbeat } from '../replica/replica-options.ts';

/** Ticks in which nothing but heartbeats must have happened before a doze. */
const quietTicks = 2 * ticksPerHeartbeat;
/** The longest doze. `Liveness` takes more than half a second between two turns for a stall. */
const maxDozeMs = 400;

export interface TickerPorts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** See `AssemblyPorts.everyTick`. */
  everyTick(ms: number, job: (lateMs: number) => void): () => void;
  defer(job: () => void): void;
  /** Gives all parts a tick. A *beat* is the one tick that they get in place of those of a doze. */
  tick(lateMs: number, isBeat: boolean): void;
  /** Undefined while no leader is known. A leader is `alone` if the cluster has no other member. */
  role(): 'leader' | 'follower' | 'alone' | undefined;
  /** The time until a part needs a tick; 0 if the node is not calm. Leaves out the work of each heartbeat. */
  restMs(): number;
  /** The same for a leader's work of each heartbeat. */
  maintenanceRestMs(): number;
  /** The next tick may come this much later than usual. */
  onDoze(ms: number): void;
}

interface Doze {
  readonly is: 'dozing';
  /** Its length, at which the timer fires. */
  readonly ticks: number;
  sinceMs: number;
  /** Those of its ticks that are owed to Raft, or that Raft has had. */
  counted: number;
}

type Phase = { readonly is: 'awake' | 'stopped' } | Doze;

/**
 * A node's timer. It fires for each tick, but a calm node *dozes*, because wake-ups are most of what an idle node costs
 * (docs/decisions/0112-a-calm-node-dozes.md):
 *
 * - A leader wakes once for each heartbeat.
 * - A follower is woken by that heartbeat, and its own timer is only a reserve.
 * - A node without peers wakes less often still, unless a part names an earlier time.
 *
 * Anything else that happens ends the doze at once. Raft still counts every whole tick that has passed.
 */
export class Ticker implements TickTimer {
  readonly #tickMs: number;
  readonly #ports: TickerPorts;
  #phase: Phase = { is: 'stopped' };
  #endTimer = (): void => {};
  #quietTicks = 0;
  #owedTicks = 0;
  /** The cause of the latest tick. */
  #cause: 'timer' | 'leader' = 'timer';

  constructor(heartbeatMs: number, ports: TickerPorts) {
    this.#tickMs = heartbeatMs / ticksPerHeartbeat;
    this.#ports = ports;
  }

  get isDozing(): boolean {
    return this.#phase.is === 'dozing';
  }

  start(): void {
    this.#become({ is: 'awake' }, 1);
  }

  stop(): void {
    this.#endTimer();
    this.#phase = { is: 'stopped' };
  }

  wake(): void {
    this.#quietTicks = 0;
    this.#endDoze();
  }

  takeOwedTicks(): number {
    if (this.#phase.is === 'dozing') this.#countPassed(this.#phase);
    const owed = this.#owedTicks;
    this.#owedTicks = 0;
    return owed;
  }

  /** Call it before the replica gets the frame. Then the beat and the answer to the frame share a turn. */
  onLeaderFrame(): void {
    if (this.#isBeatDue) this.#ports.defer(this.#beatWithLeader);
  }

  onTicked(hasSentHeartbeat: boolean): void {
    const phase = this.#phase;
    const ticks = this.#quietTicks < quietTicks || phase.is === 'stopped' ? 1 : this.#dozeTicks(hasSentHeartbeat);
    if (ticks === 1) return this.#endDoze();
    const isTimerRight = phase.is === 'dozing' && phase.ticks === ticks && this.#cause === 'timer';
    if (!isTimerRight) this.#become({ is: 'dozing', ticks, sinceMs: this.#ports.clock.monotonicMs(), counted: 0 }, ticks);
    return this.#ports.onDoze(ticks * this.#tickMs);
  }

  #dozeTicks(hasSentHeartbeat: boolean): number {
    const role = this.#ports.role();
    if (role === undefined || (role === 'leader' && !hasSentHeartbeat) || (role === 'follower' && this.#cause === 'timer')) return 1;
    const restTicks = this.#ticksIn(this.#ports.restMs());
    const ticks = role === 'follower' ? ticksPerHeartbeat + 1 : ticksPerHeartbeat;
    if (restTicks < ticks) return 1;
    return role === 'alone' ? Math.max(ticks, Math.min(restTicks, this.#ticksIn(this.#ports.maintenanceRestMs()))) : ticks;
  }

  /** The whole ticks in a time, up to those of the longest doze. */
  #ticksIn(ms: number): number {
    return Math.floor(Math.min(ms, maxDozeMs) / this.#tickMs);
  }

  /** Reads cause further heartbeats, and those get no beat of their own. */
  get #isBeatDue(): boolean {
    const phase = this.#phase;
    if (phase.is === 'dozing') return this.#ports.clock.monotonicMs() - phase.sinceMs >= (ticksPerHeartbeat * this.#tickMs) / 2;
    return phase.is === 'awake' && this.#quietTicks >= quietTicks && this.#ticksIn(this.#ports.restMs()) > ticksPerHeartbeat;
  }

  readonly #beatWithLeader = (): void => {
    if (!this.#isBeatDue) return;
    const phase = this.#phase;
    const nowMs = this.#ports.clock.monotonicMs();
    const lateMs = phase.is === 'dozing' ? Math.max(0, nowMs - phase.sinceMs - phase.ticks * this.#tickMs) : 0;
    if (phase.is === 'dozing') this.#restart(phase, this.#passed(phase));
    this.#cause = 'leader';
    this.#ports.tick(lateMs, true);
  };

  readonly #onTimer = (lateMs: number): void => {
    const phase = this.#phase;
    if (phase.is === 'dozing') this.#restart(phase, phase.ticks);
    else this.#quietTicks++;
    this.#cause = 'timer';
    this.#ports.tick(lateMs, phase.is === 'dozing');
  };

  /** Ends one interval of a doze, in which `ticks` have passed, and begins the next. */
  #restart(doze: Doze, ticks: number): void {
    this.#owedTicks += ticks - doze.counted;
    doze.counted = 0;
    doze.sinceMs = this.#ports.clock.monotonicMs();
  }

  #countPassed(doze: Doze): void {
    const passed = this.#passed(doze);
    this.#owedTicks += passed - doze.counted;
    doze.counted = passed;
  }

  /** The last tick is left to the timer, so that a leader sends its heartbeat in a beat. A pause counts for no more. */
  #passed({ ticks, sinceMs }: Doze): number {
    return Math.min(ticks - 1, Math.floor((this.#ports.clock.monotonicMs() - sinceMs) / this.#tickMs));
  }

  #endDoze(): void {
    if (this.#phase.is !== 'dozing') return;
    this.#countPassed(this.#phase);
    this.#become({ is: 'awake' }, 1);
  }

  #become(phase: Phase, ticks: number): void {
    this.#endTimer();
    this.#phase = phase;
    this.#endTimer = this.#ports.everyTick(ticks * this.#tickMs, this.#onTimer);
  }
}
