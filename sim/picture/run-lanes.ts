import { drawGround, drawLane, drawMessages, drawPartition } from './lane.ts';
import type { Layout } from './layout.ts';
import { element, hint, seconds, short, text } from './markup.ts';
import type { Recording } from './recording.ts';
import type { Mark } from '../trace.ts';
import { partitionsOf } from './spans.ts';

/** With more frames than this, lanes show the number of messages instead of a line for each. */
const maxMessageLines = 1500;

const framesOf = ({ marks }: Recording): readonly Mark[] => marks.filter(({ kind }) => kind === 'frame');

export const hasMessageLines = (recording: Recording): boolean => framesOf(recording).length <= maxMessageLines;

/** Draws a run along its time: a lane for each node, the applied index, and the violation. */
export function drawRunLanes(recording: Recording, layout: Layout): string {
  const partitions = partitionsOf(recording.marks, recording.nodes.length, recording.endUs);
  const drawsMessages = hasMessageLines(recording);
  return [
    definitions,
    drawGrid(layout),
    ...recording.nodes.map((_, node) => drawGround(layout, node)),
    ...partitions.map((partition) => drawPartition(partition, recording, layout)),
    drawFaultsEnd(recording, layout),
    drawsMessages ? drawMessages(framesOf(recording), layout) : '',
    ...recording.nodes.map((_, node) => drawLane(recording, layout, node, !drawsMessages)),
    drawCommits(recording, layout),
    drawViolation(recording, layout),
  ].join('\n');
}

/** The pattern of a pause. */
export const definitions = element(
  'defs',
  {},
  element(
    'pattern',
    { id: 'paused', width: 7, height: 7, patternUnits: 'userSpaceOnUse', patternTransform: 'rotate(45)' },
    element('line', { class: 'hatch', x1: 0, y1: 0, x2: 0, y2: 7 }),
  ),
);

function drawGrid({ left, right, lanesTop, axisY, x, endUs }: Layout): string {
  const stepUs = tickStep(endUs, Math.min(12, (right - left) / 50));
  const lines: string[] = [];
  for (let atUs = 0; atUs <= endUs; atUs += stepUs) {
    const at = x(atUs);
    lines.push(element('line', { class: 'grid', x1: at, x2: at, y1: lanesTop, y2: axisY }));
    lines.push(text(at, axisY + 17, 'small mid', `${short(atUs / 1_000_000)} s`));
  }
  return `${lines.join('')}${element('line', { class: 'axis', x1: left, x2: right, y1: axisY, y2: axisY })}`;
}

/** Returns 1, 2 or 5 times a power of ten, so that there are about this many ticks. */
function tickStep(endUs: number, ticks: number): number {
  const roughUs = Math.max(endUs, 1) / ticks;
  const power = 10 ** Math.floor(Math.log10(roughUs));
  return ([1, 2, 5, 10].find((factor) => factor * power >= roughUs) ?? 10) * power;
}

/**
 * Draws how far each node has applied the log, and above them the highest index, which is a lower bound of the commit
 * index.
 */
function drawCommits({ nodes, marks }: Recording, { left, right, width, commitTop, commitHeight, x }: Layout): string {
  const applies = marks.filter(({ kind }) => kind === 'apply');
  const top = applies.reduce((highest, { x: index }) => Math.max(highest, index), 1);
  const bottom = commitTop + commitHeight;
  const y = (index: number): number => bottom - (index / top) * (commitHeight - 6);
  const curve = (of: readonly Mark[], isMonotonic: boolean): string => {
    let path = `M${short(left)} ${short(bottom)}`;
    let lastX = left;
    let index = 0;
    for (const mark of of) {
      const at = x(mark.atUs);
      const next = isMonotonic ? Math.max(index, mark.x) : mark.x;
      // Events within one pixel make one point.
      if (next === index || (at - lastX < 0.75 && next > index && mark !== of.at(-1))) continue;
      index = next;
      lastX = at;
      path += `H${short(at)}V${short(y(index))}`;
    }
    return path;
  };
  const committed = `${curve(applies, true)}H${short(right)}`;
  const each = nodes.map((name, node) =>
    element(
      'path',
      {
        class: 'applied',
        d: curve(
          applies.filter((mark) => mark.node === node),
          false,
        ),
      },
      hint(`applied by ${name}`),
    ),
  );
  return [
    text(left - 12, commitTop + 14, 'small end', 'applied'),
    text(left - 12, commitTop + 28, 'small end', 'index'),
    element('path', { class: 'area', d: `${committed}V${short(bottom)}Z` }),
    ...each,
    element('path', { class: 'commit', d: committed }, hint('the highest applied index of all nodes')),
    text(Math.min(right + 6, width - 4), y(top) + 4, 'small', String(top)),
  ].join('');
}

function drawFaultsEnd({ faultsEndUs }: Recording, { x, lanesTop, axisY }: Layout): string {
  if (faultsEndUs === undefined) return '';
  const at = x(faultsEndUs);
  return [
    element('line', { class: 'calm', x1: at, x2: at, y1: lanesTop - 24, y2: axisY }, hint(`faults end at ${seconds(faultsEndUs)}`)),
    text(at - 5, lanesTop - 26, 'small end ok', 'faults end'),
  ].join('');
}

function drawViolation({ violation }: Recording, { x, lanesTop, axisY, left, right, laneTop, laneHeight }: Layout): string {
  if (violation === undefined) return '';
  const { atUs, node, invariant, text: words } = violation;
  const at = x(atUs);
  const full = `${invariant}: ${words}`;
  const most = Math.floor((right - left - 20) / 8);
  const label = full.length > most ? `${full.slice(0, most - 1)}…` : full;
  const width = label.length * 8 + 18;
  const from = Math.max(left, Math.min(at - width / 2, right - width));
  const top = lanesTop - 64;
  const ring = { class: 'ring', x: at - 9, y: node === undefined ? 0 : laneTop(node) - 3, width: 18, height: laneHeight + 6, rx: 9 };
  return element(
    'g',
    { id: 'violation' },
    [
      hint(`${seconds(atUs)}  ${full}`),
      element('line', { class: 'broken', x1: at, x2: at, y1: top, y2: axisY }),
      node === undefined ? '' : element('rect', ring),
      element('rect', { class: 'flag', x: from, y: top - 2, width, height: 22, rx: 4 }),
      text(from + 9, top + 13.5, 'flagtext', label),
    ].join(''),
  );
}
