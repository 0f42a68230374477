import { dateAt } from '../../src/core/time.ts';
import { element, escape, gutterOf, hint, picture, short, shortName, text, widthOf } from './markup.ts';
import { styleSheet, termColour } from './style.ts';
import { drawTermSwatch } from './term-swatch.ts';

/** An event during a split, as `/v1/partition/history` has it. */
export interface Happening {
  readonly kind: string;
  readonly atMs: number;
  readonly node?: string | undefined;
  readonly peer?: string | undefined;
  readonly heard?: boolean | undefined;
  readonly state?: string | undefined;
  readonly leader?: string | null | undefined;
  readonly term?: number | undefined;
  readonly index?: number | undefined;
}

/** The parts of a node's record of a split that are drawn. */
export interface SplitRecord {
  readonly id: string;
  readonly startMs: number;
  readonly detectedMs: number | null;
  readonly endMs: number | null;
  readonly class: string;
  readonly sides: readonly (readonly string[])[];
  readonly happenings: readonly Happening[];
  readonly report: {
    readonly durationMs: number;
    readonly leaderBefore: string | null;
    readonly leaderAfter: string | null;
    readonly termBefore: number;
    readonly termAfter: number;
    readonly raft: { readonly caughtUpEntries: number; readonly truncated: readonly unknown[] };
    readonly gossip: { readonly merged: number };
    readonly tasks: { readonly kept: number; readonly fenced: readonly unknown[] };
    readonly notes: readonly string[];
  } | null;
}

/** Records of one node. */
export interface SplitLane {
  readonly name: string;
  readonly splits: readonly SplitRecord[];
}

/** Each lane has a bar for the node's state and leader, and a thin line for each peer that it hears. */
const barHeight = 24;
const leaderOutline = '#10141c';
const lineHeight = 5;
const laneGap = 20;
const commitHeight = 90;

export const splitStyle = `
.s-heard{fill:#8882}.s-silent{fill:none;stroke:#9aa2b3;stroke-dasharray:3 3}.s-healthy{fill:#dfeee7}.s-suspect{fill:#f4e7bd}.s-majority{fill:#cfe3f7}.s-minority{fill:#f3c9c2}.s-no_quorum{fill:#e9aaa2}.s-healing{fill:#d6cdf0}
.hears{stroke:#44836a;stroke-width:2.4}.deaf{stroke:#c81e3a;stroke-width:1;stroke-dasharray:1.5 3}
@media (prefers-color-scheme:dark){.s-healthy{fill:#1f3d31}.s-suspect{fill:#4d431c}.s-majority{fill:#20405f}.s-minority{fill:#5c2a26}.s-no_quorum{fill:#742f2a}.s-healing{fill:#3c3360}.hears{stroke:#63b08f}.deaf{stroke:#ff5d78}}`;

interface Scene {
  readonly fromMs: number;
  readonly toMs: number;
  readonly left: number;
  readonly right: number;
  readonly top: number;
  /** The records may lack lost links, so only those that they have are drawn. */
  readonly isPartial?: boolean;
  readonly x: (atMs: number) => number;
}

/**
 * Draws a split as a standalone SVG from the records of all nodes, without scripts, fonts or external resources.
 * `nowMs` ends a split that isn't over.
 */
export function drawSplit(split: SplitRecord, lanes: readonly SplitLane[], nowMs: number): string {
  const width = 1180;
  const { drawn, bottom } = drawCourse(split, lanes, nowMs, { left: 110, right: width - 30, top: 112 });
  const height = bottom + 74;
  const parts = [
    hint(`split ${split.id}`),
    element('style', {}, styleSheet + splitStyle),
    element('rect', { class: 'paper', width, height }),
    drawHeader(split),
    drawn,
    drawLegend(110, bottom + 50),
  ];
  return element(
    'svg',
    { xmlns: 'http://www.w3.org/2000/svg', viewBox: `0 0 ${width} ${height}`, width, height, role: 'img' },
    parts.join('\n'),
  );
}

/** Draws a split as one node saw it, for a page that has the styles. */
export function drawOwnSplit(split: SplitRecord, own: string, names: readonly string[], nowMs: number, width: number): string {
  // A record begins with the leader of the time before it.
  const first = split.happenings.find(({ kind, node }) => kind === 'leader' && node === own);
  const happenings = [
    ...(first === undefined ? [] : [{ ...first, atMs: 0 }]),
    ...split.happenings,
    ...(split.endMs === null ? [] : [{ kind: 'state', atMs: split.endMs, state: 'healthy' }]),
  ];
  const lanes = names.map((name) => ({
    name,
    splits: [{ ...split, happenings: name === own ? happenings : hearsay(happenings, own, name) }],
  }));
  const { drawn, bottom } = drawCourse(split, lanes, nowMs, { left: gutterOf(names), right: width - 44, top: 10, isPartial: true });
  return picture(width, bottom + 24, `Course of split ${split.id}`, drawn);
}

