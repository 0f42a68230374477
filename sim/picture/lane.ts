import { glyphs } from './glyphs.ts';
import type { LaneLayout, Lives } from './layout.ts';
import { element, hint, short, shortName, text, widthOf } from './markup.ts';
import type { Mark } from '../trace.ts';
import { type Partition, pausesOf, type Span, spansOf } from './spans.ts';
import { termColour } from './style.ts';

const bandTop = 14;
const bandHeight = 20;
const trafficHeight = 16;

/** Draws the background of a lane. */
export const drawGround = ({ left, right, laneTop, laneHeight }: LaneLayout, node: number): string =>
  element('rect', { class: 'lane', x: left, y: laneTop(node), width: right - left, height: laneHeight, rx: 4 });

/**
 * Draws one node's life: its terms and leaderships, pauses and faults, and optionally the number of messages it
 * received.
 */
export function drawLane({ nodes, marks, endUs }: Lives, layout: LaneLayout, node: number, drawsTraffic: boolean): string {
  const { left, laneHeight, x, time } = layout;
  const top = layout.laneTop(node);
  const name = nodes[node] ?? '';
  const band = top + bandTop;
  const pauses = pausesOf(marks, node, endUs).map(({ fromUs, toUs }) =>
    element(
      'rect',
      { class: 'pause', x: x(fromUs), y: band, width: Math.max(x(toUs) - x(fromUs), 1.5), height: bandHeight, fill: 'url(#paused)' },
      hint(`${name} paused from ${time(fromUs)} to ${time(toUs)}`),
    ),
  );
  return element(
    'g',
    { class: 'node-lane' },
    [
      text(left - 14, band + bandHeight / 2 + 5, 'node end', shortName(name)),
      drawsTraffic ? drawTraffic(marks, layout, node, top + laneHeight - 1) : '',
      ...spansOf(marks, node, endUs).map((span) => drawSpan(span, name, layout, band)),
      ...pauses,
      ...marks.filter((mark) => mark.node === node).map((mark) => drawMark(mark, name, layout, top)),
    ].join(''),
  );
}

function drawSpan({ fromUs, toUs, state, term }: Span, name: string, { x, time }: LaneLayout, band: number): string {
  const from = x(fromUs);
  const width = Math.max(x(toUs) - from, 0.5);
  const when = `from ${time(fromUs)} to ${time(toUs)}`;
  if (state === 'unknown')
    return element('rect', { class: 'unknown', x: from, y: band, width, height: bandHeight }, hint(`${name} unknown ${when}`));
  if (state === 'down' || state === 'silent') {
    const words = `${name} ${state === 'down' ? 'down' : 'not heard'} ${when}`;
    return element('rect', { class: 'down', x: from, y: band + 7, width, height: bandHeight - 14 }, hint(words));
  }
  const colour = termColour(term);
  if (state === 'up') {
    return element(
      'rect',
      { class: 'band', x: from, y: band, width, height: bandHeight, fill: colour },
      hint(`${name} in term ${term} ${when}`),
    );
  }
  const label = [`leader, term ${term}`, `term ${term}`, `${term}`].find((words) => widthOf(words) + 6 < width);
  const bar = {
    class: 'leader',
    x: from,
    y: band - 3,
    width: Math.max(width, 2),
    height: bandHeight + 6,
    rx: Math.min(3, width / 2),
    fill: colour,
  };
  return element(
    'g',
    {},
    `${hint(`${name} leads term ${term} ${when}`)}${element('rect', bar)}${label === undefined ? '' : text(from + width / 2, band + 14, 'onbar', label)}`,
  );
}

