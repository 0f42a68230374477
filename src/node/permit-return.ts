import { permitKey, permitOf } from '../core/permit.ts';
import type { NodeService } from './service.ts';

type Service = Pick<NodeService, 'state' | 'status' | 'readiness' | 'logTs' | 'submit' | 'now'>;

/** Pause between two looks at the readiness, and between two tries. */
const pauseMs = 50;

/**
 * Ends the permit under which this node was restarted, once it is ready again. Only a permit that is out when the node
 * has first caught up is ended. A later one is for the next restart.
 */
export class PermitReturn {
  readonly #node: Service;
  readonly #hasCaughtUp: () => boolean;
  /** The version of the key that is to be deleted; 0 if there is none, undefined until the node has caught up. */
  #version: number | undefined;
  #nextMs = 0;

  constructor(node: Service, hasCaughtUp: () => boolean) {
    this.#node = node;
    this.#hasCaughtUp = hasCaughtUp;
  }

  tick(): void {
    const node = this.#node;
    if (this.#version === 0 || !this.#hasCaughtUp() || node.now() < this.#nextMs) return;
    const { keys } = node.state();
    const version = keys.get(permitKey)?.version ?? 0;
    this.#version ??= version > 0 && permitOf(keys, node.logTs())?.node === node.status().name ? version : 0;
    if (this.#version !== version) this.#version = 0;
    this.#nextMs = node.now() + pauseMs;
    if (this.#version === 0 || !node.readiness().ok) return;
    this.#nextMs = Infinity;
    const again = (): void => void (this.#nextMs = node.now() + pauseMs);
    node.submit({ op: 'DeleteKey', key: permitKey, ifVersion: version }).then(again, again);
  }
}
