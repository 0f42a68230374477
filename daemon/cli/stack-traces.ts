import { readFileSync } from 'node:fs';

/**
 * Replaces the places of a stack trace in the bundle, which the executable is, by those in the sources. For text that a
 * person will read: Node.js itself asks for the stack of every failed connection, so `Error.prepareStackTrace` and
 * `--enable-source-maps` would read the maps of a running node.
 */
export function inSources(text: string): string {
  const maps = new Map<string, SourceMap | undefined>();
  // The text may have a client's words. With `?` or `#` it could name any file, such as a pipe that never ends.
  return text.replace(/(file:[^\s"()?#]+\.js):(\d+):(\d+)/g, (place: string, file: string, line: string, column: string) => {
    if (!maps.has(file)) maps.set(file, readMap(file));
    const map = maps.get(file);
    const [source = -1, sourceLine = 0, sourceColumn = 0] = map === undefined ? [] : placeOf(map, Number(line), Number(column));
    const path = map?.sources[source];
    return path === undefined ? place : `${new URL(path, file).href}:${sourceLine + 1}:${sourceColumn + 1}`;
  });
}

interface SourceMap {
  readonly sources: readonly string[];
  readonly mappings: string;
  /** Where the lines begin that were read so far, so that a trace with many places reads the mappings only once. */
  readonly lines: { readonly at: number; readonly fields: readonly number[] }[];
}

function readMap(file: string): SourceMap | undefined {
  try {
    return { ...JSON.parse(readFileSync(new URL(`${file}.map`), 'utf8')), lines: [] };
  } catch {
    return undefined;
  }
}

const digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const digitOf = Uint8Array.from({ length: 128 }, (_, code) => digits.indexOf(String.fromCharCode(code)));

/**
 * Returns source, line and column, counted from 0, of a place whose line and column count from 1. Reads the mappings
 * (ECMA-426) only up to that line. The class `SourceMap` of Node.js takes 0.5 s and 45 MB for a file of 2 MB.
 */
function placeOf({ mappings, lines }: SourceMap, line: number, column: number): readonly number[] {
  let found: readonly number[] = [];
  const first = Math.max(1, Math.min(line, lines.length));
  const start = (lines[first - 1] ??= { at: 0, fields: [0, 0, 0, 0, 0] });
  // Column in the bundle, then source, line, column and name. Each is relative to the one before.
  const fields = [...start.fields];
  for (let at = start.at, atLine = first, field = 0, value = 0, shift = 0; at < mappings.length; at++) {
    const code = mappings.charCodeAt(at);
    const isEndOfLine = code === 59;
    if (isEndOfLine || code === 44) {
      field = 0;
      if (isEndOfLine && atLine++ === line) break;
      if (isEndOfLine) {
        fields[0] = 0;
        lines[atLine - 1] = { at: at + 1, fields: [...fields] };
      }
      continue;
    }
    const digit = digitOf[code] ?? 0;
    value += (digit & 31) << shift;
    shift += 5;
    if (digit & 32) continue;
    fields[field] = (fields[field] ?? 0) + (value & 1 ? -(value >> 1) : value >> 1);
    if (field === 3 && atLine === line && (fields[0] ?? 0) < column) found = fields.slice(1, 4);
    field++;
    value = 0;
    shift = 0;
  }
  return found;
}
