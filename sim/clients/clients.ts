import { defined } from '../../src/core/assert.ts';
import { type Answer, failure, type Failure } from '../../src/core/errors.ts';
import type { LogIndex } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import { byText } from '../../src/core/text.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { resultsIn } from '../../src/state/batch-results.ts';
import type { SingleCommand } from '../../src/state/commands.ts';
import { batchOfCalls, type Joinable, joinedCalls } from '../../src/state/joining.ts';
import type { CommandResult } from '../../src/state/results.ts';
import type { EventQueue } from '../event-queue.ts';
import { doKeysExpire } from '../invariants/idempotency.ts';
import type { Observer } from '../invariants/observer.ts';
import { requestOf } from '../invariants/requests.ts';
import type { ClientHistory, Open } from './client-history.ts';

export interface ClientPorts {
  readonly queue: EventQueue;
  readonly random: Random;
  /** Returns undefined if the node is down. Clients then try another one later. */
  replica(node: number): Replica | undefined;
  readonly nodes: number;
  /** Start of the process's current run without a pause; Infinity if it isn't running. */
  steadySinceUs(replica: Replica): number;
  /** A node gets this request. Returns what to call when it answers. */
  onSubmitting(replica: Replica, request: string): () => void;
  readonly history: ClientHistory;
  readonly observer: Observer;
}

export interface WorkloadCounts {
  writes: number;
  /** Includes writes whose condition was not met. */
  writesAcknowledged: number;
  reads: number;
  tasksSubmitted: number;
  tasksAcknowledged: number;
  completions: number;
  failures: number;
}

/** Sends a command to this node, if one is up, by adding it to `writes`. */
type Attempt = (replica: Replica | undefined, writes: SimulatedWrite[]) => void;

const gatherUs = 100_000;
/** Longer than any node takes to answer. */
const clientTimeoutUs = 8_000_000;

/** Common parts of all simulated clients: choosing a node, timing out, and retrying under the same name. */
export class Connection {
  readonly #ports: ClientPorts;
  #acknowledged: LogIndex = 0;
  #requests = 0;
  /** If set, `send` gathers the commands of a while and sends them to one node, like a busy program in one turn. */
  joins = false;
  readonly #gathered: Attempt[] = [];

  constructor(ports: ClientPorts) {
    this.#ports = ports;
  }

  /** The newest index that any client has received. */
  get acknowledged(): LogIndex {
    return this.#acknowledged;
  }

  get nowUs(): number {
    return this.#ports.queue.nowUs;
  }

  after(delayUs: number, job: () => void): void {
    this.#ports.queue.after(delayUs, job);
  }

  below(bound: number): number {
    return this.#ports.random.below(bound);
  }

  /**
   * Returns the node that answered before, half of the time, if it is up. Otherwise draws a node, and prefers one that
   * knows a leader.
   */
  anyReplica(before?: Replica): Replica | undefined {
    const { nodes } = this.#ports;
    if (before !== undefined && this.below(2) === 0 && this.isUp(before)) return before;
    let chosen = this.#ports.replica(this.below(nodes));
    for (let tries = 0; tries < 3 && chosen?.raft.leader === undefined; tries++) chosen = this.#ports.replica(this.below(nodes));
    return chosen;
  }

  isUp(replica: Replica): boolean {
    return this.nameOf(replica) !== '';
  }

  /** The name of a node that clients can reach; otherwise empty. In a world with votes it is not its id. */
  nameOf(replica: Replica): string {
    for (let node = 0; node < this.#ports.nodes; node++) if (this.#ports.replica(node) === replica) return `n${node + 1}`;
    return '';
  }

  /** A new idempotency key. */
  newRequest(): string {
    return `request-${this.#requests++}`;
  }

  /**
   * Adds a command to the `writes` for a node. The answer takes a moment to reach the client, and by then the node has
   * applied the whole entry.
   */
  #ask(
    replica: Replica,
    command: SingleCommand,
    idempotencyKey: string | undefined,
    writes: SimulatedWrite[],
    done: (answer: Answer<CommandResult>) => void,
  ): void {
    const { role, term } = replica.raft;
    const request = requestOf({ idempotencyKey, command });
    const answered = (answer: Answer<CommandResult>): void => {
      const hasLed = role === 'leader' && replica.raft.role === role && replica.raft.term === term;
      const isUnknown = !answer.ok && answer.failure.code === 'outcome_unknown';
      if (isUnknown && hasLed && request !== undefined) this.#ports.observer.unknown(request);
      done(answer);
    };
    const ended = request === undefined ? undefined : this.#ports.onSubmitting(replica, request);
    this.ask<CommandResult>(
      replica,
      (once) =>
        void writes.push({
          command,
          idempotencyKey,
          done: (answer) => {
            ended?.();
            this.after(1, () => once(answer));
          },
        }),
      answered,
    );
  }

