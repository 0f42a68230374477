import { BoundedMap } from '../../core/bounded-map.ts';
import { type Answer, failure } from '../../core/errors.ts';
import type { AgentId, NodeId } from '../../core/ids.ts';
import { checkJsonDepth } from '../../core/json-text.ts';
import { noBroadcastsCapability } from '../../core/reserved-names.ts';
import type { Clock } from '../../core/time.ts';
import { Budgets, prices } from '../../intake/budgets.ts';
import { SharedCapacity } from '../../intake/shared-capacity.ts';
import type { ClusterState } from '../../state/state.ts';
import { type Broadcast, decodeBroadcast, type Delivery, encodeBroadcast, groupAt } from '../../wire/broadcast.ts';
import { priceOfUrgent } from '../../wire/frame-price.ts';
import type { CallListener, InheritedSeat } from '../service.ts';

interface BroadcastPorts {
  readonly clusterTag: number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** The other members that this node hears. */
  readonly heard: () => readonly NodeId[];
  /** The members of a swarm that listen to broadcasts. */
  readonly agentsOf: (swarm: string) => Iterable<AgentId>;
  /** True if the agent isn't down and sends its heartbeats to this node. */
  readonly isHere: (agent: AgentId) => boolean;
  /** Id of the token that has registered the agent, if any. */
  readonly tokenOf: (agent: AgentId) => string | undefined;
  readonly send: (to: NodeId, frame: Uint8Array) => void;
  /** Called for each broadcast of a node that has spent its budget. */
  readonly onDropped?: () => void;
  readonly defer: (job: () => void, ms: number) => void;
}

/** A message among the `commands` of an agent's next heartbeat answer. */
interface SwarmMessage {
  readonly type: 'message';
  readonly swarm: string;
  readonly message: unknown;
}

interface Mailbox {
  /** Whose share its messages take. */
  readonly token: string | undefined;
  /** As JSON, because its values may take 20 times as much memory. */
  readonly messages: { readonly swarm: string; readonly text: string; readonly cost: number }[];
  length: number;
}

interface Open {
  readonly by: string | undefined;
  readonly unanswered: Set<NodeId>;
  delivery: Delivery;
  readonly done: (answer: Answer<Delivery>) => void;
}

/** Limits of messages, and of their characters, that wait for an agent's heartbeats. */
const maxWaiting = 100;
const maxWaitingLength = 1024 * 1024;
/**
 * Characters after which an answer to an agent on a stream ends. One reply may hold the answers for 64 agents, and the
 * stream calls each agent for the rest.
 */
const maxAnswerLength = 64 * 1024;
/** Limit of characters that wait for all agents of this node. The agents of one token may use half. */
const maxTotalLength = 128 * 1024 * 1024;
/**
 * Limit of the memory that messages take once they are parsed, for all streams in one round: some 20 ms of work. Each
 * agent gets a copy, so a megabyte of broadcasts may become gigabytes.
 */
const maxRoundCost = 4 * 1024 * 1024;
const roundMs = 10;
/** Approximate memory of a parsed value. */
const valueBytes = 32;
/** Limit of broadcasts that wait for the answers of nodes. One token may have half. */
const maxOpen = 2048;
/** Time for nodes to answer. The agents of a later one are not counted. */
const patienceMs = 1000;
/** Limit of broadcasts whose keys are remembered. */
const maxKeys = 10_000;
/** Price of the broadcasts that a node sends in a second. It is below the budget that it has for them at the others. */
const sentPerSecond = 100_000;
/** Keeps long texts to half of this node's budget for frames at the others, which votes and gossip need too. */
const linkFactor = 1.6;
/** Pause between two searches for mailboxes that no agent will empty. */
const sweepMs = 100;

/**
 * Messages to all agents of a swarm. They go in one hop from the receiving node to every other, and from there to the
 * agents attached to it. They are kept in memory only, so agents that are down and nodes that are cut off miss them.
 */
export class Broadcasts {
  readonly #ports: BroadcastPorts;
  readonly #mailboxes = new Map<AgentId, Mailbox>();
  /** Called at once when a message is waiting for an agent. */
  readonly #listeners = new Map<AgentId, Set<CallListener>>();
  readonly #room = new SharedCapacity<string | undefined>(Infinity, maxTotalLength);
  /** The last message that was taken. All agents of a swarm take it, mostly one after the other. */
  #parsed: { readonly text: string; readonly value: unknown } = { text: 'null', value: null };
  /** Cost of the messages that streams took in this round; undefined between rounds. */
  #spent: number | undefined;
  /** Agents whose messages were kept back, in the order in which they are called again. */
  readonly #keptBack = new Set<AgentId>();
  readonly #open = new Map<number, Open>();
  readonly #openRoom = new SharedCapacity<string | undefined>(maxOpen, Infinity);
  /** The results of broadcasts at this node, by their keys. */
  readonly #first = new BoundedMap<string, Delivery>(maxKeys);
  /** Apart from the budgets for frames: the clients of an honest node must not cost it its link. */
  readonly #taken: Budgets<NodeId>;
  readonly #sent: Budgets<'all'>;
  readonly #sentByToken: Budgets<string | undefined>;
  #sweptMs = -Infinity;
  #last = 0;

