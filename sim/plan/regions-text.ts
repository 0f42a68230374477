import { type ByRegion, countIn, flawOfLayout, layoutFor, readByRegion, textOfByRegion, totalOf } from '../../src/placement/layout.ts';
import { isTarget, type LineReader } from './line-reader.ts';
import { maxNodes, type Plan, type Regions } from './plan.ts';
import { inRegions } from './regions.ts';

/**
 * Reads `regions a=3,b=3,c=2 rtt 80ms`, after which may follow `survive zone`, `voters a=2,b=2,c=1` and `leaders b,a`.
 * By default the layout is that of `cluster init --regions`.
 */
export function readRegions(r: LineReader): Partial<Plan> {
  const counts = (): ByRegion => readByRegion(r.word()) ?? r.fail('expected regions with numbers, such as a=3,b=3,c=2');
  const nodes = counts();
  if (totalOf(nodes) > maxNodes) r.fail(`the regions have ${totalOf(nodes)} nodes; the limit is ${maxNodes}`);
  const rttMs = r.maybe('rtt') ? r.duration() : 0;
  const word = r.maybe('survive') ? r.word() : undefined;
  if (word !== undefined && word !== 'zone' && word !== 'region') return r.fail(`expected zone or region instead of ${word}`);
  const usual = layoutFor(nodes, true, word);
  const voters = r.maybe('voters') ? counts() : usual.voters;
  const layout = { survive: usual.survive, voters, leaders: r.maybe('leaders') ? r.word().split(',') : Object.keys(voters) };
  const short = Object.keys(voters).find((region) => countIn(voters, region) > countIn(nodes, region));
  const flaw = short === undefined ? flawOfLayout(layout, false) : `region ${short} has more voters than nodes`;
  if (flaw !== undefined) r.fail(flaw);
  const plan = inRegions(nodes, layout, rttMs);
  const words = [...Object.keys(nodes), ...plan.names];
  const wrong = words.find((name, at) => isTarget(name) || words.indexOf(name) < at || ['within', 'after', 'at', 'for'].includes(name));
  return wrong === undefined ? plan : r.fail(`${wrong} has another meaning already; give the region another name`);
}

/** Reads `lead last c1`. */
export function readLeadLast(r: LineReader, { regions }: Plan): Regions {
  r.expect('last');
  const last = r.targets().map((node) => (typeof node === 'number' ? node : r.fail(`${node} is no node here; name the nodes`)));
  return regions === undefined ? r.fail('lead last needs a line with regions before it') : { ...regions, last };
}

export const formatRegions = ({ nodes, rttMs, layout, last }: Regions, names: readonly string[] = []): readonly string[] => [
  `regions ${textOfByRegion(nodes)} rtt ${rttMs}ms survive ${layout.survive} voters ${textOfByRegion(layout.voters)} leaders ${layout.leaders.join(',')}`,
  ...(last.length === 0 ? [] : [`lead last ${last.map((node) => names[node]).join(' ')}`]),
];
