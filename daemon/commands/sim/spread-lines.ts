import type { RunResult } from '../../../sim/run.ts';
import type { Episode } from '../../../sim/story/story.ts';
import { counted } from '../../../src/core/text.ts';
import { timeText } from './story-lines.ts';

/** Lines of a scenario that get a table of their own. More would not fit one screen. */
const maxTables = 2;
/** Different classes or serving sides that are named. */
const maxNamed = 4;

interface Seeded extends Episode {
  readonly seed: number;
  readonly nodes: number;
}

type Figure = readonly [name: string, of: (episode: Episode) => number | undefined, text: (value: number) => string];

const figures: readonly Figure[] = [
  ['writes paused for', ({ writesPausedMs }) => writesPausedMs, timeText],
  ['detected after', ({ detected }) => detected?.afterMs, timeText],
  ['healed in', ({ healed }) => healed?.durationMs, timeText],
  ['entries caught up', ({ healed }) => healed?.raft.caughtUpEntries, String],
  ['tasks requeued', ({ healed }) => healed?.tasks.requeued, String],
];

/** The spread of the stories' figures over several runs, for each line of the scenario or for all together. */
export function spreadLines(results: readonly RunResult[], isVerbose: boolean): string[] {
  const all = results.flatMap(({ seed, story }) => story.episodes.map((episode) => ({ ...episode, seed, nodes: story.nodes.length })));
  const lines = [...new Set(all.map(({ faults: [first] }) => first.line))];
  if (lines.includes(undefined) || lines.length > (isVerbose ? Infinity : maxTables)) return table('splits and crashes', all);
  return lines.flatMap((line = '') =>
    table(
      line,
      all.filter(({ faults: [first] }) => first.line === line),
    ),
  );
}

function table(title: string, episodes: readonly Seeded[]): string[] {
  const servedBy = ({ serving, nodes }: Seeded): string => `${serving.length} of ${nodes} nodes`;
  const unhealed = episodes.filter(({ isOver }) => !isOver).length;
  const row = ([name = '', ...cells]: readonly string[]): string => `  ${name.padEnd(19)}${cells.map((cell) => cell.padStart(9)).join('')}`;
  return [
    `${title}: ${counted(episodes.length, 'time')}${unhealed === 0 ? '' : `, ${unhealed} not healed before the scenario ended`}`,
    `  ${'class'.padEnd(19)}${tally(episodes.map(({ detected }) => detected?.class ?? 'not detected'))}`,
    `  ${'leader'.padEnd(19)}${tally(episodes.map(({ leadersAfter }) => (leadersAfter.length === 0 ? 'no election' : 'newly elected')))}`,
    `  ${'served by'.padEnd(19)}${tally(episodes.map(servedBy))}`,
    row(['', 'LEAST', 'MEDIAN', 'MOST', 'IN SEED']),
    ...figures.flatMap((figure) => spreadOf(figure, episodes)).map(row),
    '',
  ];
}

/** The least, the median and the highest value, and the seed of the last. Nothing if no episode has the figure. */
function spreadOf([name, of, text]: Figure, episodes: readonly Seeded[]): string[][] {
  const sorted = episodes
    .flatMap((episode) => {
      const value = of(episode);
      return value === undefined ? [] : [{ value, seed: episode.seed }];
    })
    .toSorted((a, b) => a.value - b.value || b.seed - a.seed);
  const picked = [0, sorted.length >> 1, -1].flatMap((place) => sorted.at(place) ?? []);
  return picked.length === 0 ? [] : [[name, ...picked.map(({ value }) => text(value)), String(picked.at(-1)?.seed)]];
}

/** Returns for example `complete (58), flapping (2)`, the most frequent first. */
function tally(words: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1);
  const sorted = [...counts].toSorted(([a, first], [b, second]) => second - first || (a < b ? -1 : 1));
  return [...sorted.slice(0, maxNamed).map(([word, count]) => `${word} (${count})`), ...(sorted.length > maxNamed ? ['…'] : [])].join(', ');
}
