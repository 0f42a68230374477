import { element, hint, picture, text } from './markup.ts';

/** The ballots of a vote, as `/v1/votes` has them. `choice` is null for an abstention. */
export interface Tally {
  readonly n: number;
  /** Ballots that an option needs. */
  readonly minSupport: number;
  readonly options: readonly string[];
  readonly ballots: readonly { readonly node: string; readonly choice: string | null }[];
}

export const ballotsStyle = `
.b-ballot{fill:#14866d}.b-other{fill:#c8562b}.b-quorum{stroke:#161b26;stroke-width:1.5}
@media (prefers-color-scheme:dark){.b-ballot{fill:#45c4a0}.b-other{fill:#ee8866}.b-quorum{stroke:#f2f4f8}}`;

const rowHeight = 42;

/** Draws a bar for each option, with a segment for each member, and a line where it has enough ballots. */
export function drawBallots({ n, minSupport, options, ballots }: Tally, width: number): string {
  const step = width / n;
  const gap = Math.min(4, step / 4);
  const counts = options.map((option) => ballots.filter(({ choice }) => choice === option));
  const bars = options.map((option, i) => {
    const y = i * rowHeight;
    const own = counts[i] ?? [];
    const segments = Array.from({ length: n }, (_, at) => {
      const node = own[at]?.node;
      const box = { x: at * step, y: y + 21, width: step - gap, height: 12, rx: 3 };
      return node === undefined
        ? element('rect', { ...box, class: 'lane' })
        : element('rect', { ...box, class: option === 'reject' ? 'b-other' : 'b-ballot' }, hint(`${node}: ${option}`));
    });
    const x = minSupport * step - gap / 2;
    const most = Math.max(8, Math.floor((width - 110) / 7.5));
    const name = option.length > most ? `${option.slice(0, most - 1)}…` : option;
    return [
      text(0, y + 14, 'node', name),
      text(width - gap, y + 14, 'sub end', `has ${own.length}, needs ${minSupport}`),
      ...segments,
      element('line', { class: 'b-quorum', x1: x, x2: x, y1: y + 18, y2: y + 36 }),
    ].join('');
  });
  const label = `${options.map((option, i) => `${option}: ${counts[i]?.length ?? 0}`).join(', ')}; ${minSupport} of ${n} are needed`;
  return picture(width, options.length * rowHeight, label, bars.join(''));
}
