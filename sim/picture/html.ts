import { element, escape, seconds } from './markup.ts';
import type { Recording } from './recording.ts';
import { wordsOf } from './story.ts';
import { drawSvg } from './svg.ts';

/** Maximum number of rows in the list of events. */
const maxRows = 2000;

/** Draws a run as a standalone HTML page: the picture, to zoom and drag, and a list of events. */
export function drawHtml(recording: Recording): string {
  const { scenario, seed, verdict, nodes, marks, violation } = recording;
  const rows = marks.flatMap((mark) => {
    const words = wordsOf(mark, nodes);
    return words === undefined ? [] : [{ atUs: mark.atUs, node: mark.kind === 'heal' ? '' : (nodes[mark.node] ?? ''), words }];
  });
  if (violation !== undefined) {
    const { atUs, node, invariant, text } = violation;
    rows.push({ atUs, node: nodes[node ?? -1] ?? '', words: `${invariant}: ${text}` });
  }
  // The last events matter most, so too many rows are cut at the beginning.
  const shown = rows.slice(-maxRows);
  const table = shown.map(({ atUs, node, words }) =>
    element('tr', {}, `<td>${seconds(atUs)}</td><td>${escape(node)}</td><td>${escape(words)}</td>`),
  );
  const count = shown.length === rows.length ? `${rows.length} events` : `the last ${shown.length} of ${rows.length} events`;
  return `<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"/><title>${escape(`${scenario}, seed ${seed}: ${verdict}`)}</title><style>${pageStyle}</style></head>
<body><div id="picture">${drawSvg(recording)}</div>
<p>Scroll to zoom, drag to move, double-click to see all. ${count}, without messages and applied entries:</p>
<table><tbody>
${table.join('\n')}
</tbody></table>
<script>${script}</script></body></html>
`;
}

const pageStyle = `
:root{color-scheme:light dark}body{margin:0;font:14px Inter,"Segoe UI",Arial,sans-serif;background:#fdfdfb;color:#3b4252}
#picture{overflow:hidden;cursor:grab;touch-action:none}#picture svg{display:block;width:100%;height:auto;user-select:none}
p{margin:12px 24px}table{margin:0 24px 24px;border-collapse:collapse}td{padding:2px 16px 2px 0}td:first-child{text-align:right;font-variant-numeric:tabular-nums}
tr:hover{background:#8883}@media (prefers-color-scheme:dark){body{background:#12151c;color:#c3c9d6}}`;

const script = `
const svg = document.querySelector('#picture svg');
const whole = svg.viewBox.baseVal;
const all = { x: whole.x, y: whole.y, width: whole.width, height: whole.height };
let view = { ...all };
const show = () => svg.setAttribute('viewBox', [view.x, view.y, view.width, view.height].join(' '));
svg.addEventListener('wheel', (event) => {
  event.preventDefault();
  const box = svg.getBoundingClientRect();
  const factor = Math.min(Math.max(view.width * Math.exp(event.deltaY / 500), all.width / 200), all.width) / view.width;
  const u = (event.clientX - box.left) / box.width, v = (event.clientY - box.top) / box.height;
  view = { x: view.x + u * view.width * (1 - factor), y: view.y + v * view.height * (1 - factor), width: view.width * factor, height: view.height * factor };
  show();
}, { passive: false });
svg.addEventListener('pointermove', (event) => {
  if (event.buttons !== 1) return;
  const scale = view.width / svg.getBoundingClientRect().width;
  view.x -= event.movementX * scale;
  view.y -= event.movementY * scale;
  show();
});
svg.addEventListener('dblclick', () => { view = { ...all }; show(); });
`;
