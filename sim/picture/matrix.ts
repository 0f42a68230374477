import { element, gutterOf, hint, picture, shortName, text, widthOf } from './markup.ts';

/** One node's report of the nodes that it hears, as `/v1/partition` has it. */
export interface HearingRow {
  readonly node: string;
  readonly fresh: boolean;
  readonly hears: readonly string[];
  readonly leader?: string | undefined;
  readonly term: number;
}

export const matrixStyle = `
.m-hears{fill:#dcefe7}.m-dot{fill:#14866d}.m-deaf{fill:#fbe3e4}.m-leads{fill:#77aadd}.m-self{fill:#8881}.m-unknown{fill:none;stroke:#9aa2b3;stroke-dasharray:3 3}
@media (prefers-color-scheme:dark){.m-hears{fill:#173a30}.m-dot{fill:#45c4a0}.m-deaf{fill:#4a2028}.m-unknown{stroke:#5a6478}}`;

const words = { hears: 'hears', deaf: 'does not hear', unknown: 'has not said lately whether it hears' };

/** Draws which node (row) hears which (column). The diagonal shows the leader. Each state has a shape of its own. */
export function drawMatrix(rows: readonly HearingRow[], width: number): string {
  const names = rows.map(({ node }) => node);
  const left = gutterOf(names);
  const step = Math.max(12, Math.min(68, Math.floor((width - left) / Math.max(1, rows.length))));
  const isSlanted = names.some((name) => widthOf(shortName(name)) > step);
  const top = isSlanted ? left - 10 : 24;
  const heads = names.map((name, i) => {
    const x = left + (i + 0.5) * step;
    const y = top - 9;
    return text(
      x,
      y,
      isSlanted ? 'sub' : 'sub mid',
      shortName(name),
      isSlanted ? { transform: `rotate(-90 ${x} ${y}) translate(0 4)` } : {},
    );
  });
  const lines = rows.map((row, i) => {
    const y = top + i * step;
    const cells = names.map((peer, j) => drawCell(row, peer, left + j * step, y, step));
    return text(left - 12, y + step / 2 + 4, 'node end', shortName(row.node)) + cells.join('');
  });
  const lost = rows.flatMap(({ node, fresh, hears }) =>
    fresh
      ? names.filter((peer) => peer !== node && !hears.includes(peer)).map((peer) => `${node} does not hear ${peer}`)
      : `no news of ${node}`,
  );
  const label = lost.length === 0 ? 'Every node hears every other' : lost.slice(0, 12).join('; ');
  return picture(left + step * rows.length, top + step * rows.length, label, [...heads, ...lines].join(''));
}

function drawCell({ node, fresh, hears, leader, term }: HearingRow, peer: string, x: number, y: number, step: number): string {
  const state = peer === node ? 'self' : !fresh ? 'unknown' : hears.includes(peer) ? 'hears' : 'deaf';
  const gap = step > 30 ? 3 : 1;
  const box = { x: x + gap, y: y + gap, width: step - 2 * gap, height: step - 2 * gap, rx: step / 7 };
  const cx = x + step / 2;
  const cy = y + step / 2;
  const r = Math.max(2, step / 12);
  if (state === 'self' && fresh && leader === node)
    return element(
      'g',
      {},
      hint(`${node} leads term ${term}`) +
        element('rect', { ...box, class: 'm-leads' }) +
        text(cx, cy + 4, 'onbar', step > 52 ? 'leader' : 'L'),
    );
  const sign =
    state === 'hears'
      ? element('circle', { class: 'm-dot', cx, cy, r })
      : state === 'deaf'
        ? element('path', { class: 'crash', d: `M${cx - r} ${cy - r}l${2 * r} ${2 * r}m0 ${-2 * r}l${-2 * r} ${2 * r}` })
        : '';
  return element(
    'g',
    {},
    hint(state === 'self' ? node : `${node} ${words[state]} ${peer}`) + element('rect', { class: `m-${state}`, ...box }) + sign,
  );
}
