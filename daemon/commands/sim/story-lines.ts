import type { Episode, Story, ToldFault } from '../../../sim/story/story.ts';
import { repairPhrases } from '../../../src/contract/repairs.ts';
import { secondsText } from '../../../src/core/text.ts';

/** Lines for the episodes, so that the whole output fits one screen. */
const screenLines = 21;
/** Faults and later leaders that are named in one episode. */
const maxNamed = 3;
const indent = ' '.repeat(8);

export const timeText = (ms: number): string => (ms < 1000 ? `${Math.round(ms)} ms` : secondsText(ms));
const at = (atMs: number, words: string): string => `${secondsText(atMs).padStart(indent.length - 2)}  ${words}`;

/** Tells a run, episode by episode. Unless `isVerbose`, it leaves out what a screen has no room for, and says so. */
export function storyLines(story: Story, isVerbose: boolean): string[] {
  const { episodes, otherFaults, end } = story;
  const blocks = episodes.map((episode) => episodeLines(episode, story, isVerbose ? Infinity : maxNamed));
  const linesOf = (count: number): number => blocks.slice(0, count).flat().length;
  const shown = isVerbose ? blocks : blocks.filter((_, i) => linesOf(i + 1) <= screenLines);
  const isSpaced = isVerbose || linesOf(blocks.length) + blocks.length <= screenLines;
  const untold = episodes.slice(shown.length).flatMap(({ faults }) => faults).length;
  const others = Object.entries(otherFaults).map(([kind, count]) => (count === 1 ? kind : `${kind} ${count} times`));
  return [
    ...shown.flatMap((block) => (isSpaced ? [...block, ''] : block)),
    ...(untold === 0 ? [] : [`${indent}… and ${untold} more; --verbose tells all`]),
    ...(episodes.length === 0 ? [`${indent}no split or crash happened`] : []),
    ...(others.length === 0 ? [] : [`${indent}other faults: ${others.join(', ')}`]),
    ...(end === undefined ? [] : [at(end.atMs, endText(end.cutOff))]),
  ];
}

const endText = (cutOff: readonly string[]): string =>
  cutOff.length === 0 ? 'the scenario ends' : `the scenario ends; as a last check, the others must recover without ${cutOff.join(' ')}`;

function episodeLines(episode: Episode, { nodes, isWatched }: Story, most: number): string[] {
  const [first, ...later] = episode.faults;
  const unnamed = later.slice(most - 1);
  const untilMs = unnamed.reduce((last, { atMs, forMs }) => Math.max(last, atMs + forMs), 0);
  return [
    at(first.atMs, `${faultText(first)}; ${isWatched ? detectionText(episode) : 'the detector is off'}`),
    ...later.slice(0, most - 1).map((fault) => at(fault.atMs, `and ${faultText(fault)}`)),
    ...(unnamed.length === 0 ? [] : [`${indent}… and ${unnamed.length} more until ${secondsText(untilMs)}; --verbose tells all`]),
    `${indent}${leadersText(episode, most)}; ${servingText(episode, nodes)}`,
    `${indent}${healText(episode)}`,
  ];
}

const faultText = ({ fault, forMs }: ToldFault): string => (forMs === 0 ? fault : `${fault} for ${timeText(forMs)}`);

const detectionText = ({ detected }: Episode): string =>
  detected === undefined ? 'not detected' : `detected after ${timeText(detected.afterMs)} as ${detected.class}`;

function leadersText({ leaderBefore, leadersAfter, serving, isOver }: Episode, most: number): string {
  const before = `${leaderBefore ?? 'no node'} led`;
  if (leadersAfter.length > most) return `${before}, then came ${leadersAfter.length} elections`;
  const after = leadersAfter.map(({ node, atMs }, i) => {
    const isAgain = node === (leadersAfter[i - 1]?.node ?? leaderBefore);
    return `${node}${isAgain ? ' again' : ''} from ${secondsText(atMs)}`;
  });
  if (after.length > 0) return `${before}, then ${after.join(', ')}`;
  if (leaderBefore === undefined) return before;
  return isOver || serving.length > 0 ? `${leaderBefore} stayed leader` : `${before}, then no node`;
}

function servingText({ serving, writesPausedMs, faults }: Episode, nodes: readonly string[]): string {
  const pause = writesPausedMs === 0 ? 'writes did not pause' : `writes paused for ${timeText(writesPausedMs)}`;
  const side = serving.length === 0 ? 'no node' : serving.length === nodes.length ? 'all nodes' : serving.join(' ');
  return `${side} served${faults.length > 1 ? ' at the end' : ''}; ${pause}`;
}

function healText({ healed, isOver, detected }: Episode): string {
  if (healed !== undefined) return `healed in ${timeText(healed.durationMs)}: ${repairPhrases(healed).join(', ') || 'nothing to repair'}`;
  if (!isOver) return 'not healed before the scenario ended';
  return detected === undefined ? 'no node saw a split, so there is no heal report' : 'healed, but no node has kept a report';
}
