import { closeSync, type FSWatcher, openSync, readdirSync, readSync, watch } from 'node:fs';
import { join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import * as z from 'zod';
import type { Environment } from '../../core/environment.ts';
import { openUntrusted } from '../../process/untrusted-files.ts';
import { JsonValues } from './lines.ts';

/** The surroundings in which a tool runs. */
export interface ToolPlace {
  readonly env: Environment;
  readonly folder: string;
  /** The home of a sandboxed tool's folders. Outside a sandbox, a link in those folders is the user's. */
  readonly stateHome?: string | undefined;
}

/** One answer of the model. */
interface UsageRecord {
  readonly id: string;
  readonly atMs: number;
  readonly tokens: number;
}

export interface SessionFormat {
  /** The tool's own folder. */
  readonly homeOf: (env: Environment) => string;
  /** The path within that folder. @throws Error if a folder on the way is missing. */
  readonly pathOf: (session: string, home: string, folder: string) => string | undefined;
  readonly recordIn: (line: unknown) => UsageRecord | undefined;
}

const chunk = Buffer.alloc(65_536);

/**
 * Follows the file of JSON lines in which a tool keeps a session, and adds up the tokens after a given time. It is best
 * effort, because no tool promises this file: without it, only what the tool prints counts.
 */
export class SessionFile {
  readonly #format: SessionFormat;
  readonly #place: ToolPlace;
  readonly #onChange: () => void;
  readonly #decoder = new StringDecoder();
  readonly #values = new JsonValues();
  /** A tool may write a record again, with more fields. */
  readonly #seen = new Set<string>();
  #file: number | undefined;
  #watcher: FSWatcher | undefined;
  #sum: { readonly tokens: number; readonly untilMs: number } | undefined;

  constructor(format: SessionFormat, place: ToolPlace, onChange: () => void) {
    this.#format = format;
    this.#place = place;
    this.#onChange = onChange;
  }

  /** Undefined until a record has counted. */
  get sum(): { readonly tokens: number; readonly untilMs: number } | undefined {
    return this.#sum;
  }

  /** Reads the lines that are new. */
  read(session: string, afterMs: number): void {
    try {
      if (this.#file === undefined) this.#open(session);
      if (this.#file === undefined) return;
      for (let length = readSync(this.#file, chunk); length > 0; length = readSync(this.#file, chunk))
        for (const line of this.#values.take(this.#decoder.write(chunk.subarray(0, length)))) this.#count(line, afterMs);
    } catch {
      // The next call tries again: a tool makes the file some time after it has named its session.
    }
  }

  close(): void {
    this.#watcher?.close();
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #open(session: string): void {
    const { env, folder, stateHome } = this.#place;
    const home = this.#format.homeOf(stateHome === undefined ? env : { HOME: stateHome });
    const path = this.#format.pathOf(session, home, folder);
    if (path === undefined) return;
    this.#file = stateHome === undefined ? openSync(join(home, path), 'r') : openUntrusted(home, path);
    this.#watcher = watch(join(home, path), this.#onChange).on('error', () => {});
  }

  #count(line: unknown, afterMs: number): void {
    const record = this.#format.recordIn(line);
    if (record === undefined || record.atMs <= afterMs || this.#seen.has(record.id)) return;
    this.#seen.add(record.id);
    const { tokens = 0, untilMs = 0 } = this.#sum ?? {};
    this.#sum = { tokens: tokens + record.tokens, untilMs: Math.max(untilMs, record.atMs) };
  }
}

/** The first file of a folder within `home`, by name, that has this ending. */
export function fileEndingIn(ending: string, home: string, folder: string): string | undefined {
  const name = readdirSync(join(home, folder))
    .toSorted()
    .find((each) => each.endsWith(ending));
  return name && join(folder, name);
}

export const timeMs = z.iso.datetime().transform(Date.parse);
