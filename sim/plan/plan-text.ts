import { type ByRegion, countIn, flawOfLayout, layoutFor, readByRegion, textOfByRegion, totalOf } from '../../src/placement/layout.ts';
import { defaultPolicy } from '../../src/placement/policy.ts';
import { floorVersion, newestVersion } from '../../src/state/versions.ts';
import { checkPlan, targetsOf } from './check-plan.ts';
import { formatClients, readClients } from './clients-text.ts';
import { isTarget, LineReader, ScenarioError } from './line-reader.ts';
import { HeaderLines, tooLate } from './lines.ts';
import { readBurst } from './load.ts';
import {
  type Action,
  calmPlan,
  type DiskSpeed,
  type Expectation,
  type FaultLine,
  leastLimits,
  type Line,
  type LinkDelay,
  maxNodes,
  type Plan,
  type Regions,
  type SmallLimits,
  type Step,
  type Target,
  type Timeouts,
  triggers,
  voteTriggers,
} from './plan.ts';
import { inRegions } from './regions.ts';

const maxSteps = 100_000;
const maxExpectations = 1000;
/** Actions whose only argument is the nodes that they affect. */
const plainKinds = [
  'crash',
  'lose',
  'wipe',
  'blank',
  'members',
  'transfer',
  'skew',
  'flip',
  'rewrite',
  'pause',
  'fail',
  'break',
  'kill',
  'stop',
  'full',
  'unreadable',
  'short',
  'revert',
  'spoil',
  'rot',
  'corrupt',
  'upgrade',
  'erase',
  'archive',
  'batch',
  'lie',
  'usurp',
  'unseat',
  'nag',
  'attack',
  'twist',
  'betray',
  'forge',
] as const;
type PlainKind = (typeof plainKinds)[number];
type PlainAction<Kind extends PlainKind = PlainKind> = { [Each in Kind]: { readonly kind: Each; readonly who: readonly Target[] } }[Kind];

/** Generic, because TypeScript matches an object with at most 25 possible kinds against a union. */
const plainAction = <Kind extends PlainKind>(kind: Kind, who: readonly Target[]): PlainAction<Kind> => ({ kind, who });

/** Reads a plan. The language is described in docs/reference/scenarios.md. @throws ScenarioError */
export function parsePlan(text: string): Plan {
  const { lines: _lines, ...plan } = parseScenario(text);
  return plan;
}

/**
 * Reads a plan with its `lines`, so that a run can name those that have no effect. `overrides` are header lines that
 * replace those of the text.
 *
 * @throws ScenarioError
 */
