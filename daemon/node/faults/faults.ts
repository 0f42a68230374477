import { once } from 'node:events';
import type { Chaos, Fault, FaultRequest } from '../../../src/api/faults.ts';
import { failure, QuorateError } from '../../../src/core/errors.ts';
import type { Logger, Node, NodeId } from '../../../src/index.ts';
import { type NamedFaults, noFaults } from './link-faults.ts';
import { burn, checkMemory, descriptorOf, die, freeze, holdMemory, type Revival, startReviver } from './process-faults.ts';

interface FaultParts {
  readonly node: Pick<Node, 'impairLinks' | 'pretendFullDisk'> & {
    readonly peers: { members(): readonly { readonly nodeId: NodeId; readonly name: string }[] };
  };
  readonly self: NodeId;
  readonly isAllowed: boolean;
  readonly revival: Revival;
  readonly logger: Logger;
}

interface Running {
  readonly fault: Fault;
  readonly endMs: number;
  readonly ending: AbortController;
}

/**
 * All faults that were put on this node on purpose: those of requests, at most one of each kind, and the links that
 * `dev partition` has cut. A fault of a request ends with its time, with the request, or with the node. None is stored.
 */
export class Faults implements Chaos {
  readonly #parts: FaultParts;
  readonly #running = new Map<Fault['kind'], Running>();
  #partition = noFaults;

  constructor(parts: FaultParts) {
    this.#parts = parts;
  }

  get status(): Chaos['status'] {
    const faults = [...this.#running.values()].map(({ fault, endMs }) => ({
      kind: fault.kind,
      detail: detailOf(fault),
      leftMs: Math.max(0, Math.round(endMs - performance.now())),
    }));
    const cutOff = [...new Set([...this.#partition.deafTo, ...this.#partition.muteTo])];
    const standing = { kind: 'cut', detail: `cut from ${cutOff.join(', ')} until \`quorate dev heal\``, leftMs: null };
    return { allowed: this.#parts.isAllowed, faults: cutOff.length === 0 ? faults : [...faults, standing] };
  }

  /** Sets the links that `dev partition` cuts. */
  partition(links: NamedFaults): void {
    this.#partition = links;
    this.#apply();
  }

  async run(fault: Fault, { by, socket, signal, announce }: FaultRequest): Promise<void> {
    const { kind, forMs } = fault;
    const { logger, revival } = this.#parts;
    this.#check(fault);
    if (signal.aborted) throw new QuorateError(failure('unavailable', 'the node is stopping, or the client has left'));
    const descriptor = kind === 'kill' || kind === 'pause' ? descriptorOf(socket) : -1;
    const ending = new AbortController();
    const ended = once(ending.signal, 'abort');
    let timer: NodeJS.Timeout | undefined;
    signal.addEventListener('abort', () => ending.abort(requestEnded));
    this.#running.set(kind, { fault, endMs: performance.now() + forMs, ending });
    try {
      if (kind === 'kill') await startReviver({ ...revival, forMs }, descriptor, ending.signal);
      timer = setTimeout(() => ending.abort('its time is over'), forMs);
      logger.warn({ ...fault, by }, `chaos: ${detailOf(fault)}`);
      this.#apply();
      await Promise.race([announce(detailOf(fault)), ended]);
      if (kind === 'kill') die();
      if (kind === 'pause' && !ending.signal.aborted) ending.abort(freeze(descriptor, forMs) ? 'its time is over' : requestEnded);
      if (fault.kind === 'memory') await holdMemory(fault.megabytes, ending.signal);
      if (fault.kind === 'processor') await burn(fault.percent, ending.signal);
      await ended;
      logger.warn({ kind, reason: String(ending.signal.reason) }, 'chaos: the fault has ended');
    } finally {
      clearTimeout(timer);
      this.#running.delete(kind);
      this.#apply();
    }
  }

  endAll(): number {
    for (const { ending } of this.#running.values()) ending.abort('it was taken back');
    return this.#running.size;
  }

  #check(fault: Fault): void {
    if (this.#running.has(fault.kind))
      throw new QuorateError(failure('wrong_state', `this node has a fault of the kind ${fault.kind} already; wait for its end`));
    const names = this.#others().map(({ name }) => name);
    const unknown = 'peers' in fault ? fault.peers?.find((name) => !names.includes(name)) : undefined;
    if (unknown !== undefined) throw new QuorateError(failure('not_found', `${unknown} is not another member of the cluster`));
    if (fault.kind === 'memory') checkMemory(fault.megabytes);
  }

  /** Gives the node the sum of all faults of links and disk. */
  #apply(): void {
    const idsOf = (names: readonly string[] | undefined): NodeId[] =>
      this.#others().flatMap(({ name, nodeId }) => (names?.includes(name) === false ? [] : nodeId));
    const deafTo = idsOf(this.#partition.deafTo);
    const muteTo = idsOf(this.#partition.muteTo);
    const delayMs = new Map<NodeId, number>();
    for (const { fault } of this.#running.values()) {
      if (fault.kind === 'cut' && fault.direction !== 'out') deafTo.push(...idsOf(fault.peers));
      if (fault.kind === 'cut' && fault.direction !== 'in') muteTo.push(...idsOf(fault.peers));
      if (fault.kind === 'delay') for (const peer of idsOf(fault.peers)) delayMs.set(peer, fault.delayMs);
    }
    this.#parts.node.impairLinks({ deafTo, muteTo, delayMs });
    this.#parts.node.pretendFullDisk(this.#running.has('disk'));
  }

  #others(): ReturnType<FaultParts['node']['peers']['members']> {
    return this.#parts.node.peers.members().filter(({ nodeId }) => nodeId !== this.#parts.self);
  }
}

const requestEnded = 'its request has ended';
const namesOf = (peers: readonly string[] | undefined): string => peers?.join(', ') ?? 'all other members';

function detailOf(fault: Fault): string {
  switch (fault.kind) {
    case 'kill':
      return 'killed';
    case 'pause':
      return 'paused';
    case 'cut':
      return `${{ both: 'cut from', in: 'hears nothing from', out: 'sends nothing to' }[fault.direction]} ${namesOf(fault.peers)}`;
    case 'delay':
      return `frames from ${namesOf(fault.peers)} arrive ${fault.delayMs} ms late`;
    case 'memory':
      return `${fault.megabytes} MB of its heap are taken`;
    case 'processor':
      return `${fault.percent} % of its processor time is taken`;
    case 'disk':
      return 'its disk counts as full';
  }
}
