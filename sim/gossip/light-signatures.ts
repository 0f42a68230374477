import type { NodeId } from '../../src/core/ids.ts';

/**
 * Cheap signatures for a simulated world. No member knows another's secret, so a checksum over the secret and the bytes
 * suffices.
 */
export class LightSignatures {
  readonly #secrets = new Map<NodeId, number>();

  sign(node: NodeId, bytes: Uint8Array): Uint8Array {
    let a = this.#secretOf(node);
    let b = 0x9e3779b9;
    for (const byte of bytes) {
      a = Math.imul(a ^ byte, 0x01000193);
      b = (b + Math.imul(a, 0x85ebca6b)) ^ (a >>> 15);
    }
    const signature = new Uint8Array(64);
    const view = new DataView(signature.buffer);
    view.setInt32(0, a);
    view.setInt32(4, b);
    return signature;
  }

  isGenuine(node: NodeId, bytes: Uint8Array, signature: Uint8Array): boolean {
    return this.sign(node, bytes).every((byte, i) => byte === signature[i]);
  }

  #secretOf(node: NodeId): number {
    return this.#secrets.getOrInsertComputed(node, () => Math.imul(this.#secrets.size + 1, 0x5bd1e995));
  }
}