  constructor(ports: BroadcastPorts) {
    this.#ports = ports;
    this.#taken = new Budgets(ports.clock, undefined, ports.onDropped);
    this.#sent = new Budgets(ports.clock, sentPerSecond);
    this.#sentByToken = new Budgets(ports.clock, sentPerSecond / 2);
  }

  /** `message` is JSON, and `by` the token that sends it. Calls back when all nodes have answered or the time is up. */
  broadcast(swarm: string, message: string, done: (answer: Answer<Delivery>) => void, by?: string, key?: string): void {
    const { clusterTag, heard, send, defer } = this.#ports;
    if (!this.#sentByToken.admits(by) || !this.#sent.admits('all') || !this.#openRoom.take(by, 0)) {
      done({ ok: false, failure: failure('overloaded', 'too many broadcasts are in progress at this node; try again later') });
      return;
    }
    const id = ++this.#last;
    const nodes = heard();
    const { delivery, price } = this.#deliverOnce({ swarm, message, key });
    this.#open.set(id, { by, unanswered: new Set(nodes), delivery, done });
    if (nodes.length === 0) return this.#end(id);
    const frame = encodeBroadcast(clusterTag, { kind: 'broadcast', id, swarm, message, key });
    const paced = Math.max(price, linkFactor * (priceOfUrgent(frame) - prices.frame));
    this.#sentByToken.serve(by, paced, () => this.#sent.serve('all', paced, () => {}));
    for (const node of nodes) send(node, frame);
    defer(() => this.#end(id), patienceMs);
  }

  onFrame(from: NodeId, bytes: Uint8Array): void {
    const { clusterTag, send } = this.#ports;
    const frame = decodeBroadcast(clusterTag, bytes);
    if (frame === undefined) return;
    if (frame.kind === 'broadcast') {
      this.#taken.serve(from, 0, () => {
        const { delivery, price } = this.#deliverOnce(frame);
        this.#taken.charge(price);
        send(from, encodeBroadcast(clusterTag, { kind: 'delivery', id: frame.id, ...delivery }));
      });
      return;
    }
    const open = this.#open.get(frame.id);
    if (open?.unanswered.delete(from) !== true) return;
    const { delivered, reachable } = open.delivery;
    open.delivery = { delivered: delivered + frame.delivered, reachable: reachable + frame.reachable };
    if (open.unanswered.size === 0) this.#end(frame.id);
  }

  /**
   * Removes and returns the messages that wait for the agent, oldest first. A stream says whether it has room for them.
   * It may get only some or none, and the agent's listeners are called for the rest.
   */
  take(agent: AgentId, hasRoom?: () => boolean): readonly SwarmMessage[] {
    const mailbox = this.#mailboxes.get(agent);
    if (mailbox === undefined) return [];
    if (hasRoom !== undefined && ((this.#spent ?? 0) >= maxRoundCost || !hasRoom())) {
      this.#keptBack.add(agent);
      this.#spend(0);
      return [];
    }
    const { messages } = mailbox;
    const maxLength = hasRoom !== undefined || this.#listeners.has(agent) ? maxAnswerLength : Infinity;
    let count = 0;
    let length = 0;
    for (; count < messages.length && length < maxLength; count++) length += messages[count]?.text.length ?? 0;
    const taken = messages.splice(0, count);
    if (hasRoom !== undefined) for (const { cost } of taken) this.#spend(cost);
    mailbox.length -= length;
    this.#room.free(mailbox.token, length, count);
    if (messages.length === 0) this.#mailboxes.delete(agent);
    else this.call(agent);
    return taken.map(({ swarm, text }) => ({ type: 'message', swarm, message: this.#valueOf(text) }));
  }

  #spend(cost: number): void {
    if (this.#spent === undefined) this.#ports.defer(() => this.#endRound(), roundMs);
    this.#spent = (this.#spent ?? 0) + cost;
  }

  /** Calls as many agents as the next round has room for. */
  #endRound(): void {
    this.#spent = undefined;
    const called: AgentId[] = [];
    let cost = 0;
    for (const agent of this.#keptBack) {
      if (cost >= maxRoundCost) break;
      this.#keptBack.delete(agent);
      const next = this.#mailboxes.get(agent)?.messages[0];
      if (next !== undefined) called.push(agent);
      cost += next?.cost ?? 0;
    }
    if (this.#keptBack.size > 0) this.#spend(0);
    for (const agent of called) this.call(agent);
  }

  #valueOf(text: string): unknown {
    if (this.#parsed.text !== text) this.#parsed = { text, value: JSON.parse(text) };
    return this.#parsed.value;
  }

  /** Calls `listener` when messages wait for the agent, until the returned function is called. */
  listen(agent: AgentId, listener: CallListener): () => void {
    const listeners = this.#listeners.get(agent) ?? new Set();
    this.#listeners.set(agent, listeners.add(listener));
    // An agent that comes from another node may only claim for a while. Its messages follow its heartbeat.
    if (!this.#ports.isHere(agent)) listener();
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0) this.#listeners.delete(agent);
    };
  }

  #end(id: number): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    this.#open.delete(id);
    this.#openRoom.free(open.by, 0);
    open.done({ ok: true, value: open.delivery });
  }

  /** A client may repeat its request at another node. The price is the same at all nodes. */
  #deliverOnce({ swarm, message: text, key }: Broadcast): { readonly delivery: Delivery; readonly price: number } {
    const agents = [...this.#ports.agentsOf(swarm)];
    const cost = costOf(text);
    const delivery = (key === undefined ? undefined : this.#first.get(key)) ?? this.#deliver(agents, { swarm, text, cost });
    if (key !== undefined) this.#first.set(key, delivery);
    return { delivery, price: prices.item + prices.recipient * agents.length + (prices.parsedKibibyte * cost) / 1024 };
  }

  /** Delivers a message to those of the agents that are attached to this node. */
  #deliver(agents: readonly AgentId[], message: Mailbox['messages'][number]): Delivery {
    const { clock, isHere } = this.#ports;
    if (clock.monotonicMs() >= this.#sweptMs + sweepMs) {
      this.#sweptMs = clock.monotonicMs();
      // Agents that are down or attached to another node no longer fetch their messages here.
      for (const agent of this.#mailboxes.keys()) if (!isHere(agent)) this.#drop(agent);
    }
    const here = agents.filter(isHere);
    const delivered = isJson(message.text) ? here.filter((agent) => this.#put(agent, message)) : [];
    return { delivered: delivered.length, reachable: here.length };
  }

  /** False if too much is waiting already. */
  #put(agent: AgentId, message: Mailbox['messages'][number]): boolean {
    const { length } = message.text;
    const mailbox = this.#mailboxes.get(agent) ?? { token: this.#ports.tokenOf(agent), messages: [], length: 0 };
    const isFull = mailbox.messages.length >= maxWaiting || mailbox.length + length > maxWaitingLength;
    if (isFull || !this.#room.take(mailbox.token, length)) return false;
    mailbox.messages.push(message);
    mailbox.length += length;
    this.#mailboxes.set(agent, mailbox);
    // One heartbeat fetches all that waits by then. A call for each message would cost a heartbeat each.
    if (mailbox.messages.length === 1) this.call(agent);
    return true;
  }

  /** Tells the agent's listeners that its next heartbeat has news. */
  call(agent: AgentId, inherited?: InheritedSeat): void {
    for (const listener of this.#listeners.get(agent) ?? []) listener(inherited);
  }

  #drop(agent: AgentId): void {
    const mailbox = this.#mailboxes.get(agent);
    if (mailbox !== undefined) this.#room.free(mailbox.token, mailbox.length, mailbox.messages.length);
    this.#mailboxes.delete(agent);
  }
}

/** The members of a swarm that listen, or those of a group that don't hold its seat. */
export function recipientsAt({ registry, seats }: ClusterState, address: string): Iterable<AgentId> {
  const group = groupAt(address);
  const listens = (id: AgentId): boolean => registry.get(id)?.capabilities.includes(noBroadcastsCapability) === false;
  if (group === undefined) return [...registry.inSwarm(address)].filter(listens);
  return [...registry.upIn(group)].map(({ id }) => id).filter((id) => id !== seats.get(group)?.holder);
}

/** Approximate memory of JSON once it is parsed. */
const costOf = (text: string): number => text.length + valueBytes * (text.match(/[[{,:]/g)?.length ?? 0);

/** False if another node's message isn't JSON, or is nested too deeply to be passed on. */
function isJson(text: string): boolean {
  try {
    checkJsonDepth(text);
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
