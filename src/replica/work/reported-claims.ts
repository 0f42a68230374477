import { AgingMap } from '../../core/aging-map.ts';
import { type Sizes, streaksOf } from '../../core/collections.ts';
import type { AgentId, LogIndex, NodeId, TaskId } from '../../core/ids.ts';
import { SharedCapacity } from '../../intake/shared-capacity.ts';
import type { Assignment } from '../../tasks/choices.ts';
import { hasSlot, slotsAlike, takeSlot, type TypedSlots } from '../../tasks/typed-slots.ts';
import type { Demand, DemandEntry } from '../../tasks/workers.ts';
import type { QuestionOf } from '../../wire/questions.ts';
import type { HeardPeers } from '../heard-peers.ts';
import { isAskedBefore } from '../question-ids.ts';

/** Open claims of one agent at one node, as the node last reported them. */
export interface OpenSlots extends DemandEntry {
  /** Index up to which the node had applied the log when it reported. */
  readonly applied: LogIndex;
  readonly expiresMs: number;
  /** The token that has registered the agent, or empty. */
  readonly token: string;
}

/** How long an expired claim still counts. The node withdraws a claim itself, unless it is lost. */
const claimGraceMs = 1000;
/** Limit of the types that are remembered beyond their claims. Those of 100,000 agents could fill the heap. */
const maxTypesText = 2 ** 24;
/** The same for the open claims of one node. A token may use half, and its further ones get no tasks. */
const maxOpenText = 2 ** 26;

function textOf(types: Iterable<string | undefined> = []): number {
  let text = 0;
  for (const type of types) text += 32 + (type?.length ?? 0);
  return text;
}

const textOfOpen = ({ types, byType }: DemandEntry): number => textOf(types) + textOf(byType?.keys());

/** The open claims of all agents, as their nodes report them to the leader. */
export class ReportedClaims {
  readonly #links: Pick<HeardPeers, 'isReachable'>;
  readonly #open = new Map<AgentId, Map<NodeId, OpenSlots>>();
  /** Types that each agent last asked for; undefined means all. A busy agent has no open claim. */
  readonly #types = new AgingMap<AgentId, ReadonlySet<string> | undefined>();
  #typesText = 0;
  readonly #openText = new Map<NodeId, SharedCapacity<string>>();
  /**
   * Id of the question with which each node last reported the agent's claims. Frames may be repeated or overtaken, and
   * an older report must not replace a newer one: the agent would wait for nothing until its claim ends.
   */
  readonly #reports = new Map<AgentId, Map<NodeId, number>>();
  /**
   * Log index of the newest assignment to each agent. An assignment uses up claims, and the leader can't know how many.
   * So reported slots count only if their node had applied that assignment before it reported them.
   */
  readonly #assignedAt = new Map<AgentId, LogIndex>();
  /** Claims that have ended without a task since the last maintenance run, which never meets one that does not wait. */
  #unserved = new Map<AgentId, DemandEntry>();

  constructor(links: Pick<HeardPeers, 'isReachable'>) {
    this.#links = links;
  }

