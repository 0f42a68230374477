import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import type { SessionCommand } from '../../src/state/commands.ts';
import { Flaw } from '../../src/state/field.ts';
import type { CommandResult } from '../../src/state/results.ts';
import type { SaveBatch } from '../../src/storage/store.ts';
import { decodeEntry } from '../../src/wire/commands.ts';
import { forgedSeq } from '../attacks/lies.ts';
import { hold } from '../violation.ts';
import { callsIn } from './command-batches.ts';
import { doKeysExpire } from './idempotency.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

/**
 * A command takes effect at one index only, however often its node or its client sent it (Raft thesis §6.3). Commands
 * are identified by session and sequence number, by idempotency key, and by the values that clients write, which are
 * all different.
 */
export class Dedupe implements Invariant {
  readonly name = 'dedupe';
  /**
   * Index at which each session's command took effect. The key joins session and sequence number: both are far below
   * 2^26 in a run.
   */
  readonly #sessions = new Map<number, LogIndex>();
  readonly #requests = new Map<string, LogIndex>();
  readonly #areValuesUnique: boolean;

  /** @param areValuesUnique false if clients may repeat values: then only their sessions identify commands. */
  constructor(areValuesUnique = true) {
    this.#areValuesUnique = areValuesUnique;
  }

  onCommand({ id, replica }: NodeView, { index, command, effects, isFirst, place = 0 }: AppliedCommand): void {
    if (!isFirst || effects.length === 0) return;
    if (command.session !== 0) {
      const name = command.session * 2 ** 26 + command.seq;
      const known = this.#sessions.get(name);
      hold(
        known === undefined || (known === index && place > 0),
        this.name,
        () => `${id} applies command ${command.seq} of session ${command.session} at ${known} and at ${index}`,
      );
      this.#sessions.set(name, index);
    }
    const request = requestOf(command);
    if (request === undefined || !this.#areValuesUnique) return;
    // Then `keys-are-remembered` judges it.
    if (command.idempotencyKey !== undefined && doKeysExpire(replica.state.limits)) return;
    const known = this.#requests.get(request);
    hold(known === undefined, this.name, () => `${id} applies ${request} at ${known} and at ${index}`);
    this.#requests.set(request, index);
  }
}

/**
 * A command that reaches the log again in its session gets its first answer, unless the session has forgotten it
 * (docs/reference/stream.md, "Writes").
 */
export class RepeatsAreAnsweredAlike implements Invariant {
  readonly name = 'repeats-are-answered-alike';
  readonly #results = new Map<string, CommandResult>();

  onCommand(_node: NodeView, { command: { session, seq }, result, isFirst, place = 0 }: AppliedCommand): void {
    if (!isFirst || session === 0 || seq < 1 || (!result.ok && result.failure.code === 'session_expired')) return;
    const name = `command ${seq}${place === 0 ? '' : `.${place}`} of session ${session}`;
    const first = this.#results.get(name);
    if (first === undefined) this.#results.set(name, result);
    else
      hold(
        first.ok === result.ok && first.index === result.index,
        this.name,
        () => `${name} got the answers of ${first.index} and ${result.index}`,
      );
  }
}

/** No attacker gets a command into the session of another node (`src/replica/requests/node-sessions.ts`). */
export class OwnSessions implements Invariant {
  readonly name = 'own-sessions';

  onCommand({ id }: NodeView, { index, command: { session, seq } }: AppliedCommand): void {
    hold(seq !== forgedSeq, this.name, () => `${id} applies an attacker's command in session ${session} of another node at ${index}`);
  }
}

/**
 * Identifies the client's request behind a command, however often it was sent. Undefined if the command doesn't
 * identify it.
 */
export function requestOf({ idempotencyKey, command }: Pick<SessionCommand, 'idempotencyKey' | 'command'>): string | undefined {
  if (idempotencyKey !== undefined) return idempotencyKey;
  if (command.op === 'PutKey') return `put ${command.value}`;
  if (command.op === 'SubmitTask') return `submit ${command.task}`;
  return command.op === 'CompleteTask' ? `complete ${command.task} ${command.result}` : undefined;
}

/**
 * A leader answers `outcome_unknown` only for a command that is in its log (docs/internals/raft.md, "Commands on their
 * way to the log"). Any other certainly had no effect, so its client may repeat it.
 */
export class UnknownHasAReason implements Invariant {
  readonly name = 'unknown-has-a-reason';
  /** Requests that a leader has written to its log. */
  readonly #written = new Set<string | undefined>();
  /** Entries are decoded only at an `outcome_unknown`, which few runs have. */
  readonly #unread: Uint8Array[] = [];

  onSaving({ replica }: NodeView, { entries = [] }: SaveBatch): void {
    if (replica.raft.role === 'leader') for (const { kind, data } of entries) if (kind === 'command') this.#unread.push(data);
  }

  onUnknown(request: string): void {
    for (const data of this.#unread.splice(0))
      for (const command of decodeEntry(data)?.commands ?? [])
        if (!(command instanceof Flaw)) for (const call of callsIn(command)) this.#written.add(requestOf(call));
    hold(this.#written.has(request), this.name, () => `the leader answered outcome_unknown to ${request}, which it never wrote to its log`);
  }
}

/** A running node answers every request within its timeout, if only with `outcome_unknown`. */
export class AnsweredInTime implements Invariant {
  readonly name = 'answered-in-time';

  onClientLeft(node: NodeId, ranAllTheTime: boolean): void {
    hold(!ranAllTheTime, this.name, () => `${node} ran without interruption, but did not answer a client in time`);
  }
}
