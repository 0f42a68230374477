import { drawLane, drawPartition } from './lane.ts';
import type { LaneLayout, Lives } from './layout.ts';
import { element, gutterOf, hint, picture, shortName, text, widthOf } from './markup.ts';
import { partitionsOf } from './spans.ts';

/** A span of real time in Unix milliseconds, and the room to draw it. */
export interface Window {
  readonly fromMs: number;
  readonly toMs: number;
  readonly width: number;
  /** Converts a time to words, such as `14:05:10`. */
  readonly time: (atMs: number) => string;
}

/** One attempt of an agent. */
export interface WorkBar {
  readonly task: string;
  readonly fromMs: number;
  readonly toMs: number;
  readonly outcome: 'running' | 'success' | 'failure' | 'other';
}

export const workStyle = `
.unknown{fill:transparent;stroke:#9aa2b3;stroke-dasharray:3 3}
.w-running{fill:#77aadd}.w-success{fill:#7ccbb0}.w-failure{fill:#ee8866}.w-other{fill:#c3c8d2}.w-name{font-size:11px;fill:#10141c;pointer-events:none}`;

const outcomes = { running: 'is running', success: 'succeeded', failure: 'failed', other: 'was returned' };
const tickStepsMs = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600].map((seconds) => seconds * 1000);
/** Attempts of one agent that are drawn side by side. Further ones overlap. */
const maxTracks = 4;
const trackHeight = 20;

/** Draws the lanes of real nodes like those of a simulated run. Time 0 of the marks is the beginning of the window. */
export function drawLeaders(lives: Lives, window: Window): string {
  const { nodes, marks, endUs } = lives;
  const left = gutterOf(nodes);
  const right = window.width - 2;
  const lanesTop = 22;
  const laneHeight = 40;
  const layout: LaneLayout = {
    left,
    right,
    lanesTop,
    laneHeight,
    lanesBottom: lanesTop + nodes.length * laneHeight + 6,
    laneTop: (node) => lanesTop + node * laneHeight,
    x: (atUs) => left + (atUs / Math.max(endUs, 1)) * (right - left),
    time: (atUs) => window.time(window.fromMs + atUs / 1000),
  };
  const parts = [
    drawTicks(window, left, lanesTop, layout.lanesBottom),
    ...partitionsOf(marks, nodes.length, endUs).map((partition) => drawPartition(partition, lives, layout)),
    ...nodes.map((_, node) => drawLane(lives, layout, node, false)),
  ];
  const leaders = marks.filter(({ kind }) => kind === 'leader').map(({ node, x }) => `${nodes[node] ?? ''} leads term ${x}`);
  return picture(window.width, layout.lanesBottom + 22, [...new Set(leaders)].slice(-12).join('; ') || 'No leader', parts.join(''));
}

/** Draws a lane for each agent, and a bar for each of its attempts. A bar has the id of its task as `data-task`. */
export function drawWork(lanes: readonly { readonly name: string; readonly bars: readonly WorkBar[] }[], window: Window): string {
  const { fromMs, toMs, width, time } = window;
  const left = gutterOf(lanes.map(({ name }) => name));
  const x = (atMs: number): number => left + (Math.max(0, atMs - fromMs) / (toMs - fromMs)) * (width - 2 - left);
  let top = 4;
  const drawn = lanes.map(({ name, bars }) => {
    /** The time and the position at which each track is free. */
    const ends: { atMs: number; x: number }[] = [];
    const boxes = bars
      .toSorted((a, b) => a.fromMs - b.fromMs)
      .map(({ task, fromMs: beganMs, toMs: endedMs, outcome }) => {
        const free = ends.findIndex(({ atMs }) => atMs <= beganMs);
        const track = free < 0 ? Math.min(ends.length, maxTracks - 1) : free;
        const from = x(beganMs);
        const length = Math.max(2, x(endedMs) - x(beganMs) - 1);
        // Thousands of quick tasks would be drawn over each other.
        if (outcome === 'success' && from + length < (ends[track]?.x ?? 0) + 1) return '';
        ends[track] = { atMs: endedMs, x: from + length };
        const box = { class: `w-${outcome}`, x: from, y: top + 4 + track * trackHeight, width: length, height: trackHeight - 2, rx: 3 };
        const label = widthOf(task) + 6 < length ? text(from + 6, box.y + 13, 'w-name', task) : '';
        return element('rect', { ...box, 'data-task': task }, hint(`${task} ${outcomes[outcome]}, began at ${time(beganMs)}`)) + label;
      });
    const height = Math.max(1, ends.length) * trackHeight + 6;
    const ground = element('rect', { class: 'lane', x: left, y: top, width: width - left, height, rx: 5 });
    const label = text(left - 12, top + 17, 'node end', shortName(name));
    top += height + 6;
    return label + ground + boxes.join('');
  });
  return picture(width, top + 20, `Work of ${lanes.length} agents since ${time(fromMs)}`, drawTicks(window, left, 0, top) + drawn.join(''));
}

/** Draws the lines and times of the axis. */
export function drawTicks({ fromMs, toMs, width, time }: Window, left: number, top: number, bottom: number): string {
  const scale = (width - 2 - left) / (toMs - fromMs);
  const stepMs = tickStepsMs.find((each) => each * scale >= 84) ?? toMs - fromMs;
  const ticks: string[] = [];
  for (let atMs = Math.ceil(fromMs / stepMs) * stepMs; atMs <= toMs; atMs += stepMs) {
    const at = left + (atMs - fromMs) * scale;
    ticks.push(element('line', { class: 'grid', x1: at, x2: at, y1: top, y2: bottom }));
    if (at < width - 28) ticks.push(text(at, bottom + 15, 'small mid', time(atMs)));
  }
  return ticks.join('');
}
