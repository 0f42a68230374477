// Ids of traces and spans. They are hashes, so that all nodes agree on them without a message. Every claimed task needs
// two, and SHA-256 with its strings would take five times as long. Nothing relies on them being hard to forge.

/** 128 bits that stand for one task, vote or write. */
export type IdSeed = readonly [number, number, number, number];

/** The finalizer of MurmurHash3: each bit of the input changes half of the output. */
function mixed(word: number): number {
  const first = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}

const highOf = (number: number): number => Math.floor(number / 2 ** 32);

export function idSeedOf(name: string, ts = 0): IdSeed {
  let a = mixed(ts | 0);
  let b = mixed(highOf(ts) + 1);
  let c = 0x6a09e667;
  let d = 0x3c6ef372;
  for (let i = 0; i < name.length; i++) {
    const unit = name.charCodeAt(i);
    a = Math.imul(a ^ unit, 0x9e3779b1) ^ (d >>> 15);
    b = Math.imul(b ^ unit, 0x85ebca77) ^ (a >>> 13);
    c = Math.imul(c ^ unit, 0xc2b2ae3d) ^ (b >>> 16);
    d = Math.imul(d ^ unit, 0x27d4eb2f) ^ (c >>> 14);
  }
  return [mixed(a + d), mixed(b + a), mixed(c + b), mixed(d + c + a)];
}

/** A `traceparent`, in which all ids are written. */
const text = Buffer.from(`00-${'0'.repeat(32)}-${'0'.repeat(16)}-00`);
const traceAt = 3;
const spanAt = 36;
const flagAt = 54;

function write(word: number, at: number): void {
  for (let i = 0; i < 8; i++) text[at + i] = '0123456789abcdef'.charCodeAt((word >>> (28 - 4 * i)) & 15);
}

function writeTrace(seed: IdSeed): void {
  for (let i = 0; i < seed.length; i++) write(seed[i] ?? 0, traceAt + 8 * i);
}

function writeSpan(seed: IdSeed, step: number): void {
  const low = mixed(seed[0] ^ mixed(seed[1] + (step | 0)));
  write(mixed(seed[2] ^ mixed(seed[3] + highOf(step)) ^ low), spanAt);
  write(low, spanAt + 8);
}

export function traceIdOf(seed: IdSeed): string {
  writeTrace(seed);
  return text.toString('latin1', traceAt, traceAt + 32);
}

/** Different whole numbers as `step` give different ids. */
export function spanIdOf(seed: IdSeed, step: number): string {
  writeSpan(seed, step);
  return text.toString('latin1', spanAt, spanAt + 16);
}

/** The same two ids as W3C Trace Context. `traceId` replaces the seed's own. */
export function contextOf(seed: IdSeed, step: number, isSampled: boolean, traceId: string | undefined): string {
  if (traceId === undefined) writeTrace(seed);
  else text.write(traceId, traceAt, 'latin1');
  writeSpan(seed, step);
  text[flagAt] = (isSampled ? '1' : '0').charCodeAt(0);
  return text.toString('latin1');
}