  /**
   * Sends a client's request. Calls `done` once: with the answer, or with a timeout if the node died or stays silent.
   */
  ask<T>(replica: Replica, begin: (done: (answer: Answer<T>) => void) => void, done: (answer: Answer<T>) => void): void {
    let isOpen = true;
    const ports = this.#ports;
    const beganUs = ports.queue.nowUs;
    const once = (answer: Answer<T>): void => {
      if (!isOpen) return;
      isOpen = false;
      done(answer);
    };
    this.after(clientTimeoutUs, () => {
      if (isOpen) ports.observer.clientLeft(replica.id, ports.steadySinceUs(replica) <= beganUs);
      once({ ok: false, failure: failure('timeout', 'the client stopped waiting') });
    });
    begin(once);
  }

  /**
   * Sends a command, and retries at any node after a pause, up to `attempts` times, until a node answers. Calls `done`
   * with the last answer; `outputOf` extracts the output for the history.
   */
  send<Input, Output>(
    command: SingleCommand,
    {
      open,
      idempotencyKey,
      attempts,
    }: { readonly open: Open<Input, Output>; readonly idempotencyKey: string | undefined; readonly attempts: number },
    outputOf: (result: CommandResult, input: Input) => Output | undefined,
    done: (result: CommandResult | undefined) => void,
  ): void {
    const again = (): void => {
      if (open.attempts >= attempts) done(undefined);
      else this.after(100_000 + this.below(300_000), () => this.#begin(attempt));
    };
    const attempt: Attempt = (replica, writes) => {
      open.attempts++;
      if (replica === undefined) return again();
      // A key that may have expired doesn't make a retry safe.
      if (open.sent > 0 && idempotencyKey !== undefined && doKeysExpire(replica.state.limits)) return done(undefined);
      open.sent++;
      this.#ask(replica, command, idempotencyKey, writes, (answer) => {
        const failed = answer.ok ? sessionFailure(answer.value) : answer.failure;
        if (!answer.ok || failed !== undefined) {
          if (failed !== undefined) open.failed(failed);
          return again();
        }
        open.answered(outputOf(answer.value, open.input));
        if (answer.value.ok) this.#acknowledge(answer.value.index);
        return done(answer.value);
      });
      return undefined;
    };
    this.#begin(attempt);
  }

  #begin(attempt: Attempt): void {
    if (!this.joins) this.#make([attempt]);
    else if (this.#gathered.push(attempt) === 1) this.after(gatherUs, () => this.#make(this.#gathered.splice(0)));
  }

  #make(attempts: readonly Attempt[]): void {
    const replica = this.anyReplica();
    const writes: SimulatedWrite[] = [];
    for (const attempt of attempts) attempt(replica, writes);
    if (replica !== undefined) submitTogether(replica, writes);
  }

  /** Sends a command once, without recording it in the history. */
  submit(replica: Replica, command: SingleCommand, done: (result: CommandResult | undefined) => void): void {
    const writes: SimulatedWrite[] = [];
    this.#ask(replica, command, undefined, writes, (answer) => {
      if (answer.ok && answer.value.ok) this.#acknowledge(answer.value.index);
      done(answer.ok ? answer.value : undefined);
    });
    submitTogether(replica, writes);
  }

  #acknowledge(index: LogIndex): void {
    this.#acknowledged = Math.max(this.#acknowledged, index);
    this.#ports.observer.acknowledged(index);
  }
}

/** The failure if the result is about the session: then the command's own result is not known. */
const sessionFailure = (result: CommandResult): Failure | undefined =>
  result.ok || result.failure.code !== 'session_expired' ? undefined : result.failure;

interface SimulatedWrite extends Joinable {
  readonly done: (answer: Answer<CommandResult>) => void;
}

const timeoutMs = 2000;

/** Submits the writes of different clients, which may come in any order, in as few commands as possible. */
function submitTogether({ requests }: Replica, writes: readonly SimulatedWrite[]): void {
  const sorted = writes.toSorted((a, b) => byText(kindOf(a), kindOf(b)));
  for (const group of joinedCalls(sorted)) {
    const [only] = group;
    if (only !== undefined && group.length === 1) {
      requests.submit(only.command, only.idempotencyKey, timeoutMs, only.done);
      continue;
    }
    const batch = batchOfCalls(group);
    requests.submit(batch, undefined, timeoutMs, (answer) => {
      const results = answer.ok ? resultsIn(batch, answer.value) : [];
      for (const [at, { done }] of group.entries())
        done(answer.ok ? { ok: true, value: defined(results[at], 'each write has a result') } : answer);
    });
  }
}

const kindOf = ({ command, idempotencyKey }: Joinable): string => `${command.op} ${idempotencyKey === undefined}`;
