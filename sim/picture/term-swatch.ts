import { element } from './markup.ts';
import { termColour } from './style.ts';

const terms = [1, 2, 3, 4];
const width = 22;

/** Draws the sign of a legend for bars that have their term's colour. A single colour would mislead. */
export const drawTermSwatch = (x: number, y: number, height: number, more: Readonly<Record<string, string>> = {}): string =>
  terms
    .map((term, i) =>
      element('rect', { ...more, x: x + (i * width) / terms.length, y, width: width / terms.length, height, fill: termColour(term) }),
    )
    .join('');
