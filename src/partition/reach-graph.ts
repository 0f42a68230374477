import { assert } from '../core/assert.ts';
import type { NodeId } from '../core/ids.ts';

/**
 * Above this number of nodes, cliques are searched greedily. Up to it they fit a machine word and the search is exact.
 */
const maxExact = 32;

/** The pairs of members that hear each other both ways, as an undirected graph. */
export class ReachGraph {
  readonly nodes: readonly NodeId[];
  /** True if every pair hears each other. */
  readonly isComplete: boolean;
  readonly #index: ReadonlyMap<NodeId, number>;
  /** Row by row; 1 if both hear each other. */
  readonly #up: Uint8Array;

  constructor(nodes: readonly NodeId[], isUp: (a: NodeId, b: NodeId) => boolean) {
    this.nodes = nodes;
    this.#index = new Map(nodes.map((node, i) => [node, i]));
    this.#up = new Uint8Array(nodes.length ** 2);
    nodes.forEach((a, i) =>
      nodes.forEach((b, j) => {
        if (i === j || (j < i && isUp(a, b))) this.#up[i * nodes.length + j] = this.#up[j * nodes.length + i] = 1;
      }),
    );
    this.isComplete = !this.#up.includes(0);
  }

  isUp(a: NodeId, b: NodeId): boolean {
    const i = this.#index.get(a);
    const j = this.#index.get(b);
    return i !== undefined && j !== undefined && this.#isUp(i, j);
  }

  neighbours(node: NodeId): NodeId[] {
    return this.nodes.filter((other) => other !== node && this.isUp(node, other));
  }

  /**
   * The number of these nodes that a leader at `node` would have: itself, if it is one of them, and those that it hears
   * both ways.
   */
  star(node: NodeId, among: readonly NodeId[]): number {
    return among.filter((other) => this.isUp(node, other)).length;
  }

  /** Sets of nodes that can reach each other, directly or through others, in the order of `nodes`. */
  components(): NodeId[][] {
    const seen = new Set<NodeId>();
    return this.nodes.flatMap((node) => {
      if (seen.has(node)) return [];
      const component = this.componentOf(node);
      for (const member of component) seen.add(member);
      return [component];
    });
  }

  componentOf(node: NodeId): NodeId[] {
    const first = this.#index.get(node);
    if (this.isComplete && first !== undefined) return [...this.nodes];
    const seen = new Set(first === undefined ? [] : [first]);
    // A set may grow during its iteration, which then covers the new members too.
    for (const i of seen) for (let j = 0; j < this.nodes.length && seen.size < this.nodes.length; j++) if (this.#isUp(i, j)) seen.add(j);
    return this.nodes.filter((_, i) => seen.has(i));
  }

  /**
   * Maximal sets of nodes that all hear each other, largest first. Above 32 nodes only some of them, perhaps without
   * the largest.
   */
  cliques(): NodeId[][] {
    const count = this.nodes.length;
    const isUp = (i: number, j: number): boolean => this.#isUp(i, j);
    const found = count <= maxExact ? maximalCliques(count, isUp) : greedyCliques(count, isUp);
    return found.map((clique) => this.nodes.filter((_, i) => clique.includes(i))).toSorted((a, b) => b.length - a.length);
  }

  #isUp(i: number, j: number): boolean {
    return this.#up[i * this.nodes.length + j] === 1;
  }
}

type Adjacent = (i: number, j: number) => boolean;

/**
 * All maximal cliques of a graph with at most 32 vertices (Bron & Kerbosch 1973, with the pivot of Tomita et al. 2006).
 * Sets are the bits of a word.
 */
function maximalCliques(count: number, isAdjacent: Adjacent): number[][] {
  assert(count <= 32, 'a word has 32 bits');
  const vertices = Array.from({ length: count }, (_, i) => i);
  const neighbours = vertices.map((i) => vertices.reduce((bits, j) => (i !== j && isAdjacent(i, j) ? bits | (1 << j) : bits), 0));
  const found: number[][] = [];
  const extend = (clique: number, candidates: number, excluded: number): void => {
    if (candidates === 0 && excluded === 0) {
      found.push(vertices.filter((i) => (clique & (1 << i)) !== 0));
      return;
    }
    const pivot = vertices
      .filter((i) => ((candidates | excluded) & (1 << i)) !== 0)
      .reduce((best, i) => (bitCount(candidates & (neighbours[i] ?? 0)) > bitCount(candidates & (neighbours[best] ?? 0)) ? i : best));
    let open = candidates;
    let tried = excluded;
    for (const i of vertices) {
      const bit = 1 << i;
      if ((candidates & ~(neighbours[pivot] ?? 0) & bit) === 0) continue;
      extend(clique | bit, open & (neighbours[i] ?? 0), tried & (neighbours[i] ?? 0));
      open &= ~bit;
      tried |= bit;
    }
  };
  extend(
    0,
    vertices.reduce((bits, i) => bits | (1 << i), 0),
    0,
  );
  return found;
}

/**
 * For each vertex one clique that contains it, grown greedily from the best connected vertices. Duplicates are removed.
 */
export function greedyCliques(count: number, isAdjacent: Adjacent): number[][] {
  const vertices = Array.from({ length: count }, (_, i) => i);
  const degree = vertices.map((i) => vertices.filter((j) => j !== i && isAdjacent(i, j)).length);
  const byDegree = vertices.toSorted((a, b) => (degree[b] ?? 0) - (degree[a] ?? 0) || a - b);
  const found = new Map<string, number[]>();
  for (const start of vertices) {
    const clique = [start];
    for (const i of byDegree) if (i !== start && clique.every((j) => isAdjacent(i, j))) clique.push(i);
    const sorted = clique.toSorted((a, b) => a - b);
    found.set(sorted.join(), sorted);
  }
  return [...found.values()];
}

function bitCount(bits: number): number {
  let count = 0;
  for (let rest = bits; rest !== 0; rest &= rest - 1) count++;
  return count;
}