/** Draws the symbol of a rare event; common ones have none. */
function drawMark({ kind, atUs, x, y }: Mark, name: string, { x: place, time }: LaneLayout, top: number): string {
  const at = place(atUs);
  const sign = (drawn: string, words: string): string => element('g', {}, `${hint(`${name} ${words} at ${time(atUs)}`)}${drawn}`);
  if (kind === 'crash') return sign(glyphs.crash(at, top + bandTop + bandHeight / 2), 'crashes');
  if (kind === 'start' && atUs > 0) return sign(glyphs.start(at, top + bandTop + bandHeight / 2), 'starts again');
  if (kind === 'clock') return sign(glyphs.clock(at, top + 6), `has its clock moved by ${x} ms`);
  if (kind === 'disk') return sign(glyphs.disk(at, top + 6), x === 0 ? 'has a fast disk again' : `writes in ${x} ms`);
  if (kind === 'fail') return sign(glyphs.disk(at, top + 6), 'has a write fail');
  if (kind === 'short') return sign(glyphs.disk(at, top + 6), 'runs short of disk space');
  if (kind === 'restore') return sign(glyphs.disk(at, top + 6), 'gets an older copy of its files');
  if (kind === 'lose') return sign(glyphs.disk(at, top + 6), 'loses its disk');
  if (kind === 'snapshot') return sign(glyphs.snapshot(at, top + 5), `has taken ${x} snapshots and installed ${y} in this life`);
  return '';
}

/** Draws the number of messages received per two pixels. Each lane has its own scale. */
function drawTraffic(marks: readonly Mark[], { left, right, x }: LaneLayout, node: number, bottom: number): string {
  const step = 2;
  const bins = Array.from({ length: Math.ceil((right - left) / step) + 1 }, () => 0);
  for (const mark of marks) {
    if (mark.kind !== 'frame' || mark.node !== node) continue;
    const bin = Math.floor((x(mark.atUs) - left) / step);
    bins[bin] = (bins[bin] ?? 0) + 1;
  }
  const most = Math.max(1, ...bins);
  let path = `M${short(left)} ${short(bottom)}`;
  let last = 0;
  for (const [i, count] of bins.entries()) {
    if (count === last) continue;
    path += `H${short(Math.min(left + i * step, right))}V${short(bottom - (count / most) * trafficHeight)}`;
    last = count;
  }
  return element('path', { class: 'traffic', d: `${path}H${short(right)}V${short(bottom)}Z` });
}

/**
 * Draws each message as a thin line from its sender's lane to its arrival. The sending time isn't recorded, so each
 * line begins slightly before the arrival.
 */
export function drawMessages(frames: readonly Mark[], { left, x, laneTop }: LaneLayout): string {
  const middle = bandTop + bandHeight / 2;
  const path = frames.map(({ atUs, node, x: from }) => {
    const at = x(atUs);
    return `M${short(Math.max(left, at - 3))} ${short(laneTop(from) + middle)}L${short(at)} ${short(laneTop(node) + middle)}`;
  });
  return path.length === 0 ? '' : element('path', { class: 'message', d: path.join('') });
}

/** Draws a span of time with cut links over the lanes. */
export function drawPartition(
  partition: Partition,
  { nodes }: Lives,
  { x, lanesTop, lanesBottom, laneTop, laneHeight, time }: LaneLayout,
): string {
  const { fromUs, toUs, groups, isOneWay } = partition;
  const from = x(fromUs);
  const width = Math.max(x(toUs) - from, 1);
  const names = groups.map((group) => group.map((node) => nodes[node] ?? '').join(' '));
  const words = groups.length < 2 ? 'some links' : names.join(' | ');
  const label = [words, names.map((name) => name.split(' ').length).join(' | ')].find((name) => widthOf(name) < width - 4);
  // The largest group stays pale, so that the nodes cut off from it stand out.
  const apart = groups
    .slice(1)
    .flatMap((group) => group.map((node) => element('rect', { class: 'apart', x: from, y: laneTop(node), width, height: laneHeight })));
  const how = isOneWay ? 'one way only' : 'both ways';
  return element(
    'g',
    {},
    [
      hint(`links cut, ${how}: ${words}, from ${time(fromUs)} to ${time(toUs)}`),
      element('rect', { class: 'cut', x: from, y: lanesTop - 4, width, height: lanesBottom - lanesTop + 4 }),
      ...apart,
      element('path', {
        class: 'edge',
        d: `M${short(from)} ${lanesTop - 4}V${lanesBottom}M${short(from + width)} ${lanesTop - 4}V${lanesBottom}`,
      }),
      element('rect', { class: 'strip', x: from, y: lanesTop - 20, width, height: 16, rx: Math.min(3, width / 2) }),
      label === undefined ? '' : text(from + width / 2, lanesTop - 8, 'cutname', label),
    ].join(''),
  );
}
