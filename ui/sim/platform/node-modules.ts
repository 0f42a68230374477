// All that the simulator imports from `node:` modules and from `ws`, for a browser. If it imports a name that this file
// lacks, the build fails. Then write the function here, or list it as absent if no simulated node calls it.
import { ed25519 } from '@noble/curves/ed25519.js';
import { hkdf } from '@noble/hashes/hkdf.js';
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import Emitter from 'events';
import { catalog } from '../catalog.ts';
import { absent } from './absent.ts';
import { runTicks } from './promise.ts';

// node:process
// oxlint-disable-next-line import/no-default-export
export default { _tickCallback: runTicks };

// node:events
export const EventEmitter = Emitter;
export const setMaxListeners = (): void => {};

// node:crypto
const only256 = (algorithm: string): typeof sha256 => (algorithm === 'sha256' ? sha256 : absent(algorithm)());

interface HashState {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
  clone(): HashState;
}

function hasherOf(state: HashState) {
  const hasher = {
    copy: (): unknown => hasherOf(state.clone()),
    update: (data: string | Uint8Array) => {
      state.update(typeof data === 'string' ? Buffer.from(data) : data);
      return hasher;
    },
    digest: (encoding: BufferEncoding | 'buffer' = 'buffer'): Buffer | string =>
      encoding === 'buffer' ? Buffer.from(state.digest()) : Buffer.from(state.digest()).toString(encoding),
  };
  return hasher;
}

export const createHash = (algorithm: string) => hasherOf(only256(algorithm).create());
export const createSecretKey = (key: Uint8Array): Uint8Array => key;
export const createHmac = (algorithm: string, key: Uint8Array) => hasherOf(hmac.create(only256(algorithm), key));
export const hkdfSync = (algorithm: string, secret: Uint8Array, salt: Uint8Array, info: Uint8Array, length: number): Uint8Array =>
  hkdf(only256(algorithm), secret, salt, info, length);
export const hash = (algorithm: string, data: string | Uint8Array, encoding: BufferEncoding | 'buffer' = 'hex'): Buffer | string =>
  createHash(algorithm).update(data).digest(encoding);

/** A key of Ed25519, in DER: its last 32 bytes are the key itself. */
interface Key {
  readonly key: Uint8Array;
  readonly type: 'pkcs8' | 'spki';
}

const rawOf = ({ key }: Key): Uint8Array => key.subarray(-32);

export const createPrivateKey = (key: Key): Key => key;
export function createPublicKey(of: Key): Key & { export(): Uint8Array } {
  const key = of.type === 'pkcs8' ? ed25519.getPublicKey(rawOf(of)) : rawOf(of);
  return { key, type: 'spki', export: () => key };
}
export const sign = (_: null, message: Uint8Array, key: Key): Uint8Array => ed25519.sign(message, rawOf(key));
export const verify = (_: null, message: Uint8Array, key: Key, signature: Uint8Array): boolean =>
  ed25519.verify(signature, message, rawOf(key), { zip215: false });

// node:async_hooks. It only finds nested steps and work outside steps. The simulator's handlers have neither.
export class AsyncLocalStorage {
  readonly getStore = (): undefined => undefined;
  readonly run = <Given, Value>(_store: unknown, job: (given: Given) => Value, given: Given): Value => job(given);
}

// node:v8. Only the real surroundings of a client use it.
export const promiseHooks = undefined;

// node:zlib
const crcTable = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  return crc;
});

export function crc32(bytes: Uint8Array, before = 0): number {
  let crc = ~before;
  for (const byte of bytes) crc = (crc >>> 8) ^ (crcTable[(crc ^ byte) & 0xff] ?? 0);
  return ~crc >>> 0;
}

// node:fs, which has the scenarios and no other file.
export const readdirSync = (): string[] => catalog.flatMap(({ name, text }) => (text === undefined ? [] : `${name}.txt`));
export const readFileSync = (path: URL): string =>
  catalog.find(({ name }) => String(path).endsWith(`/scenarios/${name}.txt`))?.text ?? absent(String(path))();

// node:http, node:os and node:util. No run depends on their answers.
export const STATUS_CODES = {};
export const uptime = (): number => 0;
export const hostname = (): string => 'browser';
export const inspect = String;

// Sockets, files and true randomness, and what only they lead to.
export const closeSync = absent('closeSync');
export const createCipheriv = absent('createCipheriv');
export const createDecipheriv = absent('createDecipheriv');
export const createServer = absent('createServer');
export const diffieHellman = absent('diffieHellman');
export const dirname = absent('dirname');
export const existsSync = absent('existsSync');
export const generateKeyPairSync = absent('generateKeyPairSync');
export const isUtf8 = absent('isUtf8');
export const join = absent('join');
export const mkdirSync = absent('mkdirSync');
export const openSync = absent('openSync');
export const randomBytes = absent('randomBytes');
export const randomFillSync = absent('randomFillSync');
export const randomUUID = absent('randomUUID');
export const readSync = absent('readSync');
export const renameSync = absent('renameSync');
export const rm = absent('rm');
export const text = absent('text');
export const timingSafeEqual = absent('timingSafeEqual');
export const TLSSocket = absent('TLSSocket');
export const WebSocket = absent('WebSocket');
export const writeFileSync = absent('writeFileSync');

/** Only `ws` would use it, and a browser doesn't load that. */
export const createRequire = (): undefined => undefined;
