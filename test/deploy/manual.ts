import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defined } from '../../src/core/assert.ts';
import { root } from './rig/rig.ts';

/** The shell lines that a page of the manual prints under a heading: its first block, or a later one. */
export function linesOf(page: 'deploy' | 'recovery' | 'upgrades', heading: string, block = 0): string {
  const sections = readFileSync(join(root, 'docs', `${page}.md`), 'utf8').split(/^#{2,} /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const blocks = [...section.matchAll(/^```sh\n([^]*?)^```$/gm)];
  return defined(blocks[block]?.[1], `docs/${page}.md has a block ${block} under "${heading}"`);
}
