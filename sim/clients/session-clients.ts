import type { LogIndex } from '../../src/core/ids.ts';
import type { KeyLife } from '../../src/node/service.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { ReadPoint } from '../../src/replica/requests/reads.ts';
import type { SessionChecks } from '../invariants/sessions.ts';
import { type ClientPorts, Connection } from './clients.ts';

interface Held {
  readonly key: string;
  readonly ttlMs: number;
  /** The newest acknowledged one. */
  version: LogIndex;
  /** True unless the last answer said that it has ended. */
  mayExist: boolean;
}

const timeoutMs = 2000;

/**
 * Clients that each keep a session: they write and renew it in time, just as it expires, or too late. For every four of
 * them, one reads with `maxAge`.
 */
export class SessionClients {
  readonly #ports: ClientPorts;
  readonly #connection: Connection;
  readonly #checks: SessionChecks;
  #writes = 0;
  #isDraining = false;

  constructor(ports: ClientPorts, checks: SessionChecks) {
    this.#ports = ports;
    this.#connection = new Connection(ports);
    this.#checks = checks;
  }

  start(count: number): void {
    const connection = this.#connection;
    for (let client = 0; client < count; client++) {
      const held = { key: `sessions/${client}`, ttlMs: 200 + connection.below(1000), version: 0, mayExist: false };
      connection.after(connection.below(500_000), () => this.#use(held));
      if (client % 4 === 0) connection.after(connection.below(500_000), () => this.#read(held.key, undefined));
    }
  }

  drain(): void {
    this.#isDraining = true;
  }

  #use(held: Held): void {
    if (this.#isDraining) return;
    const connection = this.#connection;
    const { ttlMs } = held;
    // The leader adds a heartbeat interval, and looks once in each.
    const pauseMs = [connection.below(ttlMs), ttlMs + 100 + connection.below(130), ttlMs + connection.below(1000)][connection.below(3)];
    connection.after(1000 * (pauseMs ?? 0), () => this.#use(held));
    const replica = connection.anyReplica();
    if (replica === undefined) return;
    const kind = connection.below(16);
    // Nodes of earlier releases would refuse a write, and must refuse a renewal.
    if (held.mayExist && kind > 5) this.#touch(replica, held);
    else if (kind === 0) connection.submit(replica, { op: 'DeleteKey', key: held.key, ifVersion: undefined }, () => {});
    else this.#put(replica, held);
  }

  #put(replica: Replica, held: Held): void {
    const { key, ttlMs } = held;
    const [sessions] = this.#checks;
    const sentUs = this.#ports.queue.nowUs;
    this.#connection.submit(replica, { op: 'PutKey', key, value: `session ${++this.#writes}`, ifVersion: undefined, ttlMs }, (result) => {
      if (result?.ok !== true) return;
      held.version = Math.max(held.version, result.index);
      held.mayExist = true;
      sessions.promised(key, result.index, sentUs, ttlMs);
    });
  }

  #touch(replica: Replica, held: Held): void {
    const { key, version } = held;
    const [sessions] = this.#checks;
    const sentUs = this.#ports.queue.nowUs;
    this.#connection.ask<KeyLife>(
      replica,
      (done) => replica.requests.ask({ kind: 'ttl', key, renews: true }, timeoutMs, done),
      (answer) => {
        if (!answer.ok && answer.failure.code !== 'not_found') return;
        held.mayExist = answer.ok;
        sessions.found(key, answer.ok ? answer.value.version : 0, version);
        if (answer.ok) sessions.promised(key, answer.value.version, sentUs, answer.value.expiresInMs);
      },
    );
  }

  /** Also asks nodes that know no leader, and often the same node again. */
  #read(key: string, before: Replica | undefined): void {
    if (this.#isDraining) return;
    const connection = this.#connection;
    const { queue, nodes, observer } = this.#ports;
    const replica =
      before !== undefined && connection.isUp(before) && connection.below(4) > 0 ? before : this.#ports.replica(connection.below(nodes));
    connection.after(connection.below(200_000), () => this.#read(key, replica));
    if (replica === undefined) return;
    const maxAgeMs = 25 * 2 ** connection.below(6);
    const beganUs = queue.nowUs;
    const [, ages] = this.#checks;
    connection.ask<ReadPoint>(
      replica,
      (done) => replica.requests.read({ maxAgeMs }, timeoutMs, done),
      (answer) => {
        if (!answer.ok) return;
        ages.read(answer.value.index, beganUs, maxAgeMs);
        observer.read({ consistency: 'local', key, found: replica.state.keys.get(key), index: answer.value.index, after: 0, beganUs });
      },
    );
  }
}
