import type { Ballot, Expiry, ProposalFacts } from '../../src/byzantine/ballots/ballot.ts';
import { Engine } from '../../src/byzantine/engine.ts';
import type { MemberIndex } from '../../src/byzantine/epoch.ts';
import type { ByzantineMessage, OutgoingVoteMessage } from '../../src/byzantine/messages.ts';
import type { DurableVoteState, EngineReady } from '../../src/byzantine/ready.ts';
import { emptyVoteState } from '../../src/byzantine/ready.ts';
import type { Random } from '../../src/core/random.ts';
import type { EventQueue } from '../event-queue.ts';
import type { LightCrypto } from './light-crypto.ts';
import type { Opinion } from './vote-plan.ts';

/** The events that a process reports to its world. */
export interface ProcessListener {
  send(process: MemberProcess, outgoing: OutgoingVoteMessage): void;
  saved(process: MemberProcess, before: DurableVoteState | undefined, after: DurableVoteState): void;
  ready(process: MemberProcess, ready: EngineReady): void;
}

export interface ProcessParts {
  readonly index: number;
  readonly member: MemberIndex;
  readonly proposalFacts: ProposalFacts;
  readonly timeoutMs: number;
  readonly opinion: Opinion | undefined;
  readonly queue: EventQueue;
  readonly random: Random;
  readonly voteCrypto: LightCrypto;
  readonly listener: ProcessListener;
}

const firstViewMs = 150;

/**
 * The production engine with a simulated disk and clock. Carries out the engine's output in the order that a driver
 * must follow.
 */
export class MemberProcess {
  readonly index: number;
  readonly member: MemberIndex;
  readonly #parts: ProcessParts;
  #engine: Engine | undefined;
  #disk: DurableVoteState | undefined;
  readonly #older: DurableVoteState[] = [];
  #boot = 0;
  #writing: DurableVoteState | undefined;
  #hasDecided = false;
  #wakesAtMs = Number.POSITIVE_INFINITY;

  constructor(parts: ProcessParts) {
    this.index = parts.index;
    this.member = parts.member;
    this.#parts = parts;
  }

  get engine(): Engine | undefined {
    return this.#engine;
  }

  get disk(): DurableVoteState | undefined {
    return this.#disk;
  }

  get boot(): number {
    return this.#boot;
  }

  /** True if the process has decided in this life, with a witness. */
  get hasDecided(): boolean {
    return this.#hasDecided;
  }

  get #nowMs(): number {
    return this.#parts.queue.nowUs / 1000;
  }

  start(): void {
    if (this.#engine !== undefined) return;
    const { proposalFacts, member: self, voteCrypto, timeoutMs, opinion, queue } = this.#parts;
    const boot = ++this.#boot;
    const memory = boot === 1 ? undefined : (this.#disk ?? emptyVoteState(boot));
    const options = { proposalFacts, self, boot, voteCrypto, timeoutMs, viewMs: () => firstViewMs };
    this.#engine = new Engine(memory === undefined ? options : { ...options, memory }, this.#nowMs);
    if (opinion !== undefined) {
      const engine = this.#engine;
      queue.after(Math.max(0, opinion.atMs - this.#nowMs) * 1000, () => {
        if (this.#engine !== engine) return;
        engine.cast(boot === 1 ? opinion.choices : opinion.later, this.#nowMs);
        this.#pump();
      });
    }
    this.#pump();
  }

  /** Ends the process. A write in flight may or may not have reached the disk. */
  crash(random: Random): void {
    if (this.#writing !== undefined && this.#engine !== undefined && random.below(2) === 0) this.#written(this.#writing);
    this.#engine = undefined;
    this.#writing = undefined;
    this.#hasDecided = false;
  }

  /** Replaces the disk by an older state or by an empty one. */
  forget(random: Random): void {
    const place = random.below(this.#older.length + 1);
    this.#disk = this.#older[place];
    this.#older.length = Math.min(place, this.#older.length);
  }

  receive(from: MemberIndex, message: ByzantineMessage): void {
    this.#engine?.step(from, message, this.#nowMs);
    this.#pump();
  }

  /** The network has changed, and links may be up again. */
  reconnect(peer: MemberIndex): void {
    this.#engine?.reconnected(peer, this.#nowMs);
    this.#pump();
  }

  #pump(): void {
    while (this.#writing === undefined && this.#engine !== undefined) {
      const ready = this.#engine.takeReady();
      if (ready === undefined) break;
      this.#carryOut(this.#engine, ready);
    }
    this.#setAlarm();
  }

  #carryOut(engine: Engine, ready: EngineReady): void {
    const { voteCrypto, random, queue, listener } = this.#parts;
    for (const unsigned of ready.toSign) engine.signed(this.#sign(unsigned, voteCrypto), this.#nowMs);
    listener.ready(this, ready);
    if (ready.decided !== undefined) this.#hasDecided = true;
    if (ready.save === undefined) return this.#send(ready);
    const { save } = ready;
    this.#writing = save;
    queue.after(random.below(2000), () => {
      if (this.#writing !== save) return;
      this.#writing = undefined;
      this.#written(save);
      this.#send(ready);
      this.#pump();
    });
  }

  #written(save: DurableVoteState): void {
    this.#parts.listener.saved(this, this.#disk, save);
    if (this.#disk !== undefined) this.#older.push(this.#disk);
    this.#disk = save;
  }

  #sign(unsigned: Ballot | Expiry, voteCrypto: LightCrypto): ReturnType<LightCrypto['ballot']> | ReturnType<LightCrypto['expiry']> {
    return 'choices' in unsigned ? voteCrypto.ballot(this.member, unsigned) : voteCrypto.expiry(this.member, unsigned);
  }

  #send(ready: EngineReady): void {
    for (const outgoing of ready.messages) this.#parts.listener.send(this, outgoing);
  }

  #setAlarm(): void {
    const wakeAtMs = this.#engine?.wakeAtMs ?? Number.POSITIVE_INFINITY;
    if (wakeAtMs >= this.#wakesAtMs || wakeAtMs === Number.POSITIVE_INFINITY) return;
    this.#wakesAtMs = wakeAtMs;
    this.#parts.queue.after(Math.max(0, (wakeAtMs - this.#nowMs) * 1000), () => {
      if (this.#wakesAtMs !== wakeAtMs) return;
      this.#wakesAtMs = Number.POSITIVE_INFINITY;
      this.#engine?.tick(this.#nowMs);
      this.#pump();
    });
  }
}
