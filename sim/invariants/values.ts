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

/** The promises about published values (docs/guide/agents.md#publish-values), for a world whose clocks agree. */
export class ValueChecks {
  /** In the order of true time, each with the process that took it. */
  readonly #writes: (Published & { readonly service: NodeService })[] = [];

  /** The node that takes a change shows it at once. */
  published(service: NodeService, write: Published, shown: AgentValues): void {
    this.#writes.push({ ...write, service });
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

  /** After a heal, every node has the last change of each value, unless the process that took it has ended. */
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