export function parseScenario(text: string, overrides: readonly string[] = []): Plan {
  let plan: Plan = { ...calmPlan, founders: maxNodes };
  const written = text.split('\n');
  const stepping: (ReturnType<typeof readSteps> & Line)[] = [];
  const expecting: LineReader[] = [];
  const headers = new HeaderLines();
  for (const [at, whole] of [...written, ...overrides].entries()) {
    const words = whole.replace(/#.*/, '').trim().split(/\s+/);
    if (words[0] === '') continue;
    const line = { number: at + 1, text: words.join(' ') };
    const reader = new LineReader(words, line.number, plan);
    const word = reader.word();
    if (word === 'expect') {
      // Read last, because its times depend on `seconds`.
      if (expecting.push(reader) > maxExpectations) reader.fail(`more than ${maxExpectations} expectations`);
      continue;
    }
    if (word === 'at' || word === 'every' || word === 'on') stepping.push({ ...line, ...readSteps(word, reader) });
    else if (word === 'link') plan = { ...plan, links: withLink(plan.links ?? [], reader) };
    else if (word === 'regions') plan = { ...plan, ...readRegions(reader) };
    else if (word === 'lead') plan = { ...plan, regions: readLeadLast(reader, plan) };
    else {
      const settings = readHeader(word, reader, whole);
      if (at < written.length) headers.add(line, settings);
      plan = { ...plan, ...settings };
    }
    reader.end();
  }
  const steps: Step[] = [];
  for (const { stepsUntil } of stepping) steps.push(...stepsUntil(plan.faultyMs, maxSteps - steps.length));
  const late = expecting.length === 0 ? undefined : stepping.find(({ firstMs }) => firstMs > plan.faultyMs);
  if (late !== undefined) throw new ScenarioError(`line ${late.number}: a step ${tooLate(late.firstMs, plan.faultyMs)}`);
  if (expecting.length > 0) plan = { ...plan, expectations: expecting.map((reader) => readExpectation(reader, plan.faultyMs)) };
  checkPlan({ ...plan, steps });
  const lines = { faults: stepping.map(({ stepsUntil: _stepsUntil, ...line }) => line), replaced: headers.replaced };
  return { ...plan, founders: Math.min(plan.founders, plan.nodes), steps: steps.toSorted((a, b) => a.atMs - b.atMs), lines };
}

/** Formats a plan as text that `parsePlan` reads back as the same plan. */
export function formatPlan(plan: Plan): string {
  const { network: n, disk, clients, names, timeouts, autopilot, links = [], expectations = [] } = plan;
  const lines = [
    `title ${plan.title}`,
    ...(plan.regions === undefined ? formatNodes(plan) : formatRegions(plan.regions, names)),
    ...(plan.cells === undefined ? [] : [`cells ${plan.cells}`]),
    `seconds ${plan.faultyMs / 1000}`,
    `network delay ${n.minDelayUs / 1000}..${n.maxDelayUs / 1000}ms loss ${n.lossChance / 100}% duplicate ${n.duplicateChance / 100}% tail ${n.tailChance / 100}%${n.isTcp === true ? ' tcp' : ''}`,
    formatDisk(disk),
    `storage ${plan.storage}`,
    formatClients(clients),
    `snapshot ${plan.snapshotBytes}`,
    `append ${plan.appendBytes}`,
    ...(plan.stateVersion === undefined ? [] : [`state ${plan.stateVersion}`]),
    ...(plan.release === undefined ? [] : [`release ${plan.release}`]),
    ...(plan.limits === undefined ? [] : [`limits ${Object.entries(plan.limits).flat().join(' ')}`]),
    ...(plan.work === undefined ? [] : [`work ${plan.work.jobUs}us + ${plan.work.byteUs}us/byte + ${plan.work.commandUs}us/command`]),
    ...(plan.auditMs === undefined ? [] : [`audit ${plan.auditMs / 1000}s`]),
    ...(plan.mixed ? ['mixed settings'] : []),
    `reads ${plan.reads}`,
    ...(plan.watch === undefined ? [] : [`watch ${plan.watch}`]),
    ...(timeouts === undefined ? [] : [`timeouts heartbeat ${timeouts.heartbeatMs}ms election ${timeouts.electionTimeoutMs}ms`]),
    ...links.map(({ between, delayUs }) => `link ${between.map((node) => nameOf(node, names)).join(' ')} ${delayUs / 1000}ms`),
    ...(autopilot === undefined ? [] : [`autopilot replace ${autopilot.replaceAfterMs / 1000}s stable ${autopilot.stableForMs / 1000}s`]),
    ...(plan.drillSteps === undefined ? [] : [`drill ${plan.drillSteps}`]),
    ...(plan.judgedWorlds === undefined ? [] : [`judges ${plan.judgedWorlds}`]),
    ...(plan.machines === undefined ? [] : [`machines ${plan.machines.join(' ')}`]),
    ...(plan.hasGates === true ? ['own connections'] : []),
    ...(plan.isExact === true ? ['exact faults'] : []),
    ...(plan.calmMs === undefined ? [] : [`calm ${plan.calmMs / 1000}s`]),
    ...(plan.endsQuietly === true ? ['quiet end'] : []),
    // A shrunk plan may end before some steps and expectations.
    ...plan.steps.filter(({ atMs }) => expectations.length === 0 || atMs <= plan.faultyMs).map((step) => formatStep(step, names)),
    ...expectations.filter(({ afterMs, withinMs }) => afterMs + withinMs <= plan.faultyMs).map((one) => formatExpectation(one, names)),
  ];
  return `${lines.join('\n')}\n`;
}

const formatDisk = ({ minWriteUs, maxWriteUs, byteUs, snapshotMs }: DiskSpeed): string =>
  [
    `disk ${minWriteUs / 1000}..${maxWriteUs / 1000}ms`,
    ...(byteUs === undefined ? [] : [`${byteUs}us/byte`]),
    ...(snapshotMs === undefined ? [] : [`${snapshotMs / 1000}s/snapshot`]),
  ].join(' + ');

function readDisk(r: LineReader): DiskSpeed {
  const [minWriteUs, maxWriteUs] = r.range();
  let disk: DiskSpeed = { minWriteUs, maxWriteUs };
  while (r.maybe('+')) {
    if (r.isAt('/snapshot')) disk = { ...disk, snapshotMs: Math.round(1000 * r.number('s/snapshot', 0, 60)) };
    else disk = { ...disk, byteUs: r.number('us/byte', 0, 1000) };
  }
  return disk;
}

const formatNodes = ({ names, nodes, founders }: Plan): readonly string[] => [
  ...(names === undefined ? [] : [`names ${names.join(' ')}`]),
  `nodes ${nodes}${founders < nodes ? ` founders ${founders}` : ''}`,
];

/** The word for a node or a role. */
export const nameOf = (target: Target, names: readonly string[] = []): string =>
  typeof target === 'number' ? (names[target] ?? `n${target + 1}`) : target;

export function formatExpectation({ what, isNegated, who, afterMs, withinMs }: Expectation, names?: readonly string[]): string {
  const when = withinMs === 0 ? `at ${afterMs / 1000}s` : `within ${withinMs / 1000}s after ${afterMs / 1000}s`;
  return ['expect', ...(isNegated ? ['not'] : []), what, ...who.map((target) => nameOf(target, names)), when].join(' ');
}

export function formatStep({ atMs, forMs, action, on }: Step, names?: readonly string[]): string {
  const at = on?.repeats === true ? '' : `at ${atMs / 1000}s `;
  const trigger = on === undefined ? '' : `on ${on.trigger} after ${on.afterUs / 1000}ms `;
  return `${at}${trigger}for ${forMs / 1000}s ${formatAction(action, names)}`;
}

export function formatAction(action: Action, own?: readonly string[]): string {
  const names = (targets: readonly Target[]): string => targets.map((target) => nameOf(target, own)).join(' ');
  if (isPlain(action)) return `${action.kind} ${names(action.who)}`;
  switch (action.kind) {
    case 'shatter':
    case 'silence':
      return action.kind;
    case 'burst':
      return `burst ${action.count} ${action.of} of ${action.bytes} bytes`;
    case 'prefer':
      return `prefer ${action.regions.join(',')}`;
    case 'ambush':
      return `ambush ${action.frames} frames`;
    case 'split':
    case 'bridge':
      return `${action.kind} ${action.groups.map(names).join(' | ')}`;
    case 'cut':
    case 'clog':
      return `${action.kind} ${action.groups.map(names).join(' > ')}`;
    case 'slow':
    case 'clock':
      return `${action.kind} ${names(action.who)} ${action.ms}ms`;
    case 'restore':
      return `restore ${names(action.who)} from ${action.agoMs / 1000}s ago`;
    case 'recover':
      return `recover from ${names(action.who)}`;
    case 'join':
      return `join ${names(action.who)} after ${action.afterMs / 1000}s`;
    case 'install':
      return `install ${action.release} on ${names(action.who)}`;
    case 'drift':
      return `drift ${names(action.who)} ${action.percent}%`;
  }
}

const isPlain = (action: Action): action is PlainAction => plainKinds.some((kind) => kind === action.kind);

function readHeader(word: string, r: LineReader, line: string): Partial<Plan> {
  switch (word) {
    case 'title':
      return { title: r.rest(line) };
    case 'nodes':
      return { nodes: r.whole(1, maxNodes), founders: r.maybe('founders') ? r.whole(1, maxNodes) : maxNodes };
    case 'seconds':
      return { faultyMs: Math.round(r.number('', 0.001, 86_400) * 1000) };
    case 'network': {
      r.expect('delay');
      const [minDelayUs, maxDelayUs] = r.range();
      const chance = (name: string): number => (r.maybe(name) ? Math.round(r.number('%', 0, 100) * 100) : 0);
      const chances = { lossChance: chance('loss'), duplicateChance: chance('duplicate'), tailChance: chance('tail') };
      return { network: { minDelayUs, maxDelayUs, ...chances, ...(r.maybe('tcp') ? { isTcp: true } : {}) } };
    }
    case 'disk':
      return { disk: readDisk(r) };
    case 'storage': {
      if (r.maybe('level')) return { storage: 'level' };
      r.expect('memory');
      return { storage: 'memory' };
    }
    case 'clients':
      return { clients: readClients(r) };
    case 'cells': {
      const cells = r.whole(2, 8);
      return Number.isInteger(Math.log2(cells)) ? { cells } : r.fail('expected 2, 4 or 8 cells');
    }
    case 'snapshot':
      return { snapshotBytes: r.number('', 100, 1e9) };
    case 'append':
      return { appendBytes: r.number('', 1, 1e9) };
    case 'state':
      return { stateVersion: r.number('', 1, newestVersion) };
    case 'audit':
      return { auditMs: Math.round(r.number('s', 0.1, 86_400) * 1000) };
    case 'mixed':
      r.expect('settings');
      return { mixed: true };
    case 'watch': {
      const mode = r.word();
      return mode === 'on' || mode === 'off' ? { watch: mode } : r.fail(`expected on or off instead of ${mode}`);
    }
    case 'reads': {
      const mode = r.word();
      return mode === 'safe' || mode === 'lease' ? { reads: mode } : r.fail(`expected safe or lease instead of ${mode}`);
    }
    default:
      return readSurroundings(word, r);
  }
}

/** Reads the header lines with which users describe their own cluster. */
function readSurroundings(word: string, r: LineReader): Partial<Plan> {
  if (word === 'names') {
    const names = [r.word()];
    while (!r.isAtEnd) names.push(r.word());
    const wrong = names.find((name, node) => !isOwnName(name, node) || names.indexOf(name) < node);
    if (wrong !== undefined)
      r.fail(`${wrong} can't name this node: use a new word of letters, digits, - . and _ that begins with a letter`);
    return names.length > maxNodes ? r.fail(`more than ${maxNodes} names`) : { names, nodes: names.length };
  }
  if (word === 'timeouts') {
    r.maybe('heartbeat');
    const heartbeatMs = r.duration();
    r.maybe('election');
    const timeouts = { heartbeatMs, electionTimeoutMs: r.duration() };
    const flaw = flawOfTimeouts(timeouts);
    return flaw === undefined ? { timeouts } : r.fail(flaw);
  }
  if (word === 'autopilot') {
    const time = (name: string, usualMs: number): number => (r.maybe(name) ? Math.round(r.number('s', 1, 86_400) * 1000) : usualMs);
    const { replaceAfterMs, stableForMs } = defaultPolicy;
    return { autopilot: { replaceAfterMs: time('replace', replaceAfterMs), stableForMs: time('stable', stableForMs) } };
  }
  if (word === 'drill') return { drillSteps: r.whole(1, 10_000) };
  if (word === 'judges') return { judgedWorlds: r.whole(1, 1000) };
  if (word === 'machines') {
    const machines = [r.word()];
    while (!r.isAtEnd) machines.push(r.word());
    return { machines };
  }
  if (word === 'own') {
    r.expect('connections');
    return { hasGates: true };
  }
  if (word === 'calm') return { calmMs: r.duration() };
  if (word === 'quiet') {
    r.expect('end');
    return { endsQuietly: true };
  }
  if (word !== 'exact') return readMachines(word, r);
  r.expect('faults');
  return { isExact: true };
}

/** The reason why a node would not start with these timeouts, if any. */
export function flawOfTimeouts({ heartbeatMs, electionTimeoutMs }: Timeouts): string | undefined {
  if (heartbeatMs < 10 || heartbeatMs > 2000) return `the heartbeat is ${heartbeatMs} ms; it must be from 10 ms to 2 s`;
  if (electionTimeoutMs >= 5 * heartbeatMs && electionTimeoutMs <= 600_000) return undefined;
  return `the election timeout is ${electionTimeoutMs} ms; it must be from 5 heartbeats (${5 * heartbeatMs} ms) to 600 s`;
}

/** True if a scenario may give this name to the node. */
export const isOwnName = (name: string, node: number): boolean =>
  name === nameOf(node) || (/^[a-z][\w.-]{0,63}$/i.test(name) && !isTarget(name) && !['within', 'after', 'at', 'for'].includes(name));

/** A later line for the same link replaces the earlier one. */
function withLink(links: readonly LinkDelay[], r: LineReader): readonly LinkDelay[] {
  const from = r.target();
  const to = r.target();
  const wrong = (): never => r.fail('expected two different nodes, as in link n1 n2 40ms');
  const pairs = from.flatMap((a) =>
    to.map((b) => (typeof a === 'number' && typeof b === 'number' && a !== b ? ([a, b] as const) : wrong())),
  );
  if (pairs.length === 0 || r.isAtTarget) wrong();
  const delayUs = Math.round(r.number('ms', 0, 60_000) * 1000);
  const others = links.filter(({ between }) => !pairs.some(([a, b]) => between.includes(a) && between.includes(b)));
  return [...others, ...pairs.map((between) => ({ between, delayUs }))];
}

/** Without a time, a leader is expected at the end of the plan, and a write in its last second. */
function readExpectation(r: LineReader, faultyMs: number): Expectation {
  const isNegated = r.maybe('not') || r.maybe('no');
  const what = r.word();
  if (what !== 'writable' && what !== 'leader' && what !== 'voters')
    return r.fail(`expected writable, leader or voters instead of ${what}`);
  const who = r.isAtTarget ? r.targets() : [];
  const empty = who.find((target) => target === 'others' || target === 'it');
  if (empty !== undefined) r.fail(`${empty} is no node in an expectation; name the nodes`);
  const given = r.maybe('within') ? r.duration() : undefined;
  if (given === 0 && what === 'writable') r.fail('a write takes time; give it a longer window');
  const withinMs = given ?? (what === 'writable' ? Math.min(1000, faultyMs) : 0);
  const afterMs = r.maybe('after') || r.maybe('at') ? r.duration() : given === undefined ? faultyMs - withinMs : 0;
  r.end();
  if (afterMs + withinMs > faultyMs)
    r.fail(`it ends at ${(afterMs + withinMs) / 1000}s, and the scenario at ${faultyMs / 1000}s; raise seconds`);
  return { what, isNegated, who, afterMs, withinMs };
}

function readMachines(word: string, r: LineReader): Partial<Plan> {
  if (word === 'release') return { release: Math.round(r.number('', floorVersion, newestVersion)) };
  if (word === 'limits') return { limits: readLimits(r) };
  if (word !== 'work') return r.fail(`unknown word ${word.slice(0, 80)}`);
  const more = (unit: string, max: number): number => (r.maybe('+') ? r.number(unit, 0, max) : 0);
  return { work: { jobUs: r.number('us', 0, 10_000), byteUs: more('us/byte', 1000), commandUs: more('us/command', 1_000_000) } };
}

function readLimits(r: LineReader): SmallLimits {
  const limits: Record<string, number> = {};
  do {
    const name = r.word();
    const [, least] = Object.entries(leastLimits).find(([known]) => known === name) ?? [];
    if (least === undefined) r.fail(`unknown limit ${name}; there are ${Object.keys(leastLimits).join(', ')}`);
    limits[name] = Math.round(r.number('', least, 1e9));
  } while (!r.isAtEnd);
  return limits;
}

/** The steps of a line depend on `seconds`, which may follow it. `room` is the number that may still be added. */
function readSteps(
  word: 'at' | 'every' | 'on',
  r: LineReader,
): Pick<FaultLine, 'action' | 'firstMs' | 'forMs' | 'trigger'> & { stepsUntil: (faultyMs: number, room: number) => readonly Step[] } {
  const firstMs = word === 'on' ? 0 : r.duration();
  const triggered = word === 'on' || r.maybe('on') ? { on: readTrigger(r, word === 'on') } : undefined;
  const forMs = r.maybe('for') ? r.duration() : 0;
  const action = readAction(r);
  if (triggered === undefined && targetsOf(action).includes('it')) r.fail('`it` needs an event, as in: on election kill it');
  if ('who' in action && action.who.includes('others'))
    r.fail('`others` needs a fault with groups, as in: split leader | others; name the nodes');
  if (word === 'every' && firstMs < 10) r.fail('the shortest interval is 0.01s');
  const stepsUntil = (faultyMs: number, room: number): readonly Step[] => {
    const length = word === 'every' ? Math.ceil(faultyMs / firstMs) - 1 : 1;
    if (length > room) r.fail(`more than ${maxSteps} steps`);
    return Array.from({ length }, (_, i) => ({ atMs: (i + 1) * firstMs, forMs, action, ...triggered }));
  };
  return { action, firstMs, forMs, trigger: triggered?.on.trigger, stepsUntil };
}

function readTrigger(r: LineReader, repeats: boolean): NonNullable<Step['on']> {
  const word = r.word();
  const all = [...triggers, ...voteTriggers];
  const trigger = all.find((known) => known === word) ?? r.fail(`unknown event ${word}; the events are ${all.join(', ')}`);
  return { trigger, afterUs: r.maybe('after') ? Math.round(r.number('ms', 0, 60_000) * 1000) : 0, repeats };
}

function readAction(r: LineReader): Action {
  const kind = r.word();
  switch (kind) {
    case 'shatter':
    case 'silence':
      return { kind };
    case 'burst':
      return readBurst(r);
    case 'prefer':
      return { kind, regions: r.regions() };
    case 'ambush': {
      const frames = r.number('', 0, 10_000);
      r.expect('frames');
      return { kind, frames };
    }
    case 'split':
      return { kind, groups: r.sides() };
    case 'bridge':
      return { kind, groups: r.apart(r.groups('|', 3, 3)) };
    case 'cut':
    case 'clog':
      return { kind, groups: r.groups('>', 2, 2) };
    case 'slow':
      return { kind, who: r.targets(), ms: r.number('ms', 0, 60_000) };
    case 'clock':
      return { kind, who: r.targets(), ms: r.number('ms', -1e13, 1e13) };
    case 'restore': {
      const who = r.targets();
      r.expect('from');
      const agoMs = Math.round(r.number('s', 0.001, 86_400) * 1000);
      r.expect('ago');
      return { kind, who, agoMs };
    }
    case 'recover':
      r.expect('from');
      return { kind, who: r.targets() };
    case 'join':
      return { kind, who: r.targets(), afterMs: r.maybe('after') ? r.duration() : 0 };
    case 'install': {
      const release = Math.round(r.number('', floorVersion, newestVersion));
      r.expect('on');
      return { kind, release, who: r.targets() };
    }
    case 'drift':
      return { kind, who: r.targets(), percent: r.number('%', -50, 100) };
    default:
      return plainAction(plainKinds.find((plain) => plain === kind) ?? r.fail(`unknown action ${kind}`), r.targets());
  }
}

/**
 * Reads `regions a=3,b=3,c=2 rtt 80ms`, after which may follow `survive zone`, `voters a=2,b=2,c=1` and `leaders b,a`.
 * By default the layout is that of `cluster init --regions`.
 */
function readRegions(r: LineReader): Partial<Plan> {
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
function readLeadLast(r: LineReader, { regions }: Plan): Regions {
  r.expect('last');
  const last = r.targets().map((node) => (typeof node === 'number' ? node : r.fail(`${node} is no node here; name the nodes`)));
  return regions === undefined ? r.fail('lead last needs a line with regions before it') : { ...regions, last };
}

const formatRegions = ({ nodes, rttMs, layout, last }: Regions, names: readonly string[] = []): readonly string[] => [
  `regions ${textOfByRegion(nodes)} rtt ${rttMs}ms survive ${layout.survive} voters ${textOfByRegion(layout.voters)} leaders ${layout.leaders.join(',')}`,
  ...(last.length === 0 ? [] : [`lead last ${last.map((node) => names[node]).join(' ')}`]),
];
