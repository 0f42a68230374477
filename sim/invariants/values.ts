import type { AgentValues } from '../../src/core/agent-values.ts';
import type { Failure } from '../../src/core/errors.ts';
import type { AgentId, NodeId } from '../../src/core/ids.ts';
import { type GossipEntry, isTombstone } from '../../src/gossip/entry.ts';
import { isValueKey } from '../../src/node/gossip/published-values.ts';
import type { AgentView, NodeService } from '../../src/node/service.ts';
import { hold } from '../violation.ts';

interface Published {
  readonly agent: AgentId;
  readonly generation: number;
  readonly name: string;
  /** Undefined for a removal. */
  readonly text: string | undefined;
}

/** A value that all running members have shown at the same time. */
interface Settled {
  readonly text: string | undefined;
  readonly services: readonly NodeService[];
}

/** A write is on its way for no longer than this, if its node has ended. */
const inFlightMs = 1000;

const placeOf = (agent: AgentId, generation: number, name: string): string => `${name} of ${agent} in generation ${generation}`;

/** The promises about published values (docs/guide/agents.md#publish-values). */
export class ValueChecks {
  /** In the order of true time, each with the process that took it. */
  readonly #writes: (Published & { readonly service: NodeService })[] = [];
  /** By `placeOf`: the last write, and when it was. */
  readonly #latest = new Map<string, Published & { readonly atMs: number }>();
  readonly #settled = new Map<string, Settled>();

  /** The node that takes a change shows it at once. */
  published(service: NodeService, write: Published, shown: AgentValues, nowMs: number): void {
    const place = placeOf(write.agent, write.generation, write.name);
    this.#writes.push({ ...write, service });
    this.#latest.set(place, { ...write, atMs: nowMs });
    this.#settled.delete(place);
    hold(shown[write.name] === write.text, 'values-need-no-leader', () => `${write.name} is ${shown[write.name]} after ${write.text}`);
  }

  /** Only the end of a registration, or an unfinished upgrade, keeps a node from taking a change. */
  refused({ code, detail }: Failure): void {
    hold(code === 'stale_generation' || code === 'upgrade_unfinished', 'values-need-no-leader', () => `a value was refused: ${detail}`);
  }

  /** A node shows only values that this registration has published under these names. */
  shown(view: AgentView | undefined): void {
    if (view === undefined) return;
    const writes = this.#writesOf(view);
    for (const [name, text] of Object.entries(view.values ?? {})) {
      const isOwn = writes.some((write) => write.name === name && write.text === text);
      hold(isOwn, 'values-are-own', () => `generation ${view.agent.generation} of ${view.agent.id} has not published ${name}=${text}`);
    }
  }

  /**
   * Once all members show the same value, it stays until its agent changes it, even if a node leaves or a clock is
   * wrong.
   */
  stay(services: readonly NodeService[], nowMs: number): void {
    for (const [place, { agent, generation, name, atMs }] of this.#latest) {
      const views = services
        .map((service) => service.agent(agent))
        .map((view) => (view?.agent.generation === generation ? view : undefined));
      const texts = views.map((view) => view?.values?.[name]);
      const settled = this.#settled.get(place);
      if (views.includes(undefined)) this.#settled.delete(place);
      else if (settled !== undefined) {
        const at = services.findIndex((service, index) => settled.services.includes(service) && texts[index] !== settled.text);
        hold(
          at < 0,
          'values-stay',
          () => `${place} was ${settled.text} at all nodes, and is ${texts[at]} at ${services[at]?.status().name} without a write`,
        );
      } else if (new Set(texts).size === 1 && nowMs - atMs > inFlightMs) this.#settled.set(place, { text: texts[0], services });
    }
  }

  /** After a heal, all nodes show the same values. */
  agree(agent: AgentId, services: readonly NodeService[]): void {
    const shown = new Set(services.map((service) => JSON.stringify(service.agent(agent)?.values ?? {})));
    hold(shown.size <= 1, 'values-agree', () => `the nodes show different values of ${agent}: ${[...shown].join(' and ')}`);
  }

  /**
   * If the clocks agree, a heal brings every node the last change of each value, unless the process that took it has
   * ended.
   */
  merged(agent: AgentId, services: readonly NodeService[]): void {
    for (const view of services.flatMap((service) => service.agent(agent) ?? [])) {
      const last = new Map(this.#writesOf(view).map((write) => [write.name, write]));
      for (const { name, text, service } of last.values()) {
        const found = view.values?.[name];
        hold(found === text || !services.includes(service), 'values-merge', () => `${name} of ${agent} is ${found}, and was last ${text}`);
      }
    }
  }

  /** After all agents have left. */
  swept(node: NodeId, entries: Iterable<readonly [string, GossipEntry]>): void {
    const kept = [...entries].find(([key, entry]) => isValueKey(key) && !isTombstone(entry));
    hold(kept === undefined, 'values-end-with-agents', () => `${node} still has ${kept?.[0]}`);
  }

  #writesOf({ agent: { id, generation } }: AgentView): readonly (Published & { readonly service: NodeService })[] {
    return this.#writes.filter((write) => write.agent === id && write.generation === generation);
  }
}
