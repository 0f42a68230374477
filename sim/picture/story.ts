import type { Mark } from '../trace.ts';
import type { Recording } from './recording.ts';
import { partitionsOf } from './spans.ts';

/** An event that a person would tell of. */
export interface Happening {
  readonly atUs: number;
  readonly words: string;
}

const plainWords: Readonly<Record<string, string>> = {
  fail: 'has a write fail',
  short: 'runs short of disk space',
  lose: 'loses its disk',
  restore: 'gets an older copy of its files',
  install: 'gets another release',
  flip: 'has its disk damaged',
  rewrite: 'has its log rewritten',
  corrupt: 'has its state damaged',
  attack: 'begins to lie',
  healed: 'has compared notes with its peers',
};

/** Kinds of marks that the story tells one by one. The others are too many. */
const told = new Set(['crash', 'start', 'pause', 'resume', 'leader', 'clock', 'clog', 'unclog', 'transfer', 'disk', 'drift', 'skew']);

/** The faults and leaders of a run, sorted by time. All links that are cut at once are one event. */
export function storyOf({ nodes, marks, endUs, faultsEndUs, violation }: Recording): readonly Happening[] {
  const ofNodes = marks
    .filter(({ kind, atUs }) => (told.has(kind) || kind in plainWords) && kind !== 'healed' && (atUs > 0 || kind !== 'start'))
    .map((mark) => ({ atUs: mark.atUs, words: `${nodes[mark.node] ?? ''} ${wordsOf(mark, nodes) ?? ''}` }));
  const ofLinks = partitionsOf(marks, nodes.length, endUs).flatMap(({ fromUs, toUs, groups }, i, all) => {
    const sides = groups.map((group) => group.map((node) => nodes[node]).join(' ')).join(' | ');
    const isOver = toUs < endUs && all[i + 1]?.fromUs !== toUs;
    return [
      { atUs: fromUs, words: groups.length < 2 ? 'some links are cut' : `the network splits: ${sides}` },
      ...(isOver ? [{ atUs: toUs, words: 'all links work again' }] : []),
    ];
  });
  return [
    { atUs: 0, words: 'the nodes start' },
    ...ofLinks,
    ...ofNodes,
    ...(faultsEndUs === undefined ? [] : [{ atUs: faultsEndUs, words: 'the faults end, and the cluster must recover' }]),
    ...(violation === undefined ? [] : [{ atUs: violation.atUs, words: `${violation.invariant}: ${violation.text}` }]),
  ].toSorted((a, b) => a.atUs - b.atUs);
}

/** Says what a node does in this mark. Undefined for messages and applied entries. */
export function wordsOf({ kind, x, y }: Mark, nodes: readonly string[]): string | undefined {
  switch (kind) {
    case 'frame':
    case 'apply':
      return undefined;
    case 'cut':
      return `no longer reaches ${nodes[x] ?? x}`;
    case 'heal':
      return 'all links work again';
    case 'start':
      return 'starts';
    case 'crash':
      return 'crashes';
    case 'pause':
      return 'is paused';
    case 'resume':
      return 'goes on';
    case 'term':
      return `is in term ${x}`;
    case 'leader':
      return `leads term ${x}`;
    case 'clock':
      return `has its clock moved by ${x} ms`;
    case 'snapshot':
      return `has taken ${x} snapshots and installed ${y} in this life`;
    case 'join':
      return `reaches ${nodes[x] ?? x} again`;
    case 'clog':
      return `has its messages to ${nodes[x] ?? x} held back`;
    case 'unclog':
      return `has its messages to ${nodes[x] ?? x} delivered`;
    case 'transfer':
      return `is asked to hand over to ${nodes[x] ?? x}`;
    case 'disk':
      return x === 0 ? 'has a fast disk again' : `writes in ${x} ms`;
    case 'drift':
      return x === 0 ? 'has exact timers again' : `has timers that drift by ${x} %`;
    case 'skew':
      return x === 0 ? 'runs this version again' : 'runs another version';
    default:
      return plainWords[kind] ?? `${kind} ${x} ${y}`;
  }
}
