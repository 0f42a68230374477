import { drawGround, drawLane, drawPartition } from '../picture/lane.ts';
import type { LaneLayout, Lives } from '../picture/layout.ts';
import { element, gutterOf, hint, seconds, shortName, text, widthOf } from '../picture/markup.ts';
import { definitions } from '../picture/run-lanes.ts';
import { partitionsOf } from '../picture/spans.ts';
import { styleSheet } from '../picture/style.ts';
import { drawTicks, workStyle } from '../picture/timeline.ts';
import { cut, type Stretch } from './story.ts';
import type { Trial } from './trial.ts';

const width = 1200;
const lanesTop = 76;
const laneHeight = 44;
const laneStep = 50;
const rowHeight = 16;
/** Limit of the processes that get a lane. */
const maxLanes = 20;
/** Limit of the calls of one process that are drawn side by side. */
const maxTracks = 2;

const style = `${styleSheet}${workStyle}
.w-fault{fill:#c81e3a;fill-opacity:.25}.row{font-family:ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace;white-space:pre}`;

const outcomes = { running: 'has not ended', success: 'returned', failure: 'threw', other: 'ended with its process', fault: '' };

/** Draws a failed run as a standalone SVG: a lane for each node and each process, and the table of events. */
export function drawTrial({ world, marks, story, nowMs }: Trial, headline: string): string {
  const nodes = world.indices.map((node) => `n${node + 1}`);
  const programs = [...new Set(story.stretches.map(({ who }) => who))].toSorted().slice(0, maxLanes);
  const endMs = Math.max(nowMs, 1);
  const lives: Lives = { nodes, marks, endUs: endMs * 1000 };
  const left = gutterOf([...nodes, ...programs]) + 10;
  const right = width - 22;
  const layout: LaneLayout = {
    left,
    right,
    lanesTop,
    laneHeight,
    lanesBottom: lanesTop + nodes.length * laneStep - 4,
    laneTop: (lane) => lanesTop + lane * laneStep,
    x: (atUs) => left + (Math.min(atUs, lives.endUs) / lives.endUs) * (right - left),
    time: seconds,
  };
  const bottom = layout.laneTop(nodes.length + programs.length);
  const rows = story.table();
  const height = bottom + 50 + rows.length * rowHeight;
  const parts = [
    hint(headline),
    element('style', {}, style),
    definitions,
    element('rect', { class: 'paper', width, height }),
    text(16, 32, 'node', cut(headline, 125)),
    ...[...nodes, ...programs].map((_, lane) => drawGround(layout, lane)),
    drawTicks({ fromMs: 0, toMs: endMs, width: right + 2, time: (atMs) => `${Math.round(atMs) / 1000} s` }, left, lanesTop, bottom),
    ...partitionsOf(marks, nodes.length, lives.endUs).map((partition) => drawPartition(partition, lives, layout)),
    ...nodes.map((_, node) => drawLane(lives, layout, node, false)),
    ...programs.map((name, at) => drawProgram(name, story.stretches, layout, layout.laneTop(nodes.length + at))),
    element('line', { class: 'broken', x1: right, x2: right, y1: lanesTop - 6, y2: bottom }, hint(`fails at ${seconds(lives.endUs)}`)),
    ...rows.map((row, at) => text(16, bottom + 48 + at * rowHeight, 'row', row, { 'xml:space': 'preserve' })),
  ];
  return element(
    'svg',
    { xmlns: 'http://www.w3.org/2000/svg', viewBox: `0 0 ${width} ${height}`, width, height, role: 'img' },
    parts.join('\n'),
  );
}

/** Draws the calls of a process's handlers, and below them its faults. A label is left out where it has no room. */
function drawProgram(name: string, stretches: readonly Stretch[], { left, x, time }: LaneLayout, top: number): string {
  /** The positions up to which each track has bars, and labels. */
  const tracks = Array.from({ length: maxTracks + 1 }, () => ({ bars: 0, labels: 0 }));
  const drawn = stretches
    .filter(({ who }) => who === name)
    .map(({ label, fromMs, toMs = Infinity, outcome }) => {
      const from = x(fromMs * 1000);
      const length = Math.max(4, x(toMs * 1000) - from);
      const free = tracks.slice(0, maxTracks).findIndex(({ labels, bars }) => Math.max(labels, bars) <= from);
      const at = outcome === 'fault' ? maxTracks : Math.max(0, free);
      const track = tracks[at];
      // Thousands of quick tasks would be drawn over each other.
      if (track === undefined || (outcome === 'success' && from + length < track.bars + 1)) return '';
      const y = top + 2 + at * 14;
      const words = `${label} ${outcomes[outcome]}, from ${time(fromMs * 1000)}`;
      const bar = element('rect', { class: `w-${outcome}`, x: from, y, width: length, height: 12, rx: 2 }, hint(words));
      track.bars = Math.max(track.bars, from + length);
      if (from < track.labels) return bar;
      track.labels = from + 6 + widthOf(label);
      return bar + text(from + 6, y + 10, outcome !== 'fault' && length > widthOf(label) ? 'w-name' : 'small', label);
    });
  return text(left - 14, top + 28, 'node end', shortName(name)) + drawn.join('');
}
