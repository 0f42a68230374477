import { setTimeout as sleep } from 'node:timers/promises';
import type { Draws } from './draws.ts';
import type { Reach, Split } from './answers.ts';
import { until } from '../../../support/polling.ts';
import type { Cable } from '../../../support/processes/cable.ts';
import type { Reader } from './reader.ts';
import { nodeNames, type SecureCluster } from './secure-cluster.ts';
import type { Work } from './work.ts';

export interface Scene {
  readonly cluster: SecureCluster;
  /** The node that serves the page, through the cable. */
  readonly own: string;
  readonly cable: Cable;
  readonly reader: Reader;
  readonly work: Work;
  readonly random: Draws;
}

const othersThan = (...nodes: readonly string[]): string[] => nodeNames.filter((node) => !nodes.includes(node));
const sidesText = (sides: readonly (readonly string[])[]): string =>
  sides
    .map((side) => side.toSorted().join(' '))
    .toSorted()
    .join(' | ');

/** Waits until the page's node has this state, and returns a time at which its record of the fault was open. */
async function stateIs({ cluster, own }: Scene, state: Reach['state']): Promise<number> {
  await until(`the state ${state}`, async () => (await cluster.ask<Reach>(own, 'GET', 'partition'))?.state === state || undefined);
  return Date.now();
}

/** What the test did: the leadership before, the nodes that it has parted from the others, and a time during the fault. */
interface Deed {
  readonly before: { readonly leader: string; readonly term: number };
  readonly side: readonly string[];
  readonly duringMs: number;
}

/** Returns the leadership of a calm cluster, in which the page's node follows. */
function otherLeader({ cluster, own }: Scene): ReturnType<SecureCluster['leadership']> {
  return until('another leader', async () => {
    const found = await cluster.leadership();
    if (found.leader === own) await cluster.ask(own, 'POST', 'leader/transfer', {});
    return found.leader === own ? undefined : found;
  });
}

/** Waits for the heal, and compares its report with the fault, in the command and on the page. */
async function judgeReport(scene: Scene, fault: string, { before, side, duringMs }: Deed): Promise<Split> {
  const { cluster, own, reader } = scene;
  const after = await cluster.leadership();
  const split = await until('the report', async () => {
    const { items } = JSON.parse(await cluster.command(own, 'partition', 'history', '--output=json')) as { items: Split[] };
    // A busy machine may cause a split of its own afterwards.
    const last = items.findLast(({ startMs }) => startMs <= duringMs);
    return last?.report ? last : undefined;
  });
  const { leaderBefore, termBefore, leaderAfter, termAfter } = split.report ?? {};
  const found = `${leaderBefore} ${termBefore}, ${leaderAfter} ${termAfter}, ${sidesText(split.sides)}`;
  const done = `${before.leader} ${before.term}, ${after.leader} ${after.term}, ${sidesText([side, othersThan(...side)])}`;
  reader.note(`The report of ${fault} has ${done}`, found === done, found);
  const leaders =
    before.term === after.term
      ? `${before.leader} stayed, term ${before.term}`
      : `${before.leader} led term ${before.term}, and ${after.leader} took term ${after.term}`;
  await reader.go(`/splits/${split.id}`);
  await reader.says(`Splits after ${fault}`, leaders);
  return split;
}

async function killLeader(scene: Scene): Promise<void> {
  const { cluster, reader, random } = scene;
  const before = await otherLeader(scene);
  await reader.go('/cluster');

  await cluster.kill(before.leader);
  const duringMs = await stateIs(scene, 'majority');
  await reader.says('Cluster without its leader', new RegExp(`${before.leader} ((?!node-).)*not heard unknown unknown`));
  await sleep(random.below(1000));
  cluster.start(before.leader);

  await judgeReport(scene, 'a killed leader', { before, side: [before.leader], duringMs });
}

async function splitEvenly(scene: Scene): Promise<void> {
  const { cluster, own, reader, random } = scene;
  const before = await cluster.leadership();
  const side = [own, random.pick(othersThan(own))];
  await reader.go('/now');

  const earliestMs = performance.now();
  const heal = await cluster.split(side);
  const cutMs = performance.now();
  const duringMs = await stateIs(scene, 'no_quorum');
  await reader.says('Now in an even split', 'No side of the split has a majority.');
  const advice = await cluster.command(own, 'kv', 'put', 'refused', 'write', '--timeout=1s').catch(String);
  reader.note('The advice for a refused write names the split', advice.includes('the network is split'), advice);
  await sleep(random.below(1500));
  const leastMs = performance.now() - cutMs;
  heal();
  await cluster.leadership();
  // A node counts from the last frame, which is at most a heartbeat before the cut.
  const mostMs = performance.now() - earliestMs + 100;

  const { writesPausedMs = 0 } = await judgeReport(scene, 'an even split', { before, side, duringMs });
  const isBetween = leastMs - 100 <= writesPausedMs && writesPausedMs <= mostMs + 100;
  reader.note(`Writes paused for ${Math.round(leastMs)} to ${Math.round(mostMs)} ms`, isBetween, writesPausedMs);
  await reader.says('Splits has the pause', /Writes paused [\d.]+ s while no side had a majority/);
}

async function castLate(scene: Scene): Promise<void> {
  const { cluster, own, reader, work, random } = scene;
  const before = await otherLeader(scene);
  const vote = await work.openVote();
  for (const node of othersThan(own)) await cluster.send(node, 'GET', `votes/${vote}`);
  const choice = random.pick(['approve', 'reject']);
  await reader.go(`/decisions/${vote}`);

  const heal = await cluster.split([own]);
  const duringMs = await stateIs(scene, 'minority');
  await cluster.cast(own, vote, choice);
  await reader.says('A vote at a node that is cut off', 'counts only if it reaches the others');
  for (const node of othersThan(own)) await cluster.cast(node, vote, 'approve');
  for (const node of othersThan(own)) await cluster.outcomeOf(node, vote);
  heal();

  await reader.says('A late ballot', 'decided: approve', `${own} ${choice}, which came too late`);
  const text = await cluster.command(own, 'vote', 'get', vote);
  reader.note('`vote get` names the late ballot', text.includes('came too late'), text);
  await judgeReport(scene, 'a follower that was cut off', { before, side: [own], duringMs });
}

async function restartOwnNode({ cluster, own, reader }: Scene): Promise<void> {
  await reader.go('/cluster');

  await cluster.kill(own);
  await reader.says('A page without its node', `${own} does not answer.`);
  cluster.start(own);
  await cluster.leadership();
  await reader.reload();

  await reader.draws('The time before a restart', new RegExp(`${own} unknown from`));
}

/** The page reads an open vote again each second, so one of its requests meets the pause. */
export async function pauseOwnNode({ cluster, own, reader, work }: Scene): Promise<void> {
  const vote = await work.openVote();
  await reader.go(`/decisions/${vote}`);
  await reader.says('An open vote', 'Ballots');

  cluster.signal(own, 'SIGSTOP');
  await sleep(10_000);
  cluster.signal(own, 'SIGCONT');
  await cluster.leadership();
  for (const node of othersThan(own)) await cluster.cast(node, vote, 'reject');
  const outcome = await cluster.outcomeOf(own, vote);

  await reader.says('A vote after a pause of the node', `decided: ${outcome}`);
}

/** Each fault ends before its function does. */
export const faults: readonly ((scene: Scene) => Promise<void>)[] = [killLeader, splitEvenly, castLate, restartOwnNode];