/** The record of a peer, as far as `own` knows it: whether it is heard, whether it leads, and its lost links. */
function hearsay(happenings: readonly Happening[], own: string, peer: string): Happening[] {
  let isHeard = true;
  let lead: Happening = { kind: 'leader', atMs: 0 };
  const known = happenings.flatMap((one): Happening[] => {
    if (one.node !== own) return one.kind === 'edge' ? [one] : [];
    if (one.kind === 'leader') lead = one;
    else if (one.kind === 'edge' && one.peer === peer) isHeard = one.heard === true;
    else return [];
    const { atMs } = one;
    return [
      { kind: 'state', atMs, state: isHeard ? 'heard' : 'silent' },
      { ...lead, atMs, node: peer, leader: isHeard ? lead.leader : null },
    ];
  });
  return [{ kind: 'state', atMs: 0, state: 'heard' }, ...known];
}

function drawCourse(
  split: SplitRecord,
  lanes: readonly SplitLane[],
  nowMs: number,
  frame: Pick<Scene, 'left' | 'right' | 'top' | 'isPartial'>,
) {
  const { left, right, top } = frame;
  const endMs = split.endMs ?? nowMs;
  const marginMs = Math.max(200, (endMs - split.startMs) * 0.04);
  const fromMs = split.startMs - marginMs;
  const toMs = endMs + marginMs;
  const scene: Scene = {
    ...frame,
    fromMs,
    toMs,
    x: (atMs) => left + ((Math.min(toMs, Math.max(fromMs, atMs)) - fromMs) / (toMs - fromMs)) * (right - left),
  };
  const names = lanes.map(({ name }) => name);
  const laneHeight = barHeight + (names.length - 1) * lineHeight + laneGap;
  const commitTop = top + lanes.length * laneHeight + 6;
  // Finds a node's record of this split, which may begin a little earlier or later.
  const own = lanes.map(({ splits }) => splits.findLast((one) => one.startMs <= toMs && (one.endMs ?? nowMs) >= fromMs));
  const parts = [
    drawGrid(scene, split.startMs, commitTop + commitHeight),
    ...own.map((record, i) => drawLane(names[i] ?? '', names, record, top + i * laneHeight, scene)),
    drawCommits(own, names, commitTop, scene),
  ];
  return { drawn: parts.join('\n'), bottom: commitTop + commitHeight };
}

function drawHeader({ class: kind, sides, startMs, detectedMs, endMs, report }: SplitRecord): string {
  const facts = [
    sides.map((side) => side.join(' ')).join('  |  '),
    detectedMs === null ? 'not classified' : `classified after ${detectedMs} ms`,
    endMs === null ? 'not over' : `over after ${((endMs - startMs) / 1000).toFixed(1)} s`,
    ...(report === null ? [] : [`whole ${Math.round(report.durationMs)} ms after the first link was back`]),
  ];
  const mended =
    report === null
      ? ''
      : [
          `leader ${report.leaderBefore ?? 'none'} → ${report.leaderAfter ?? 'none'}`,
          `term ${report.termBefore} → ${report.termAfter}`,
          `${report.raft.caughtUpEntries} entries caught up`,
          `${report.raft.truncated.length} truncated`,
          `${report.tasks.kept} leases kept, ${report.tasks.fenced.length} fenced`,
          `${report.gossip.merged} merged`,
          ...report.notes,
        ].join('  ·  ');
  const title = `${escape(`split · ${kind}`)}${element('tspan', { class: 'sub', dx: 14, 'font-weight': 400 }, escape(dateAt(startMs).toISOString()))}`;
  return [
    element('text', { x: 30, y: 38, class: 'title' }, title),
    text(30, 61, 'sub', facts.join('  ·  ')),
    text(30, 80, 'sub', mended),
  ].join('');
}

function drawGrid({ fromMs, toMs, left, right, top, x }: Scene, startMs: number, bottom: number): string {
  const roughMs = (toMs - fromMs) / Math.max(2, Math.round((right - left) / 104));
  const power = 10 ** Math.floor(Math.log10(roughMs));
  const stepMs = ([1, 2, 5, 10].find((factor) => factor * power >= roughMs) ?? 10) * power;
  const lines: string[] = [];
  for (let atMs = startMs; atMs <= toMs; atMs += stepMs) {
    const at = x(atMs);
    lines.push(
      element('line', { class: 'grid', x1: at, x2: at, y1: top - 8, y2: bottom }),
      text(at, bottom + 17, 'small mid', `${short((atMs - startMs) / 1000)} s`),
    );
  }
  return lines.join('');
}

