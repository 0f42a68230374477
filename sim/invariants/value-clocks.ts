import type { AgentId } from '../../src/core/ids.ts';
import type { ValueClock, WriteView } from '../../src/node/gossip/value-clocks.ts';
import type { NodeService } from '../../src/node/service.ts';
import { hold } from '../violation.ts';

interface Write extends WriteView {
  readonly atMs: number;
  readonly generation: number;
  readonly service: NodeService;
  /** The writes that it has replaced, directly or not. */
  readonly past: ReadonlySet<Write>;
}

const idOf = (agent: string, name: string, { node, start, counter }: WriteView): string => `${agent} ${name} ${node} ${start} ${counter}`;

const textOf = ({ node, counter, value }: WriteView): string => `${value} (${node}:${counter})`;

/**
 * Checks the clocks, concurrent writes and winners that nodes report (docs/guide/consensus.md). It reads no vector
 * clock to know what is concurrent: a write follows those that its node showed just before, and their past.
 */
export class ValueClockChecks {
  readonly #writes = new Map<string, Write>();
  readonly #hasTrueClocks: boolean;

  constructor(hasTrueClocks: boolean) {
    this.#hasTrueClocks = hasTrueClocks;
  }

  /** Records a write. `before` are the agent's clocks at that node just before it. */
  published(service: NodeService, agent: AgentId, name: string, before: readonly ValueClock[], atMs: number): void {
    const view = service.agent(agent);
    const [own] = service.valueClocks(agent).find((value) => value.name === name)?.writes ?? [];
    if (view === undefined || own === undefined) return;
    const seen = this.#known(agent, name, before.find((value) => value.name === name)?.writes ?? []);
    const past = new Set(seen.flatMap((write) => [write, ...write.past]));
    this.#writes.set(idOf(agent, name, own), { ...own, atMs, generation: view.agent.generation, service, past });
  }

  /** The answer of `explain agent`. */
  shown(service: NodeService, agent: AgentId, services: readonly NodeService[]): void {
    for (const { name, clock, writes } of service.valueClocks(agent)) {
      const value = service.agent(agent)?.values?.[name] ?? null;
      hold(writes[0]?.value === value, 'conflicts-are-true', () => `${name} of ${agent} is ${value}, but ${writes[0]?.value} has won`);
      this.#checkConflict(agent, name, writes);
      // A clock may forget the counters of former members.
      const covered = this.#known(agent, name, writes).flatMap((write) => [write, ...write.past]);
      const lacking = covered.find(
        (write) =>
          services.includes(write.service) &&
          !clock.some(({ node, start, counter }) => node === write.node && (start - write.start || counter - write.counter) >= 0),
      );
      hold(lacking === undefined, 'conflicts-are-true', () => `the clock of ${name} of ${agent} lacks ${lacking && textOf(lacking)}`);
    }
  }

  /** The answer of `partition history`. */
  reported(service: NodeService): void {
    const conflicts = service.partition.history().items.flatMap(({ report }) => report?.gossip.conflicts ?? []);
    for (const { agent, name, writes = [] } of conflicts)
      if (agent !== undefined && name !== undefined) this.#checkConflict(agent, name, writes);
  }

  #checkConflict(agent: string, name: string, reported: readonly WriteView[]): void {
    const check = (isTrue: boolean, flaw: string): void =>
      hold(isTrue, 'conflicts-are-true', () => `${name} of ${agent} has the writes ${reported.map(textOf).join(', ')}, but ${flaw}`);
    const writes = this.#known(agent, name, reported);
    // The nodes remove the values of ended registrations by themselves.
    check(
      reported.every((write) => typeof write.value !== 'string' || this.#known(agent, name, [write]).length === 1),
      'one was never made',
    );
    check(
      writes.every(({ past }) => !writes.some((other) => past.has(other))),
      'one had seen another',
    );
    const [winner] = this.#known(agent, name, reported.slice(0, 1));
    if (winner === undefined || !this.#hasTrueClocks) return;
    check(
      writes.every(({ generation, atMs }) => (winner.generation - generation || winner.atMs - atMs) >= 0),
      'a later one has lost',
    );
  }

  #known(agent: string, name: string, views: readonly WriteView[]): readonly Write[] {
    return views.flatMap((view) => {
      const write = this.#writes.get(idOf(agent, name, view));
      return write !== undefined && (view.value === undefined || view.value === write.value) ? [write] : [];
    });
  }
}
