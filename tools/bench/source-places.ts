import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';

/** Returns the function that finds `file:line` in the sources for an offset in a script, also in a bundle. */
export function sourcePlaces(): (url: string, offset: number) => string {
  const scripts = new Map<string, (offset: number) => string>();
  return (url, offset) => {
    const placeOf = scripts.getOrInsertComputed(url, () => placesIn(url));
    return placeOf(offset).replace(/^.*node_modules\/|^(\.\.\/)+/, '');
  };
}

function placesIn(url: string): (offset: number) => string {
  if (!url.startsWith('file:') || !existsSync(new URL(`${url}.map`))) return () => url;
  const lineStarts = Array.from(readFileSync(new URL(url), 'utf8').matchAll(/^/gm), ({ index }) => index);
  const map = new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')));
  return (offset) => {
    const line = lineStarts.findLastIndex((start) => start <= offset);
    const entry = map.findEntry(line, offset - (lineStarts[line] ?? 0));
    return 'originalSource' in entry ? `${entry.originalSource}:${entry.originalLine + 1}` : url;
  };
}
