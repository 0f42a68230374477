import { glyphs } from './glyphs.ts';
import { layoutOf, type Layout } from './layout.ts';
import { element, escape, hint, short, text, widthOf } from './markup.ts';
import type { Recording } from './recording.ts';
import type { Mark } from '../trace.ts';
import { drawRunLanes, hasMessageLines } from './run-lanes.ts';
import { styleSheet } from './style.ts';
import { drawTermSwatch } from './term-swatch.ts';
import { isFailure } from '../run.ts';

/**
 * Draws a run as a standalone SVG without scripts, fonts or external resources. The same recording gives the same
 * bytes.
 */
export function drawSvg(recording: Recording): string {
  const layout = layoutOf(recording);
  const parts = [
    hint(`${recording.scenario}, seed ${recording.seed}: ${recording.verdict}`),
    element('style', {}, styleSheet),
    element('rect', { class: 'paper', width: layout.width, height: layout.height }),
    drawHeader(recording, layout),
    drawRunLanes(recording, layout),
    drawLegend(recording.marks, layout, hasMessageLines(recording)),
  ];
  const { width, height } = layout;
  const frame = { xmlns: 'http://www.w3.org/2000/svg', viewBox: `0 0 ${short(width)} ${short(height)}`, width, height, role: 'img' };
  return element('svg', frame, parts.join('\n'));
}

function drawHeader({ title, seed, scenario, verdict, facts, endUs }: Recording, { left, right }: Layout): string {
  const pill = verdict.toUpperCase();
  const width = widthOf(pill) * 1.2 + 24;
  const words = [...facts, `${(endUs / 1_000_000).toFixed(1)} s simulated`].join('  ·  ');
  return [
    element('rect', { class: isFailure(verdict) ? 'bad' : 'ok', x: right - width, y: 18, width, height: 26, rx: 13 }),
    text(right - width / 2, 36, 'pill', pill),
    element(
      'text',
      { x: left, y: 38, class: 'title' },
      `${escape(`${scenario} · seed ${seed}`)}${element('tspan', { class: 'sub', dx: 14, 'font-weight': 400 }, escape(title))}`,
    ),
    text(left, 61, 'sub', words),
  ].join('');
}

/** Draws the legend. Symbols that occur only in some runs are explained only there. */
function drawLegend(marks: readonly Mark[], { left, legendY: y }: Layout, drawsMessages: boolean): string {
  const box = (of: Readonly<Record<string, string>>, height = 12): string =>
    element('rect', { ...of, x: 0, y: -height + 1, width: 22, height, rx: 2 });
  const kinds = new Set(marks.map(({ kind, atUs }) => (kind === 'start' && atUs === 0 ? '' : kind)));
  const entries: readonly (readonly [sign: string, words: string, kind?: string])[] = [
    [drawTermSwatch(0, -13, 16), 'leader; each term has its colour'],
    [drawTermSwatch(0, -11, 12, { class: 'band' }), 'not leading'],
    [box({ class: 'down' }, 6), 'down', 'crash'],
    [box({ fill: 'url(#paused)' }), 'paused', 'pause'],
    [box({ class: 'strip' }), 'links cut', 'cut'],
    [glyphs.crash(11, -5), 'crash', 'crash'],
    [glyphs.start(11, -5), 'restart', 'start'],
    [glyphs.clock(11, -5), 'clock jump', 'clock'],
    [glyphs.snapshot(11, -5), 'snapshot', 'snapshot'],
    [glyphs.disk(11, -5), 'disk fault', 'disk'],
    drawsMessages
      ? [element('line', { class: 'message', x1: 0, x2: 22, y1: -9, y2: 0 }), 'message']
      : [element('path', { class: 'traffic', d: 'M0 0V-3H5V-8H10V-5H16V-10H22V0Z' }), 'messages received'],
    [element('path', { class: 'commit', d: 'M0 -1H8V-6H15V-10H22' }), 'highest applied'],
  ];
  let at = left;
  const shown = entries.filter(([, , kind]) => kind === undefined || kinds.has(kind));
  const drawn = shown.map(([sign, words]) => {
    const here = element('g', { transform: `translate(${short(at)} ${short(y)})` }, `${sign}${text(28, 0, 'small', words)}`);
    at += 48 + widthOf(words) * 0.9;
    return here;
  });
  return drawn.join('');
}
