export const emptyBytes = new Uint8Array(0);

/** Copies bytes, so that a few kept bytes don't retain the large buffer that they arrived in. */
export const copyBytes = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes);

const slabBytes = 16 * 1024;
let slab = { buffer: new ArrayBuffer(slabBytes), used: 0 };

/**
 * Zeros, for bytes that are soon garbage. Small ones share a buffer, and each keeps all of it in memory. A buffer for
 * each would take a call of `malloc`, and work in the next collection.
 */
export function transientBytes(length: number): Uint8Array {
  if (length > slabBytes / 4) return new Uint8Array(length);
  if (slab.used + length > slabBytes) slab = { buffer: new ArrayBuffer(slabBytes), used: 0 };
  slab.used += length;
  return new Uint8Array(slab.buffer, slab.used - length, length);
}

/** A view, not a copy. */
export const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  // The call costs more than a short loop.
  if (a.length > 128) return Buffer.compare(a, b) === 0;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** The media type of bytes whose format is unknown. */
export const bytesType = 'application/octet-stream';