function drawLane(name: string, names: readonly string[], record: SplitRecord | undefined, top: number, scene: Scene): string {
  const label = text(scene.left - 12, top + 17, 'node end', shortName(name));
  const happenings = record?.happenings ?? [];
  const states = spans(happenings, 'healthy', scene, (one) => (one.kind === 'state' ? one.state : undefined));
  const leads = spans(happenings, '', scene, (one) =>
    one.kind === 'leader' && one.node === name ? `${one.leader ?? ''} ${one.term ?? 0}` : undefined,
  );
  const bar = (from: number, to: number, more: Readonly<Record<string, string | number>>): string =>
    element('rect', { x: from, y: top, width: Math.max(to - from, 1), height: barHeight, ...more });
  const ground = states.map(({ from, to, value }) => {
    const words = widthOf(value) < to - from - 4 ? text((from + to) / 2, top + barHeight + 0.5 - 8, 'small mid', value) : '';
    return bar(from, to, { class: `s-${value}` }) + words;
  });
  const leading = leads
    .filter(({ value }) => value.startsWith(`${name} `))
    .map(({ from, to, value }) => {
      const term = value.split(' ').at(-1) ?? '';
      const fitting = [`leader · term ${term}`, 'leader'].find((words) => widthOf(words) < to - from);
      // The outline sets a leader apart from the states, whose colours may resemble that of its term.
      const outlined = bar(from, to, { fill: termColour(Number(term)), stroke: leaderOutline });
      return outlined + (fitting === undefined ? '' : text((from + to) / 2, top + 16, 'onbar', fitting));
    });
  const peers = names.filter((peer) => peer !== name);
  const lines = peers.map((peer, i) => {
    const y = top + barHeight + 4 + i * lineHeight;
    return spans(happenings, 'true', scene, (one) =>
      one.kind === 'edge' && one.node === name && one.peer === peer ? String(one.heard) : undefined,
    )
      .filter(({ value }) => value === 'false' || scene.isPartial !== true)
      .map(({ from, to, value }) =>
        element(
          'line',
          { class: value === 'true' ? 'hears' : 'deaf', x1: from, x2: to, y1: y, y2: y },
          hint(`${name} ${value === 'true' ? 'hears' : 'does not hear'} ${peer}`),
        ),
      )
      .join('');
  });
  return [label, ...ground, ...leading, ...lines].join('');
}

/** Returns the spans in which each value of `valueOf` held. */
function spans(
  happenings: readonly Happening[],
  first: string,
  { x, fromMs, toMs }: Scene,
  valueOf: (one: Happening) => string | undefined,
): { readonly from: number; readonly to: number; readonly value: string }[] {
  const found: { from: number; to: number; value: string }[] = [{ from: x(fromMs), to: x(toMs), value: first }];
  for (const one of happenings) {
    const value = valueOf(one);
    const last = found.at(-1);
    if (value === undefined || last === undefined || last.value === value) continue;
    last.to = x(one.atMs);
    found.push({ from: last.to, to: x(toMs), value });
  }
  return found;
}

function drawCommits(
  records: readonly (SplitRecord | undefined)[],
  names: readonly string[],
  top: number,
  { x, toMs, left, right }: Scene,
): string {
  const commits = records.map((record, i) => (record?.happenings ?? []).filter(({ kind, node }) => kind === 'commit' && node === names[i]));
  const indices = commits.flat().map(({ index = 0 }) => index);
  if (indices.length === 0) return '';
  const low = Math.min(...indices);
  const high = Math.max(...indices);
  const bottom = top + commitHeight;
  const y = (index: number): number => bottom - 4 - ((index - low) / Math.max(1, high - low)) * (commitHeight - 14);
  const curves = commits.map((list, i) => {
    const [head, ...rest] = list;
    if (head === undefined) return '';
    const path = rest.map(({ atMs, index = 0 }) => `H${short(x(atMs))}V${short(y(index))}`).join('');
    return element(
      'path',
      { class: 'applied', d: `M${short(x(head.atMs))} ${short(y(head.index ?? 0))}${path}H${short(x(toMs))}` },
      hint(`committed at ${names[i] ?? ''}`),
    );
  });
  return [
    text(left - 12, top + 14, 'small end', 'commit'),
    text(left - 12, top + 28, 'small end', 'index'),
    ...curves,
    text(right + 4, y(high) + 4, 'small', String(high)),
  ].join('');
}

function drawLegend(left: number, y: number): string {
  const states = ['suspect', 'majority', 'minority', 'no_quorum', 'healing'];
  const boxes = states.map(
    (state, i) =>
      element('rect', { class: `s-${state}`, x: left + i * 110, y: y - 11, width: 22, height: 12 }) +
      text(left + i * 110 + 28, y, 'small', state),
  );
  const at = left + states.length * 110;
  const lines = [
    element('line', { class: 'hears', x1: at, x2: at + 22, y1: y - 4, y2: y - 4 }) + text(at + 28, y, 'small', 'hears this peer'),
    element('line', { class: 'deaf', x1: at + 130, x2: at + 152, y1: y - 4, y2: y - 4 }) + text(at + 158, y, 'small', 'does not'),
    drawTermSwatch(at + 230, y - 11, 12) +
      element('rect', { x: at + 230, y: y - 11, width: 22, height: 12, fill: 'none', stroke: leaderOutline }) +
      text(at + 258, y, 'small', 'leads, coloured by term'),
  ];
  return [...boxes, ...lines].join('');
}
