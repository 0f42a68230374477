import type { Mark } from '../trace.ts';

/** A time span in which a node was up in one term, perhaps as its leader, or was down, not heard or unknown. */
export interface Span {
  readonly fromUs: number;
  readonly toUs: number;
  readonly state: 'up' | 'leader' | 'down' | 'silent' | 'unknown';
  readonly term: number;
}

export interface Stretch {
  readonly fromUs: number;
  readonly toUs: number;
}

/** A time span with cut links. */
export interface Partition extends Stretch {
  /** Groups of nodes that still reach each other in both directions, the largest first. */
  readonly groups: readonly (readonly number[])[];
  /** True if some link is cut in one direction only. */
  readonly isOneWay: boolean;
}

/** A node's life as spans without gaps, from 0 to the end. */
export function spansOf(marks: readonly Mark[], node: number, endUs: number): Span[] {
  const spans: Span[] = [];
  let current: Span = { fromUs: 0, toUs: endUs, state: 'down', term: 0 };
  const become = (atUs: number, state: Span['state'], term: number): void => {
    if (state === current.state && term === current.term) return;
    if (atUs > current.fromUs) spans.push({ ...current, toUs: atUs });
    current = { fromUs: atUs, toUs: endUs, state, term };
  };
  for (const { atUs, kind, x, node: of } of marks) {
    if (of !== node) continue;
    if (kind === 'start') become(atUs, 'up', current.term);
    else if (kind === 'crash') become(atUs, 'down', current.term);
    else if (kind === 'silent' || kind === 'unknown') become(atUs, kind, current.term);
    else if (kind === 'term') become(atUs, 'up', x);
    else if (kind === 'leader') become(atUs, 'leader', x);
  }
  if (endUs > current.fromUs) spans.push(current);
  return spans;
}

/** The pauses of a node. Each ends when the node resumes or crashes. */
export function pausesOf(marks: readonly Mark[], node: number, endUs: number): Stretch[] {
  const pauses: Stretch[] = [];
  let fromUs: number | undefined;
  for (const { atUs, kind, node: of } of marks) {
    if (of !== node) continue;
    if (kind === 'pause') fromUs ??= atUs;
    else if ((kind === 'resume' || kind === 'crash') && fromUs !== undefined) {
      pauses.push({ fromUs, toUs: atUs });
      fromUs = undefined;
    }
  }
  return fromUs === undefined ? pauses : [...pauses, { fromUs, toUs: endUs }];
}

/** The time spans with cut links. Overlapping cuts add up, so each cut within a partition starts a new span. */
export function partitionsOf(marks: readonly Mark[], nodes: number, endUs: number): Partition[] {
  const partitions: Partition[] = [];
  /** Number of faults that currently cut each link. */
  const cuts = new Map<string, number>();
  let fromUs = 0;
  const close = (toUs: number): void => {
    const cut = new Set(cuts.keys());
    if (cut.size > 0 && toUs > fromUs) partitions.push({ fromUs, toUs, groups: groupsOf(cut, nodes), isOneWay: isOneWay(cut) });
    fromUs = toUs;
  };
  for (const { atUs, kind, node, x } of marks) {
    if (kind === 'heal') {
      close(atUs);
      cuts.clear();
    } else if (kind === 'cut' || kind === 'join') {
      const pair = `${node} ${x}`;
      const before = cuts.get(pair) ?? 0;
      const after = Math.max(0, before + (kind === 'cut' ? 1 : -1));
      if (before === 0 || after === 0) close(atUs);
      if (after === 0) cuts.delete(pair);
      else cuts.set(pair, after);
    }
  }
  close(endUs);
  return partitions;
}

const isOneWay = (cut: ReadonlySet<string>): boolean => [...cut].some((pair) => !cut.has(pair.split(' ').toReversed().join(' ')));

function groupsOf(cut: ReadonlySet<string>, nodes: number): number[][] {
  const groups: number[][] = [];
  const seen = new Set<number>();
  for (let first = 0; first < nodes; first++) {
    if (seen.has(first)) continue;
    seen.add(first);
    const group = [first];
    for (const a of group) {
      for (let b = 0; b < nodes; b++) {
        if (seen.has(b) || cut.has(`${a} ${b}`) || cut.has(`${b} ${a}`)) continue;
        seen.add(b);
        group.push(b);
      }
    }
    groups.push(group.toSorted((a, b) => a - b));
  }
  return groups.toSorted((a, b) => b.length - a.length);
}
