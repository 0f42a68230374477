import { execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { drawRound } from '../../daemon/bench/chaos-plan.ts';
import { faultText, inflict } from '../../daemon/bench/chaos.ts';
import type { Stage } from '../../daemon/bench/ha-scenarios.ts';
import { exitOf } from '../../daemon/bench/loops.ts';
import { floods, realFloods } from '../../sim/attacks/floods.ts';
import { defined } from '../../src/core/assert.ts';
import { posting } from '../../test/support/polling.ts';
import { askProbe } from './probing.ts';

/** The running cluster. Its `executable` is the later release. */
export interface Arena extends Stage {
  /** The executable that the nodes start with. */
  readonly earlier: string;
  readonly endpoints: readonly string[];
  readonly below: (bound: number) => number;
}

/** This node is never restarted by a fault, because a restart would hide a leak. */
export const witness = 1;

const flooder = fileURLToPath(new URL('../../test/support/attacks/flooder.js', import.meta.url));

const pick = <T>({ below }: Arena, among: readonly T[]): T => defined(among[below(among.length)], 'there is a choice');
const anyNode = ({ below, nodes }: Arena): number => 1 + below(nodes);
const otherNode = ({ below, nodes }: Arena): number => 2 + below(nodes - 1);
const directoryOf = async ({ cluster }: Stage, node: number): Promise<string> => dirname(await cluster.logOf(node));
const pidOf = async ({ cluster }: Stage, node: number): Promise<number> => defined((await cluster.nodes())[node - 1]?.pid, 'the node runs');

/** Sets how far the node's wall clock is off (probe.ts). Returns the bytes that it holds after a garbage collection. */
export async function probe(stage: Stage, node: number, offsetMs: number): Promise<number> {
  const directory = await directoryOf(stage, node);
  writeFileSync(`${directory}.clock`, String(offsetMs));
  return askProbe(await pidOf(stage, node), directory);
}

/** A round of `quorate bench chaos`. */
async function cutsAndKills(arena: Arena): Promise<string> {
  const { links, nodes } = drawRound(arena.below, arena.nodes, await arena.checks.leader());
  const spared = nodes.map((fault) => (fault.nodes.includes(witness) ? { ...fault, kind: 'pause' as const } : fault));
  await inflict(arena.cluster, { links, nodes: spared }, arena.wait);
  return [...links, ...spared].map(faultText).join('; ');
}

async function clockJump(arena: Arena): Promise<string> {
  const node = anyNode(arena);
  const offsetMs = pick(arena, [-1, 1]) * pick(arena, [2000, 60_000, 3_600_000, 365 * 86_400_000]);
  await probe(arena, node, offsetMs);
  await arena.hold();
  await probe(arena, node, 0);
  return `node ${node} by ${offsetMs / 1000} s`;
}

/** The node measures no free space. */
async function noSpace(arena: Arena): Promise<string> {
  const node = anyNode(arena);
  const answer = await fetch(`${arena.endpoints[node - 1]}/v1/chaos`, posting({ kind: 'disk', forMs: 8000 }));
  const text = await answer.text();
  if (!answer.ok) throw new Error(`node ${node} takes no fault: ${text}`);
  return `node ${node}`;
}

/** The kernel refuses every write that makes a file longer, as on a full disk. The node stops, and is restarted. */
async function failedWrites(arena: Arena): Promise<string> {
  const node = otherNode(arena);
  await promisify(execFile)('prlimit', ['--pid', String(await pidOf(arena, node)), '--fsize=1']);
  await arena.hold();
  await arena.cluster.restart(node);
  return `node ${node}`;
}

/** An attacker has the key of the last voter, and takes its place for a while. */
async function attack(arena: Arena): Promise<string> {
  const { cluster, nodes: node, endpoints } = arena;
  const flood = pick(arena, Object.keys({ ...floods, ...realFloods }));
  await cluster.kill(node);
  const attacker = fork(flooder, [dirname(await directoryOf(arena, node)), String(node), 'none', ...endpoints]);
  try {
    await once(attacker, 'message', { signal: AbortSignal.timeout(60_000) });
    attacker.send({ name: flood, sessions: [] });
    await arena.hold();
  } finally {
    attacker.kill('SIGKILL');
    await exitOf(attacker);
  }
  // The attacker has signed the numbers of other nodes' starts as its own. The node's rows count only above those.
  const files = await Promise.all(endpoints.map(async (_, at) => join(await directoryOf(arena, at + 1), 'gossip-boot')));
  const boots = files.map((file) => Number(readFileSync(file, 'utf8')));
  writeFileSync(defined(files.at(-1), 'there are nodes'), `${Math.max(...boots) + 3}\n`);
  await cluster.restart(node);
  return flood;
}

/** The cluster goes on with nodes of both releases. */
async function otherRelease(arena: Arena): Promise<string> {
  const node = otherNode(arena);
  const isLater = arena.below(3) > 0;
  await arena.cluster.restart(node, isLater ? arena.executable : arena.earlier);
  return `node ${node} gets ${isLater ? 'the later release' : 'this release'}`;
}

/** The faults of one pass. Each takes itself back, and returns what it did. */
export const faults: readonly (readonly [name: string, fault: (arena: Arena) => Promise<string>])[] = [
  ['cuts and kills', cutsAndKills],
  ['clock jump', clockJump],
  ['other release', otherRelease],
  ['cuts and kills', cutsAndKills],
  ['attacker', attack],
  ['no space', noSpace],
  ['cuts and kills', cutsAndKills],
  ['failed writes', failedWrites],
];
