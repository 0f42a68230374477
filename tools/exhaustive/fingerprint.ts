import { assert } from '../../src/core/assert.ts';

/** A class, or plain objects, with these properties in this order. */
interface Shape {
  readonly kind: 'object';
  readonly prototype: object;
  readonly keys: readonly string[];
}

/** The meaning of one character of a fingerprint. */
type Token =
  | Shape
  | { readonly kind: 'atom'; readonly value: unknown }
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'array' | 'map' | 'set' | 'again' };

const containers = { array: 0, map: 1, set: 2, again: 3 };

/**
 * Writes a graph of objects as a string, and builds the graph again from that string alone. The search keeps only the
 * strings, so it can't merge two nodes that would behave differently: it has nothing left by which they could differ.
 *
 * It walks every property, and knows no class by name. It refuses what could hide state, such as a closure or a
 * WeakMap. Instances, maps and sets keep their identity; arrays, bytes and plain objects are values.
 */
export class Fingerprints<Root extends object> {
  readonly #tokens: Token[] = [{ kind: 'array' }, { kind: 'map' }, { kind: 'set' }, { kind: 'again' }];
  readonly #atoms = new Map<unknown, number>();
  readonly #bytes = new Map<string, number>();
  readonly #shapes = new Map<object, { readonly keys: readonly string[]; readonly code: number }[]>();
  readonly #constants: readonly object[];
  #written: number[] = [];
  #seen: object[] = [];
  #text = '';
  #at = 0;

  /** @param constants Objects without state, which all graphs share. They are frozen. */
  constructor(constants: readonly object[]) {
    this.#constants = constants.map((constant) => Object.freeze(constant));
  }

  /** @throws TypeError if the graph has a part whose state can't be read. */
  of(root: Root): string {
    this.#written = [];
    this.#seen = [];
    this.#write(root);
    return String.fromCharCode(...this.#written);
  }

  revive(fingerprint: string): Root {
    this.#text = fingerprint;
    this.#at = 0;
    this.#seen = [];
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `of` takes only a `Root`.
    return this.#read() as Root;
  }

  #write(value: unknown): void {
    if (typeof value === 'function') throw new TypeError(`the function "${value.name}" could hide state`);
    if (typeof value !== 'object' || value === null || this.#constants.includes(value)) {
      this.#written.push(this.#atoms.get(value) ?? this.#newAtom(value));
    } else if (Array.isArray(value)) {
      this.#writeAll(containers.array, value);
    } else if (value instanceof Uint8Array) {
      this.#written.push(this.#codeOfBytes(value));
    } else {
      this.#writeObject(value);
    }
  }

  #writeAll(code: number, values: readonly unknown[]): void {
    this.#written.push(code, values.length);
    for (const value of values) this.#write(value);
  }

  #writeObject(value: object): void {
    const prototype = Reflect.getPrototypeOf(value) ?? Object.prototype;
    if (prototype !== Object.prototype) {
      const place = this.#seen.indexOf(value);
      if (place >= 0) return void this.#written.push(containers.again, place);
      this.#seen.push(value);
    }
    if (value instanceof Map) return this.#writeAll(containers.map, [...value.keys(), ...value.values()]);
    if (value instanceof Set) return this.#writeAll(containers.set, [...value]);
    this.#written.push(this.#codeOfShape(prototype, value));
    for (const field of Object.values(value)) this.#write(field);
    return undefined;
  }

  #codeOfShape(prototype: object, value: object): number {
    const keys = Object.keys(value);
    const shapes = this.#shapes.get(prototype) ?? [];
    for (const shape of shapes) if (shape.keys.length === keys.length && shape.keys.every((key, at) => key === keys[at])) return shape.code;
    const tag = Object.prototype.toString.call(value);
    const isReadable = tag === '[object Object]' && Reflect.ownKeys(value).length === keys.length;
    if (!isReadable || /#[A-Za-z_$]/.test(String(prototype.constructor))) {
      throw new TypeError(`an instance of ${prototype.constructor.name} could hide state`);
    }
    const code = this.#add({ kind: 'object', prototype, keys });
    this.#shapes.set(prototype, [...shapes, { keys, code }]);
    return code;
  }

  #codeOfBytes(bytes: Uint8Array): number {
    const text = String.fromCharCode(...bytes);
    return this.#bytes.getOrInsertComputed(text, () => this.#add({ kind: 'bytes', bytes: bytes.slice() }));
  }

  #newAtom(value: unknown): number {
    const code = this.#add({ kind: 'atom', value });
    this.#atoms.set(value, code);
    return code;
  }

  #add(token: Token): number {
    assert(this.#tokens.length < 2 ** 16, 'each token has a character of its own');
    return this.#tokens.push(token) - 1;
  }

  #next(): number {
    return this.#text.charCodeAt(this.#at++);
  }

  #read(): unknown {
    const token = this.#tokens[this.#next()];
    assert(token !== undefined, 'a fingerprint has only known tokens');
    switch (token.kind) {
      case 'atom':
        return token.value;
      case 'bytes':
        return token.bytes.slice();
      case 'array':
        return this.#readAll();
      case 'again':
        return this.#seen[this.#next()];
      case 'set':
        return this.#readSet();
      case 'map':
        return this.#readMap();
      case 'object':
        return this.#readObject(token);
    }
  }

  #readAll(): unknown[] {
    const values: unknown[] = [];
    for (let left = this.#next(); left > 0; left--) values.push(this.#read());
    return values;
  }

  #readSet(): Set<unknown> {
    const set = new Set();
    this.#seen.push(set);
    for (const value of this.#readAll()) set.add(value);
    return set;
  }

  #readMap(): Map<unknown, unknown> {
    const map = new Map<unknown, unknown>();
    this.#seen.push(map);
    const values = this.#readAll();
    const size = values.length / 2;
    for (let at = 0; at < size; at++) map.set(values[at], values[size + at]);
    return map;
  }

  #readObject({ prototype, keys }: Shape): object {
    const create: (from: object) => Record<string, unknown> = Object.create;
    const object = create(prototype);
    if (prototype !== Object.prototype) this.#seen.push(object);
    for (const key of keys) object[key] = this.#read();
    return object;
  }
}
