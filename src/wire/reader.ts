import { copyBytes } from '../core/bytes.ts';
import { type AgentId, agentId, type NodeId, nodeId, type TaskId, taskId } from '../core/ids.ts';
import { isObject, objectOf } from '../core/object-of.ts';
import { maxNameLength } from '../state/bounds.ts';

/**
 * Reads an untrusted array of fields in order, and remembers whether all were valid. Callers read all fields first and
 * then check `ok`. An invalid field returns a harmless value. Lists end at the first invalid item, because each may
 * cost an exception, and a frame of those takes seconds.
 */
export class FieldReader {
  #fields: readonly unknown[];
  #next = 0;
  #ok = true;

  constructor(fields: unknown) {
    this.#ok = Array.isArray(fields);
    this.#fields = Array.isArray(fields) ? fields : [];
  }

  /** True if all fields were valid and none is left over. */
  get ok(): boolean {
    return this.#ok && this.#next === this.#fields.length;
  }

  reject(): void {
    this.#ok = false;
  }

  /** Drops the fields, which may take far more memory than what was read of them. `ok` stays as it is. */
  close(): void {
    this.#ok = this.ok;
    this.#fields = [];
    this.#next = 0;
  }

  /** Returns the next field without reading it, to choose a layout. */
  peek(): unknown {
    return this.#fields[this.#next];
  }

  /** Any value, unchanged. */
  any(): unknown {
    return this.#take();
  }

  /** A whole number in [min, max]. */
  int(min = 0, max: number = Number.MAX_SAFE_INTEGER): number {
    const value = this.#take();
    if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max) return value;
    this.#ok = false;
    return min;
  }

  /** A finite number in [min, max]. */
  number(min: number, max: number): number {
    const value = this.#take();
    if (typeof value === 'number' && value >= min && value <= max) return value;
    this.#ok = false;
    return min;
  }

  boolean(): boolean {
    const value = this.#take();
    if (typeof value === 'boolean') return value;
    this.#ok = false;
    return false;
  }

  text(maxLength: number, minLength = 0): string {
    const value = this.#take();
    if (typeof value === 'string' && value.length >= minLength && value.length <= maxLength) return value;
    this.#ok = false;
    return '';
  }

  bytes(maxLength: number): Uint8Array {
    const value = this.#take();
    if (value instanceof Uint8Array && value.length <= maxLength) return value;
    this.#ok = false;
    return new Uint8Array(0);
  }

  /** Exactly this many bytes, copied out of the frame. */
  fixed(length: number): Uint8Array {
    const bytes = copyBytes(this.bytes(length));
    if (bytes.length !== length) this.#ok = false;
    return bytes;
  }

  oneOf<T extends string>(choices: readonly T[]): T | undefined {
    const value = this.#take();
    const choice = choices.find((candidate) => candidate === value);
    if (choice === undefined) this.#ok = false;
    return choice;
  }

  /**
   * Reads an optional field. Null means `undefined`, and so does a missing field at the end, which an older release did
   * not write.
   */
  optional<T>(read: () => T): T | undefined {
    if (this.#next >= this.#fields.length) return undefined;
    if (this.#fields[this.#next] === null || this.#fields[this.#next] === undefined) {
      this.#next++;
      return undefined;
    }
    return read();
  }

  /** An array of at most `max` items. `read` gets a reader for each item's fields. */
  list<T>(max: number, read: (item: FieldReader) => T): T[] {
    const value = this.#take();
    if (!Array.isArray(value) || value.length > max) {
      this.#ok = false;
      return [];
    }
    const items: T[] = [];
    for (const fields of value) {
      const reader = new FieldReader(fields);
      items.push(read(reader));
      if (reader.ok) continue;
      this.#ok = false;
      break;
    }
    return items;
  }

  texts(max: number, maxLength: number): string[] {
    const value = this.#take();
    if (Array.isArray(value) && value.length <= max && value.every((item) => typeof item === 'string' && item.length <= maxLength))
      return value;
    this.#ok = false;
    return [];
  }

  /** At most `max` names, each with the brand of its checked constructor. */
  names<T extends string>(max: number, make: (text: string) => T): T[] {
    return this.texts(max, maxNameLength).flatMap((text) => {
      const name = this.#ok ? new FieldReader([text]).name(make) : undefined;
      if (name !== undefined) return [name];
      this.#ok = false;
      return [];
    });
  }

  /** A map from text to text. */
  labels(max: number, maxLength: number): Record<string, string> {
    const value = this.#take();
    if (isObject(value)) {
      const entries = Object.entries(value);
      const fits = (text: unknown): text is string => typeof text === 'string' && text.length <= maxLength;
      if (entries.length <= max && entries.every((entry): entry is [string, string] => entry.every(fits))) return objectOf(entries);
    }
    this.#ok = false;
    return {};
  }

  /** A name (see `core/ids.ts`) with the brand of its checked constructor. */
  name<T extends string>(make: (text: string) => T): T | undefined {
    const value = this.#take();
    if (typeof value === 'string') {
      try {
        return make(value);
      } catch {
        // Not a name: continue below.
      }
    }
    this.#ok = false;
    return undefined;
  }

  #take(): unknown {
    if (this.#next >= this.#fields.length) {
      this.#ok = false;
      return undefined;
    }
    return this.#fields[this.#next++];
  }
}

// With placeholders for malformed names. The reader remembers the error, so they are never used.
export const agentNameIn = (r: FieldReader): AgentId => r.name(agentId) ?? agentId('none');
export const taskNameIn = (r: FieldReader): TaskId => r.name(taskId) ?? taskId('none');
export const nodeNameIn = (r: FieldReader): NodeId => r.name(nodeId) ?? nodeId('none');
