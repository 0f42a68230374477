import { firstDifference, indicesOf, type LogOutline, rangesToShow, termIn, termsAt } from '../../src/contract/log-comparison.ts';
import { element, gutterOf, hint, picture, shortName, text, widthOf } from './markup.ts';
import { termColour } from './style.ts';

/** A node's log. If the log is not known, a `remark` says why. */
export interface LogRow {
  readonly node: string;
  readonly log: LogOutline | undefined;
  readonly remark: string;
}

/** An index, or the indices that are left out between two. */
type Column = number | 'gap';

export const logsStyle = `
.l-open{fill-opacity:.3;stroke:#3b4252;stroke-width:1.3;stroke-dasharray:3 2.5}.l-term{font-size:11px;font-weight:700;text-anchor:middle}
.l-differs{fill:#c81e3a}.l-replaced{fill:#10141c}
@media (prefers-color-scheme:dark){.l-open{stroke:#c3c9d6}.l-differs{fill:#ff5d78}}`;

const step = 26;
const rowHeight = 38;
const top = 26;

/**
 * Draws the logs as RaftScope does: a row for each node, and a box for each index with the colour and number of its
 * term. Uncommitted entries are dashed.
 */
export function drawLogs(rows: readonly LogRow[], width: number): string {
  const logs = rows.flatMap(({ log }) => log ?? []);
  const left = Math.max(gutterOf(rows.map(({ node }) => node)), 68);
  const columns = columnsOf(logs, Math.max(1, Math.floor((width - left - 8) / step)));
  const lines = rows.map((row, i) => {
    const y = top + i * rowHeight;
    const boxes = columns.map((column, j) => (row.log === undefined ? '' : drawBox(row.node, row.log, column, left + j * step, y)));
    const remark = row.log === undefined ? text(left + 2, y + 19, 'sub', row.remark) : text(left - 10, y + 28, 'small end', row.remark);
    return text(left - 10, y + (row.log && row.remark ? 14 : 19), 'node end', shortName(row.node)) + remark + boxes.join('');
  });
  return picture(width, top + rows.length * rowHeight, labelOf(rows, logs), drawHeads(columns, logs, left) + lines.join(''));
}

/** The longest ranges that fit. If none do, the oldest indices are left out. */
function columnsOf(logs: readonly LogOutline[], room: number): readonly Column[] {
  for (let length = room; ; length--) {
    const columns = rangesToShow(logs, length).flatMap((range, i): Column[] => [...(i === 0 ? [] : ['gap' as const]), ...indicesOf(range)]);
    if (columns.length <= room || length === 1) return columns.slice(-room);
  }
}

/** Numbers as many indices as have room, and underlines those at which the logs differ. */
function drawHeads(columns: readonly Column[], logs: readonly LogOutline[], left: number): string {
  const end = left + columns.length * step + 8;
  let freeFrom = 0;
  const heads = columns.map((column, j) => {
    if (column === 'gap') return '';
    const x = left + j * step;
    const bar = termsAt(logs, column).length > 1 ? element('rect', { class: 'l-differs', x, y: top - 7, width: step, height: 3 }) : '';
    const half = widthOf(String(column)) / 2;
    const middle = x + step / 2;
    if (middle - half < freeFrom || middle + half > end) return bar;
    freeFrom = middle + half + 4;
    return text(middle, top - 12, 'small mid', String(column)) + bar;
  });
  return heads.join('');
}

function drawBox(node: string, log: LogOutline, index: Column, x: number, y: number): string {
  const middle = x + step / 2;
  if (index === 'gap') return text(middle, y + 18, 'sub mid', '…');
  const box = { x: x + 1.5, y, width: step - 3, height: 28, rx: 3 };
  const term = termIn(log.terms, index);
  if (term === undefined && index > log.lastIndex) return element('rect', { ...box, class: 'lane' });
  if (term === undefined) return element('rect', { ...box, class: 'down' }, hint(`${node} has compacted index ${index}`));
  const isCommitted = index <= log.commitIndex;
  const before = termIn(log.replaced, index) ?? term;
  const history = before === term ? '' : `; it replaced an entry of term ${before}`;
  return element(
    'g',
    { 'data-entry': `${node} ${index}` },
    hint(`${node}, index ${index}: term ${term}, ${isCommitted ? 'committed' : 'uncommitted'}${history}`) +
      element('rect', { ...box, fill: termColour(term), ...(isCommitted ? {} : { class: 'l-open' }) }) +
      text(middle, y + 18, isCommitted ? 'onbar' : 'l-term', String(term)) +
      (before === term ? '' : element('path', { class: 'l-replaced', d: `M${x + step - 11} ${y + 1}h8.5v8.5z` })),
  );
}

function labelOf(rows: readonly LogRow[], logs: readonly LogOutline[]): string {
  const difference = firstDifference(logs);
  const ends = rows.map(({ node, log, remark }) =>
    log === undefined ? `${node}: ${remark}` : `${node} has committed ${log.commitIndex} of ${log.lastIndex}`,
  );
  return [difference === undefined ? 'No two logs differ' : `The logs differ from index ${difference} on`, ...ends.slice(0, 12)].join('; ');
}
