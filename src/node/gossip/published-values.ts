import { type AgentValues, isValueName, type ValueChanges, valueLimits } from '../../core/agent-values.ts';
import { type Failure, failure } from '../../core/errors.ts';
import { type AgentId, agentId, isName, type NodeId } from '../../core/ids.ts';
import type { Clock } from '../../core/time.ts';
import type { Dot } from '../../gossip/dot.ts';
import { removerOf, resolve, type Sibling } from '../../gossip/entry.ts';
import type { MayWrite } from '../../gossip/gossip.ts';
import { Budgets } from '../../intake/budgets.ts';
import type { Agent } from '../../registry/agent.ts';
import type { ClusterState } from '../../state/state.ts';
import type { GossipDriver } from './driver.ts';
import { ConcurrentTexts, dotView, textIn, type ValueClock, type WriteView } from './value-clocks.ts';

interface PublishedValuesParts {
  readonly self: NodeId;
  readonly gossip: () => Pick<GossipDriver, 'get' | 'write' | 'drop'>;
  readonly state: () => Pick<ClusterState, 'registry' | 'index' | 'version'>;
  readonly isMember: (node: NodeId) => boolean;
  readonly clock: Clock;
}

type Registration = Pick<Agent, 'id' | 'generation'>;

const prefix = 'v:';
/** With many more, this node would spend its budget at the others, and they would stop reading its link. */
const writesPerSecond = 1000;
/** Removals in one sweep, for the same reason. */
const maxSwept = 1000;

export const isValueKey = (key: string): boolean => key.startsWith(prefix);

const keyOf = (agent: AgentId, name: string): string => `${prefix}${agent}/${name}`;

function placeOf(key: string): { readonly agent: AgentId; readonly name: string } | undefined {
  const [agent = '', name = '', ...rest] = key.slice(prefix.length).split('/');
  return isName(agent) && isValueName(name) && rest.length === 0 ? { agent: agentId(agent), name } : undefined;
}

/**
 * The values that agents publish about themselves. Each value is a key of the gossip with a vector clock of its own, so
 * a heal keeps the changes that both sides have made to different values. A value belongs to one registration.
 */
export class PublishedValues {
  readonly #concurrent = new ConcurrentTexts();
  readonly #parts: PublishedValuesParts;
  readonly #writes: Budgets<NodeId>;
  /** The names for which the gossip has a key, also those of tombstones and of earlier registrations. */
  readonly #names = new Map<AgentId, Set<string>>();
  #keys = 0;

  constructor(parts: PublishedValuesParts) {
    this.#parts = parts;
    this.#writes = new Budgets(parts.clock, writesPerSecond);
  }

  /** The number of its keys in the gossip. */
  get keys(): number {
    return this.#keys;
  }

  /** Twice the limit, because both sides of a split may fill it. */
  get hasRoom(): boolean {
    return this.#keys < 2 * valueLimits.total;
  }

