import type { Mark } from '../trace.ts';
import type { Lives } from './layout.ts';
import { element, hint, picture, short, text } from './markup.ts';
import type { HearingRow } from './matrix.ts';
import { termColour } from './style.ts';

interface NodeMoment {
  readonly name: string;
  state: 'follows' | 'leader' | 'down';
  isPaused: boolean;
  term: number;
  applied: number;
  /** Number of faults that cut or clog its link to each node. */
  readonly faults: number[];
}

/** A cluster at one moment of a run. */
export interface Moment {
  readonly nodes: readonly Readonly<NodeMoment>[];
  /** Some messages that arrive soon, with the share of their way that they have come. */
  readonly messages: readonly { readonly from: number; readonly to: number; readonly share: number }[];
}

/** Messages take a millisecond, which no one could see. They are drawn for this long before they arrive. */
const flightUs = 450_000;

export function momentOf({ nodes: names, marks }: Lives, atUs: number): Moment {
  const nodes = names.map((name): NodeMoment => ({ name, state: 'down', isPaused: false, term: 0, applied: 0, faults: [] }));
  const messages: Moment['messages'][number][] = [];
  for (const mark of marks) {
    if (mark.atUs > atUs + flightUs) break;
    const node = nodes[mark.node];
    if (mark.atUs > atUs) {
      // A sample, which doesn't depend on the moment.
      if (mark.kind === 'frame' && mark.atUs % 7 === 0)
        messages.push({ from: mark.x, to: mark.node, share: 1 - (mark.atUs - atUs) / flightUs });
    } else if (mark.kind === 'heal') for (const { faults } of nodes) faults.fill(0);
    else if (node !== undefined) follow(node, mark);
  }
  return { nodes, messages: messages.filter(({ from, to }) => passes(nodes, from, to)) };
}

function follow(node: NodeMoment, { kind, x }: Mark): void {
  if (kind === 'apply') node.applied = x;
  else if (kind === 'start' || kind === 'crash') {
    node.state = kind === 'start' ? 'follows' : 'down';
    node.isPaused = false;
  } else if (kind === 'term' || kind === 'leader') {
    node.state = kind === 'term' ? 'follows' : 'leader';
    node.term = x;
  } else if (kind === 'pause' || kind === 'resume') node.isPaused = kind === 'pause';
  else if (kind === 'cut' || kind === 'clog') node.faults[x] = (node.faults[x] ?? 0) + 1;
  else if (kind === 'join' || kind === 'unclog') node.faults[x] = Math.max(0, (node.faults[x] ?? 0) - 1);
}

const runs = (node: Readonly<NodeMoment> | undefined): boolean => node !== undefined && node.state !== 'down' && !node.isPaused;

const passes = (nodes: Moment['nodes'], from: number, to: number): boolean =>
  runs(nodes[from]) && runs(nodes[to]) && (nodes[from]?.faults[to] ?? 0) === 0;

/** Which node's messages reach which: what the network does, and not what the nodes have noticed. */
export const hearingOf = ({ nodes }: Moment): readonly HearingRow[] =>
  nodes.map((node, to) => ({
    node: node.name,
    fresh: runs(node),
    hears: nodes.filter((_, from) => passes(nodes, from, to)).map(({ name }) => name),
    leader: node.state === 'leader' ? node.name : undefined,
    term: node.term,
  }));

/** Says which nodes lead. A leader that is cut off doesn't know yet that there is another. */
export function leadersOf({ nodes }: Moment): string {
  const [newest, ...older] = nodes.filter(({ state }) => state === 'leader').toSorted((a, b) => b.term - a.term);
  if (newest === undefined) return 'There is no leader';
  return [`${newest.name} leads term ${newest.term}`, ...older.map(({ name, term }) => `${name} still claims term ${term}`)].join('; ');
}

export const ringStyle = `
.r-link{stroke:#9aa2b3;stroke-opacity:.55;stroke-width:1.2}.r-half{stroke:#9a5cbc;stroke-width:1.5;stroke-dasharray:2 5}.r-dot{fill:#14866d}
.r-name{font-size:14px;font-weight:700;text-anchor:middle}.r-halo{fill:none;stroke-width:3}.r-follows{fill-opacity:.45}
@media (prefers-color-scheme:dark){.r-link{stroke:#5a6478}.r-name:not(.onbar){fill:#fff}.r-dot{fill:#45c4a0}}`;

/** Draws the nodes in a ring, with the links that work and messages on them. */
export function drawRing(moment: Moment, width: number): string {
  const { nodes, messages } = moment;
  const size = Math.min(width, 340);
  const radius = Math.min(25, (size * 0.8) / nodes.length);
  const placeOf = (node: number): readonly [number, number] => {
    const angle = (2 * Math.PI * node) / nodes.length;
    const orbit = nodes.length === 1 ? 0 : size / 2 - radius - 26;
    return [size / 2 + orbit * Math.sin(angle), size / 2 - orbit * Math.cos(angle)];
  };
  const links = nodes.flatMap((_, a) =>
    nodes.slice(0, a).map((_other, b) => {
      const ways = Number(passes(nodes, a, b)) + Number(passes(nodes, b, a));
      const d = `M${placeOf(a).map(short).join(' ')}L${placeOf(b).map(short).join(' ')}`;
      return ways === 0 ? '' : element('path', { class: ways === 2 ? 'r-link' : 'r-half', d });
    }),
  );
  const dots = messages.map(({ from, to, share }) => {
    const [x1, y1] = placeOf(from);
    const [x2, y2] = placeOf(to);
    return element('circle', { class: 'r-dot', cx: x1 + (x2 - x1) * share, cy: y1 + (y2 - y1) * share, r: 2.2 });
  });
  const discs = nodes.map((node, i) => drawNode(node, placeOf(i), radius, placeOf(i)[1] < size / 2));
  return picture(size, size, leadersOf(moment), [...links, ...dots, ...discs].join(''));
}

function drawNode(node: Readonly<NodeMoment>, [cx, cy]: readonly [number, number], r: number, isHigh: boolean): string {
  const { name, state, isPaused, term, applied } = node;
  const colour = termColour(term);
  const words = state === 'down' ? 'down' : isPaused ? 'paused' : `${state === 'leader' ? 'leader · ' : ''}log ${applied}`;
  return element(
    'g',
    {},
    [
      hint(`${name} is in term ${term}, and has applied the log up to ${applied}`),
      element('circle', { class: 'lane', cx, cy, r }),
      state === 'down' ? '' : element('circle', { class: `r-${state}`, cx, cy, r, fill: isPaused ? 'url(#paused)' : colour }),
      state === 'leader' ? element('circle', { class: 'r-halo', cx, cy, r: r + 4, stroke: colour }) : '',
      state === 'down' ? element('circle', { class: 'ring', cx, cy, r, 'stroke-dasharray': '4 4' }) : '',
      text(
        cx,
        cy + 5,
        state === 'leader' && !isPaused ? 'onbar r-name' : 'r-name',
        name.length > 5 ? `${name.slice(0, 2)}…${name.slice(-2)}` : name,
      ),
      r < 20 ? '' : text(cx, isHigh ? cy - r - 11 : cy + r + 19, 'small mid', words),
    ].join(''),
  );
}
