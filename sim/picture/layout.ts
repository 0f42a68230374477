import type { Mark } from '../trace.ts';
import { seconds } from './markup.ts';

/** The lives of some nodes, from time 0 to the end. */
export interface Lives {
  readonly nodes: readonly string[];
  readonly endUs: number;
  /** Sorted by time. */
  readonly marks: readonly Mark[];
}

/** Positions of the lanes in pixels. */
export interface LaneLayout {
  /** Edges of the time axis. */
  readonly left: number;
  readonly right: number;
  readonly lanesTop: number;
  readonly lanesBottom: number;
  readonly laneHeight: number;
  readonly laneTop: (node: number) => number;
  /** Converts a time to a horizontal position. */
  readonly x: (atUs: number) => number;
  /** Converts a time to words. */
  readonly time: (atUs: number) => string;
}

/** Positions of a whole run's picture in pixels. */
export interface Layout extends LaneLayout {
  readonly width: number;
  readonly height: number;
  readonly commitTop: number;
  readonly commitHeight: number;
  readonly axisY: number;
  readonly legendY: number;
  readonly endUs: number;
}

const laneHeight = 54;
const laneGap = 12;

/** The width of a picture, and the room around its lanes. */
interface Margins {
  readonly width: number;
  readonly left: number;
  readonly right: number;
  readonly top: number;
}

const standalone: Margins = { width: 1400, left: 72, right: 64, top: 112 };

export function layoutOf({ nodes, endUs, violation }: Lives & { readonly violation?: object }, margins = standalone): Layout {
  const { width, left, top } = margins;
  const right = width - margins.right;
  // The flag of a violation needs a row of its own.
  const lanesTop = violation === undefined ? top : top + 38;
  const lanesBottom = lanesTop + nodes.length * (laneHeight + laneGap) - laneGap;
  const commitTop = lanesBottom + 18;
  const commitHeight = 84;
  const axisY = commitTop + commitHeight + 4;
  const scale = (right - left) / Math.max(endUs, 1);
  return {
    width,
    height: axisY + 72,
    left,
    right,
    lanesTop,
    lanesBottom,
    laneHeight,
    commitTop,
    commitHeight,
    axisY,
    legendY: axisY + 50,
    endUs,
    laneTop: (node) => lanesTop + node * (laneHeight + laneGap),
    x: (atUs) => left + atUs * scale,
    time: seconds,
  };
}
