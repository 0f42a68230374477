import { constants, openSync, writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { type DestinationStream, pino } from 'pino';
import { codeOf } from '../../src/core/errors.ts';
import { inSources } from '../cli/stack-traces.ts';
import type { NodeSettings } from './config.ts';

// Limits of the lines that are kept for bug reports, so that they cost little memory.
const maxLines = 1000;
const maxLength = 512 * 1024;

/** Passes log lines on, and keeps the last ones for bug reports (`debug bundle`). */
export class RecentLines implements DestinationStream {
  readonly #to: DestinationStream;
  readonly #lines: string[] = [];
  #length = 0;

  constructor(to: DestinationStream) {
    this.#to = to;
  }

  /** Oldest first. */
  get lines(): readonly string[] {
    return this.#lines;
  }

  write(written: string): void {
    const line = inSources(written);
    this.#to.write(line);
    this.#lines.push(line);
    this.#length += line.length;
    while (this.#lines.length > maxLines || this.#length > maxLength) this.#length -= this.#lines.shift()?.length ?? 0;
  }
}

/** Longest wait for the reader of a full pipe: less than a heartbeat. */
const patienceMs = 50;

/**
 * Writes lines synchronously, so that the last ones before a crash aren't lost. Drops a line that can't be written,
 * because a node must go on if the disk of its log is full, or if the reader of its log hangs.
 */
export class LogFile implements DestinationStream {
  readonly #fd: number;
  /** The last line wasn't written, or only a part of it. */
  #isCut = false;

  constructor(fd: number) {
    this.#fd = fd;
  }

  write(line: string): void {
    let rest = Buffer.from(this.#isCut ? `\n${line}` : line);
    let leftMs = this.#isCut ? 0 : patienceMs;
    while (rest.length > 0) {
      try {
        rest = rest.subarray(writeSync(this.#fd, rest));
      } catch (error) {
        if (codeOf(error) !== 'EAGAIN' || leftMs-- === 0) break;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
      }
    }
    this.#isCut = rest.length > 0;
  }
}

/** A write to a terminal blocks after Ctrl-S, or when ssh stalls. So a terminal is opened again, not to block. */
function openStderr(): number {
  for (const path of isatty(2) ? ['/dev/stderr', '/dev/tty'] : []) {
    try {
      return openSync(path, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
    } catch {
      // After `su`, the terminal belongs to another user, and can be opened only as the controlling one.
    }
  }
  return 2;
}

let stderr: number | undefined;

export const logLines = (): RecentLines => new RecentLines(new LogFile((stderr ??= openStderr())));

/** Writes JSON lines with time, level and the node's name. */
export const createLogger = ({ name, logLevel }: Pick<NodeSettings, 'name' | 'logLevel'>, lines: RecentLines) =>
  pino(
    {
      level: logLevel,
      base: { node: name },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    lines,
  );