  /** An agent may publish at any member. Its values outlast that member, but not the agent. */
  readonly mayWrite: MayWrite = (node, key) => {
    const place = placeOf(key);
    return place !== undefined && (this.#parts.isMember(node) || this.#parts.state().registry.get(place.agent) !== undefined);
  };

  /** The values of a registration as far as this node knows, ordered by name. Undefined if there are none. */
  of({ id, generation }: Registration): AgentValues | undefined {
    const names = this.#names.get(id);
    if (names === undefined) return undefined;
    const values = [...names].toSorted().flatMap((name) => {
      const own = this.#siblingsOf(id, name).filter((sibling) => sibling.generation === generation);
      const bytes = resolve(own)?.winner.value;
      return bytes === undefined ? [] : [[name, Buffer.from(bytes).toString()] as const];
    });
    return values.length === 0 ? undefined : Object.fromEntries(values);
  }

  /** The vector clocks of a registration's values, ordered by name. */
  clocksOf(agent: Registration, nameOf: (node: NodeId) => string): readonly ValueClock[] {
    return [...(this.#names.get(agent.id) ?? [])].toSorted().flatMap((name) => {
      const { vector = [], siblings = [] } = this.#parts.gossip().get(keyOf(agent.id, name)) ?? {};
      const resolved = resolve(siblings.filter(({ generation }) => generation === agent.generation));
      if (resolved === undefined) return [];
      const clock = vector.map((dot) => dotView(dot, nameOf)).toSorted((a, b) => a.node.localeCompare(b.node, 'en', { numeric: true }));
      const ranked = [resolved.winner, ...resolved.conflicts];
      return { name, clock, writes: ranked.map((write) => ({ ...dotView(write.dot, nameOf), value: textIn(write) })) };
    });
  }

  /** The agent and the name, if the key of the gossip is that of a value. */
  subjectOf(key: string): ReturnType<typeof placeOf> {
    return isValueKey(key) ? placeOf(key) : undefined;
  }

  /** A write, with its text if this node has had it beside a concurrent one. */
  writeOf(dot: Dot, nameOf: (node: NodeId) => string): WriteView {
    return { ...dotView(dot, nameOf), value: this.#concurrent.of(dot) };
  }

  /**
   * Makes all changes, or none. It also writes a value that seems unchanged, because the other side of a split may
   * have changed it.
   */
  publish(agent: Registration, changes: ValueChanges): Failure | undefined {
    const refusal = this.#refusalOf(agent, changes);
    if (refusal !== undefined) return refusal;
    for (const [name, text] of Object.entries(changes)) {
      const key = keyOf(agent.id, name);
      // No node is the owner, so that the later of two concurrent writes wins.
      const isWritten = this.#parts
        .gossip()
        .write(key, text ? Buffer.from(text) : undefined, { generation: agent.generation, role: 'observer' });
      if (!isWritten) return failure('overloaded', `the gossip has no room for the value ${name}; remove agents that are down`);
      this.onChanged(key);
    }
    return undefined;
  }

  #refusalOf(agent: Registration, changes: ValueChanges): Failure | undefined {
    const { self } = this.#parts;
    const names = Object.keys(changes);
    // Gossip may be ahead of this node's log, and a write would replace the value of the new registration.
    if (names.some((name) => this.#siblingsOf(agent.id, name).some(({ generation }) => generation > agent.generation)))
      return failure('stale_generation', `agent ${agent.id} has registered again since; use the new generation`);
    const before = this.of(agent) ?? {};
    const count = Object.values({ ...before, ...changes }).filter(Boolean).length;
    // After a heal an agent may have more, and must still be able to change them.
    if (count > Math.max(valueLimits.perAgent, Object.keys(before).length))
      return failure('too_large', `agent ${agent.id} would have ${count} values; the limit is ${valueLimits.perAgent}; remove some`);
    const added = names.filter((name) => changes[name] && this.#names.get(agent.id)?.has(name) !== true).length;
    if (added > 0 && this.#keys + added > valueLimits.total)
      return failure('overloaded', `the agents have ${this.#keys} values; the limit is ${valueLimits.total}; remove some`);
    if (this.#writes.serve(self, names.length, () => {})) return undefined;
    return failure('overloaded', `this node publishes ${writesPerSecond} values a second, which is the limit; retry in a moment`);
  }

  onChanged(key: string): void {
    const place = placeOf(key);
    if (place === undefined) return;
    this.#concurrent.note(this.#siblingsOf(place.agent, place.name));
    const names = this.#names.get(place.agent) ?? new Set();
    this.#keys -= names.size;
    if (this.#parts.gossip().get(key) === undefined) names.delete(place.name);
    else names.add(place.name);
    this.#keys += names.size;
    if (names.size === 0) this.#names.delete(place.agent);
    else this.#names.set(place.agent, names);
  }

  /** Removes the values of registrations that have ended. Their writer does that, or every node if it has left. */
  sweep(): void {
    const { self, gossip, state, isMember } = this.#parts;
    const { registry, index } = state();
    let left = maxSwept;
    for (const [agent, names] of this.#names)
      for (const name of names) {
        const key = keyOf(agent, name);
        const siblings = this.#siblingsOf(agent, name);
        // A generation is a log index, so this node has yet to apply a higher one.
        if (siblings.some(({ generation }) => generation > index || generation === registry.get(agent)?.generation)) continue;
        const remover = removerOf(siblings, isMember);
        if (siblings.every(({ dot }) => !isMember(dot.node))) gossip().drop(key);
        else if (remover?.dot.node === self && left-- > 0) gossip().write(key, undefined, remover);
        // The gossip drops tombstones without a word.
        this.onChanged(key);
      }
  }

  #siblingsOf(agent: AgentId, name: string): readonly Sibling[] {
    return this.#parts.gossip().get(keyOf(agent, name))?.siblings ?? [];
  }
}