  get sizes(): Sizes {
    return {
      demands: this.#open.size,
      demandedTypes: this.#types.size,
      typesText: this.#typesText,
      reports: this.#reports.size,
      assignedAt: this.#assignedAt.size,
      unserved: this.#unserved.size,
    };
  }

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  /** The agent has a new registration, or none. Nodes report its claims again. */
  forget(agent: AgentId): void {
    for (const node of this.#open.get(agent)?.keys() ?? []) this.#forgetOpen(agent, node);
    for (const map of [this.#reports, this.#assignedAt, this.#unserved]) map.delete(agent);
    this.#forgetTypes(agent);
  }

  #forgetTypes(agent: AgentId): void {
    this.#typesText -= textOf(this.#types.get(agent));
    this.#types.delete(agent);
  }

  /** An agent that is forgotten for lack of room counts as one that has not asked, until it asks again. */
  #rememberTypes(agent: AgentId, types: ReadonlySet<string> | undefined): void {
    this.#typesText += textOf(types) - textOf(this.#types.get(agent));
    this.#types.set(agent, types);
    while (this.#typesText > maxTypesText) this.#forgetTypes(this.#types.oldest ?? agent);
  }

  assignedAt(agent: AgentId): LogIndex | undefined {
    return this.#assignedAt.get(agent);
  }

  onProposed(agent: AgentId, index: LogIndex): void {
    this.#assignedAt.set(agent, index);
    this.#unserved.delete(agent);
  }

  /** An assignment was applied. The nodes report the claims that are left; an agent that got no task still has all. */
  onApplied(agent: AgentId, isServed: boolean): void {
    if (!isServed) this.#assignedAt.delete(agent);
    for (const [node, { applied }] of this.#open.get(agent) ?? [])
      if (applied < (this.#assignedAt.get(agent) ?? 0)) this.#forgetOpen(agent, node);
  }

  /** Ends these slots, unless the node has reported a new claim since. */
  end(agent: AgentId, node: NodeId, slots: OpenSlots): void {
    if (this.#open.get(agent)?.get(node) !== slots) return;
    this.#forgetOpen(agent, node);
    if (slots.applied >= (this.#assignedAt.get(agent) ?? 0)) this.#unserved.set(agent, slots);
  }

  /** The open claims, and those that have ended without a task since the last call. */
  takeAsked(nowMs: number, isSilent?: (agent: AgentId) => boolean): Demand {
    const open = this.at(nowMs, isSilent);
    const unserved = this.#unserved;
    if (unserved.size === 0) return open;
    this.#unserved = new Map();
    const others = [...unserved.keys()].filter((agent) => !open.has(agent));
    return {
      size: open.size + others.length,
      has: (agent) => open.has(agent) || unserved.has(agent),
      keys: () => new Set([...others, ...open.keys()]).keys(),
      get: (agent) => (open.has(agent) ? open.get(agent) : unserved.get(agent)),
    };
  }

  /** False for a report that a newer one has overtaken. */
  isNews(from: NodeId, id: number, agent: AgentId): boolean {
    const byNode = this.#reports.get(agent) ?? new Map<NodeId, number>();
    if (isAskedBefore(id, byNode.get(from) ?? id)) return false;
    this.#reports.set(agent, byNode.set(from, id));
    return true;
  }

  setOpen(
    from: NodeId,
    { agent, slots, types, byType, maxText, waitMs, applied }: QuestionOf<'claim'>,
    nowMs: number,
    token = '',
  ): OpenSlots | undefined {
    if (slots === 0) {
      this.#forgetOpen(agent, from);
      return undefined;
    }
    const open = {
      slots,
      types: types === undefined ? undefined : new Set(types),
      byType,
      maxText,
      applied,
      expiresMs: nowMs + waitMs + claimGraceMs,
      token,
    };
    const before = this.#open.get(agent)?.get(from);
    const room = this.#openText.get(from) ?? new SharedCapacity<string>(Infinity, maxOpenText);
    const growth = textOfOpen(open) - (before === undefined ? 0 : textOfOpen(before));
    if (growth > 0 && !room.fits(token, growth)) return undefined;
    if (before !== undefined) room.free(before.token, textOfOpen(before));
    room.add(token, textOfOpen(open));
    this.#openText.set(from, room);
    const others = [...(this.#open.get(agent) ?? [])].filter(([node]) => node !== from);
    // The newest claims first, because the connection of earlier ones may be broken without a sign.
    this.#open.set(agent, new Map([...others, [from, open] as const].toSorted(([, a], [, b]) => b.expiresMs - a.expiresMs)));
    this.#rememberTypes(agent, open.types);
    return open;
  }

  #forgetOpen(agent: AgentId, node: NodeId): void {
    const byNode = this.#open.get(agent);
    const open = byNode?.get(node);
    if (open !== undefined) this.#openText.get(node)?.free(open.token, textOfOpen(open));
    if (byNode?.delete(node) === true && byNode.size === 0) this.#open.delete(agent);
  }

  /** Chooses the node that delivers each task. Other nodes, also those that were paused meanwhile, leave it alone. */
  nodesFor(assignments: readonly Assignment[], typeOf: (task: TaskId) => string | undefined, nowMs: number): readonly string[] {
    const left = new Map<OpenSlots, { slots: number; readonly byType: Map<string | undefined, number> }>();
    const nodeOf = ({ agent, task }: Assignment): string => {
      const type = typeOf(task) ?? '';
      let chosen = '';
      for (const [node, open] of this.#open.get(agent) ?? []) {
        if (!this.#isCounted(node, open, agent, nowMs)) continue;
        chosen = node;
        const free = left.getOrInsertComputed(open, () => ({ slots: open.slots, byType: new Map(typedSlotsOf(open)) }));
        if (free.slots === 0 || !hasSlot(free.byType, type)) continue;
        free.slots--;
        takeSlot(free.byType, type);
        break;
      }
      // If no claim has room for this type, this node requeues the task and reports which claims are left.
      return chosen;
    };
    const nodes: string[] = [];
    // An agent that claims at one node gets all its tasks there.
    for (const run of streaksOf(assignments, (a, b) => a.agent === b.agent && this.#open.get(a.agent)?.size === 1)) {
      const node = nodeOf(run[0]);
      for (let k = 0; k < run.length; k++) nodes.push(node);
    }
    return nodes;
  }

  /** Whether the slots have neither expired nor been used by an assignment. */
  isUnused(agent: AgentId, open: OpenSlots, nowMs: number): boolean {
    return open.applied >= (this.#assignedAt.get(agent) ?? 0) && nowMs < open.expiresMs;
  }

  /** Whether the slots were reported after the node had applied the agent's newest assignment, and have not expired. */
  #isCounted(node: NodeId, open: OpenSlots, agent: AgentId, nowMs: number): boolean {
    return open.applied >= (this.#assignedAt.get(agent) ?? 0) && nowMs < open.expiresMs && this.#links.isReachable(node, nowMs);
  }

  /** `isSilent`: true for an agent whose claims are ignored, because it is probably cut off. */
  at(nowMs: number, isSilent?: (agent: AgentId) => boolean): Demand {
    const open = this.#open;
    return {
      size: open.size,
      has: (agent) => open.has(agent),
      keys: () => open.keys(),
      get: (agent) => (isSilent?.(agent) === true ? undefined : this.#demandOf(agent, nowMs)),
    };
  }

  /** The agent's demand at all nodes together; undefined if it has not asked this leader. */
  #demandOf(agent: AgentId, nowMs: number): DemandEntry | undefined {
    let all: DemandEntry | undefined;
    for (const [node, open] of this.#open.get(agent) ?? [])
      if (this.#isCounted(node, open, agent, nowMs)) all = all === undefined ? open : together(all, open);
    return all ?? (this.#types.has(agent) ? { slots: 0, types: this.#types.get(agent) } : undefined);
  }
}

const typedSlotsOf = ({ slots, types, byType }: DemandEntry): TypedSlots => byType ?? slotsAlike(slots, types);

function together(a: DemandEntry, b: DemandEntry): DemandEntry {
  const byType = new Map(typedSlotsOf(a));
  for (const [type, slots] of typedSlotsOf(b)) byType.set(type, (byType.get(type) ?? 0) + slots);
  // The first node may get all tasks, so the limits don't add up.
  const maxText = a.maxText ?? b.maxText;
  return { slots: a.slots + b.slots, types: a.types && b.types && new Set([...a.types, ...b.types]), byType, maxText };
}
