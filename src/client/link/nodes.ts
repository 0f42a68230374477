import type { Surroundings } from '../surroundings.ts';

/** How long a failure is held against a node. */
export const shunMs = 5000;

/** Why a client has no node to ask. */
export const noNodeLeft = 'the nodes at the given endpoints have left the cluster, and no other known voter answers';

/** `silent`: it gave no answer, or lost its connection. `shunned`: it answered that it can't serve. */
export type NodeFault = 'silent' | 'shunned';

/**
 * The nodes of one cell, as one client knows them. The stream and HTTP both report their failures here, and both ask
 * here where to begin, so neither waits for a node that the other has just left.
 *
 * One node is preferred until it fails: at first, the first of the list. A failure moves a node to the end of the
 * order for `shunMs`, but never excludes it, because the fault may lie with the request or the client's own link.
 */
export class Nodes {
  /** Called with each endpoint that is found silent. */
  readonly onSilent = new Set<(endpoint: string) => void>();
  /** Called after each failure of any kind. */
  onFault: ((endpoint: string) => void) | undefined;
  readonly #clock: Pick<Surroundings, 'now'>;
  /** Empty while all given nodes have left the cluster, and no other voter has answered. */
  #endpoints: readonly string[];
  #preferred: string;
  /** The last failure of each node, the oldest first. */
  readonly #faults = new Map<string, { readonly is: NodeFault; readonly untilMs: number }>();

  constructor(endpoints: readonly string[], clock: Pick<Surroundings, 'now'>) {
    this.#clock = clock;
    this.#endpoints = endpoints;
    this.#preferred = endpoints[0] ?? '';
  }

  get endpoints(): readonly string[] {
    return this.#endpoints;
  }

  get preferred(): string {
    return this.#preferred;
  }

  /** All endpoints in the order to try: the preferred one, those after it in the list, and last those that failed. */
  inOrder(): readonly string[] {
    const at = this.#endpoints.indexOf(this.#preferred);
    if (at < 0) return [];
    const others = [...this.#endpoints.slice(at + 1), ...this.#endpoints.slice(0, at)];
    const failed = [...this.#faults.keys()].filter((endpoint) => endpoint !== this.#preferred && this.faultOf(endpoint) !== undefined);
    return [this.#preferred, ...others.filter((endpoint) => !failed.includes(endpoint)), ...failed];
  }

  /** Undefined unless the node has failed within `shunMs`. */
  faultOf(endpoint: string): NodeFault | undefined {
    const fault = this.#faults.get(endpoint);
    return fault !== undefined && this.#clock.now() < fault.untilMs ? fault.is : undefined;
  }

  /** Many calls may report the same failure. Only the first of them changes the preferred node. */
  report(endpoint: string, fault: NodeFault): void {
    if (!this.#endpoints.includes(endpoint)) return;
    this.#faults.delete(endpoint);
    this.#faults.set(endpoint, { is: fault, untilMs: this.#clock.now() + shunMs });
    if (endpoint === this.#preferred) this.#preferred = this.inOrder().find((other) => other !== endpoint) ?? endpoint;
    if (fault === 'silent') for (const listener of this.onSilent) listener(endpoint);
    this.onFault?.(endpoint);
  }

  prefer(endpoint: string): void {
    if (this.#endpoints.includes(endpoint)) this.#preferred = endpoint;
  }

  /** Replaces the endpoints, and keeps what is known of those that stay. */
  use(endpoints: readonly string[]): void {
    this.#endpoints = endpoints;
    for (const endpoint of this.#faults.keys()) if (!endpoints.includes(endpoint)) this.#faults.delete(endpoint);
    if (!endpoints.includes(this.#preferred)) this.#preferred = endpoints[0] ?? '';
  }
}
