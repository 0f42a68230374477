import * as z from 'zod';
import { treeAnswer } from '../../../src/contract/answers/trees.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { counted } from '../../../src/core/text.ts';
import { tallyText } from '../../cli/facts.ts';
import { visible } from '../../cli/output.ts';
import { few } from '../explain/explanations.ts';

const nodeSchema = pickFields(treeAnswer.shape.task, 'id', 'type', 'state', 'agent', 'title', 'via')
  .extend({ name: z.string().optional() })
  .loose();
type Node = z.infer<typeof nodeSchema>;

const edgeSchema = pickFields(treeAnswer.shape.edges.element, 'from', 'to');
type Edge = z.infer<typeof edgeSchema>;

export const treeSchema = pickFields(treeAnswer, 'task', 'after', 'blocks', 'edges', 'isCut').extend({
  task: nodeSchema,
  after: z.array(nodeSchema),
  blocks: z.array(nodeSchema),
  edges: z.array(edgeSchema),
  children: z.array(nodeSchema).default([]),
});

/** Levels that are drawn. Deeper lines would be mostly indentation. */
const maxDepth = 8;
/** Failed predecessors that are named. */
const maxFailed = 10;

const failedStates: ReadonlySet<string> = new Set(['dead', 'cancelled', 'expired']);

/** Draws the nearest `limit` tasks on each side of a task, and counts the rest by state. */
export function treeText({ task, after, blocks, children, edges, isCut }: z.infer<typeof treeSchema>, limit: number): string {
  const side = (heading: string, nodes: readonly Node[], outward: readonly Edge[]): string[] =>
    nodes.length === 0
      ? []
      : ['', `${heading} ${counted(nodes.length, 'task')}: ${statesOf(nodes)}`, ...branches(task, nodes, outward, limit)];
  const failed = [task, ...after].filter(({ state }) => failedStates.has(state));
  const front = after.filter(({ state }) => state !== 'succeeded' && state !== 'blocked' && !failedStates.has(state));
  return [
    nodeText(task),
    ...side('it has started', children, []),
    ...side(
      'it runs after',
      after,
      edges.map(({ from, to }) => ({ from: to, to: from })),
    ),
    ...side('it blocks', blocks, edges),
    ...(after.length + blocks.length + children.length === 0 ? ['it has no predecessors, and no task waits for it'] : []),
    ...(failed.length + front.length === 0 ? [] : ['']),
    ...(front.length === 0 ? [] : [`under way before it: ${few(front.map(({ id, state }) => `${id} (${state})`))}`]),
    ...failed.slice(0, maxFailed).map(({ id, state }) => `${id} is ${state}; next: quorate task retry ${taskArgument(id)}`),
    ...(failed.length > maxFailed ? [`${failed.length - maxFailed} more have failed`] : []),
    ...(isCut ? ['', 'The graph has more tasks than these.'] : []),
  ].join('\n');
}

const statesOf = (nodes: readonly Node[]): string => tallyText(nodes.map(({ state }) => state));

const nodeText = ({ id, type, state, agent, title, name }: Node): string =>
  visible(
    `${name === undefined ? '' : `${name}  `}${id}  ${type}  ${state}${agent === undefined ? '' : ` at ${agent}`}${title === undefined ? '' : `  ${title}`}`,
  );

/**
 * `nodes` has the nearest first. Each stands with its own branches below the one through which it was reached, and
 * without them below every other that has an edge to it. `outward` are the edges as seen from the root.
 */
function branches(root: Node, nodes: readonly Node[], outward: readonly Edge[], limit: number): string[] {
  const children = new Map<string | undefined, Node[]>();
  for (const node of nodes) children.getOrInsert(node.via, []).push(node);
  const drawn = new Map(nodes.slice(0, limit).map((node) => [node.id, node]));
  const withAllBelow = (tops: readonly Node[]): readonly Node[] => {
    const all = [...tops];
    for (const { id } of all) all.push(...(children.get(id) ?? []));
    return all;
  };
  const below = ({ id }: Node, indent: string, depth: number): string[] => {
    const own = children.get(id) ?? [];
    const shown = depth < maxDepth ? own.filter((node) => drawn.has(node.id)) : [];
    const rest = withAllBelow(own.slice(shown.length));
    const shared = outward.flatMap(({ from, to }) => (from === id ? (drawn.get(to) ?? []) : [])).filter(({ via }) => via !== id);
    const lines = [...shown, ...shared].flatMap((node, at, { length }) => {
      const [corner, edge] = at === length - 1 && rest.length === 0 ? ['└─', '   '] : ['├─', '│  '];
      const line = `${indent}${corner} ${nodeText(node)}`;
      return node.via === id ? [line, ...below(node, indent + edge, depth + 1)] : [`${line}  (also under ${node.via})`];
    });
    return rest.length === 0 ? lines : [...lines, `${indent}└─ … ${rest.length} more: ${statesOf(rest)}`];
  };
  return below(root, '', 0);
}
