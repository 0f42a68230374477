import { upgradeAnswer } from '../../src/contract/answers/upgrade.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { statusSchema } from '../cli/answers/status.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { ApiError, type CliHttp } from '../cli/http.ts';
import type { DevCluster } from '../dev/dev-cluster.ts';
import type { ChaosChecks } from './chaos-checks.ts';
import type { ScenarioName } from './ha-names.ts';

/** The running cluster of a scenario. Nodes have numbers from 1. */
export interface Stage {
  readonly cluster: DevCluster;
  readonly checks: ChaosChecks;
  readonly nodes: number;
  /** Path of this release's script. */
  readonly executable: string;
  readonly http: CliHttp;
  /** Runs `quorate upgrade` with these arguments, and returns its output. @throws CliError if it fails. */
  readonly upgrade: (...args: readonly string[]) => Promise<string>;
  /** @throws CliError if the command is interrupted. */
  readonly wait: (ms: number) => Promise<void>;
  /** Waits for as long as a failure lasts. */
  readonly hold: () => Promise<void>;
  /** Waits until all nodes are healthy and ready, and the requests from before have ended. */
  readonly settle: () => Promise<void>;
}

/** Makes something happen to the cluster, and takes it back. May return a remark for the report. */
type Event = (stage: Stage) => Promise<string | void>;

type Choice = (stage: Stage) => Promise<readonly number[]>;

const leader: Choice = async ({ checks }) => [await checks.leader()];
const follower: Choice = async ({ checks, nodes }) => [((await checks.leader()) % nodes) + 1];

const leadersRegion: Choice = async ({ checks, http }) => {
  const { members } = statusSchema.parse(await http.request('GET', '/v1/status'));
  const regionOf = (node: number): string | undefined => members.find(({ name }) => name === `node-${node}`)?.labels?.['region'];
  const region = regionOf(await checks.leader());
  return members.map((_, i) => i + 1).filter((node) => regionOf(node) === region);
};

/** The system closes the connections of a killed process, so the others notice at once. */
const killed =
  (choose: Choice): Event =>
  async (stage) => {
    const nodes = await choose(stage);
    await Promise.all(nodes.map((node) => stage.cluster.kill(node)));
    await stage.hold();
    // A start takes a core for seconds. Several at once would starve the running nodes, as separate machines don't.
    for (const node of nodes) await stage.cluster.restart(node);
  };

/** A machine that loses its power or its network closes nothing, so peers and clients wait for their time limits. */
const silent =
  (choose: Choice): Event =>
  async (stage) => {
    const nodes = await choose(stage);
    await Promise.all(nodes.map((node) => stage.cluster.signal(node, 'SIGSTOP')));
    await stage.hold();
    await Promise.all(nodes.map((node) => stage.cluster.signal(node, 'SIGCONT')));
  };

/** Restarts one node after the other with this release: the leader last, and after a hand-over. */
async function roll(stage: Stage): Promise<void> {
  const { cluster, checks, http } = stage;
  const left = new Set(Array.from({ length: stage.nodes }, (_, i) => i + 1));
  while (left.size > 0) {
    const leading = await checks.leader();
    const node = [...left].find((each) => each !== leading) ?? leading;
    // A transfer that timed out may still take effect, and its repeat may then give the lead back.
    for (let tries = 0; tries < 3 && node === (await checks.leader()); tries++)
      await insist(stage, () => http.request('POST', '/v1/leader/transfer'));
    await cluster.restart(node, stage.executable);
    await stage.settle();
    left.delete(node);
  }
}

const upgradeSchema = pickFields(upgradeAnswer, 'version');

async function upgrade(stage: Stage): Promise<string> {
  const versionBy = async (method: 'GET' | 'POST'): Promise<number> =>
    upgradeSchema.parse(await insist(stage, () => stage.http.request(method, '/v1/upgrade'))).version;
  const before = await versionBy('GET');
  await roll(stage);
  // The nodes compare their states before the version rises.
  const after = await versionBy('POST');
  return `the state version rose from ${before} to ${after}`;
}

/** Restarts the nodes that `upgrade next` names with a release. Each step forward has to pass `upgrade check`. */
async function canary(stage: Stage, executable: string, ...flags: readonly string[]): Promise<void> {
  for (let steps = 0; ; steps++) {
    const [, node] = /^node-(\d+)$/m.exec(await stage.upgrade('next', '--wait', '30s', ...flags)) ?? [];
    if (node === undefined && steps === stage.nodes) return;
    if (node === undefined || steps === stage.nodes)
      throw new CliError(
        exitCodes.unhealthy,
        `upgrade next did not name each of the ${stage.nodes} nodes once`,
        'name an earlier release with --from',
      );
    await stage.cluster.restart(Number(node), executable);
    await stage.settle();
    if (!flags.includes('--back')) await stage.upgrade('check');
  }
}

/** The events of `upgrade` with a real earlier release. */
export const upAndBack = (from: string): Readonly<Record<string, Event>> => ({
  'all nodes upgraded': (stage) => canary(stage, stage.executable),
  'all nodes taken back': (stage) => canary(stage, from, '--back'),
  'upgraded and finished': async (stage) => {
    await canary(stage, stage.executable);
    return `the state version is ${upgradeSchema.parse(JSON.parse(await stage.upgrade('finish', '-o', 'json'))).version}`;
  },
});

const insistMs = 30_000;

/** Repeats a request while the cluster refuses it: a new leader needs a moment to hear all members. */
async function insist({ wait }: Stage, request: () => Promise<unknown>): Promise<unknown> {
  for (const endMs = performance.now() + insistMs; ; await wait(200)) {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof ApiError) || performance.now() > endMs) throw error;
    }
  }
}

/** The events of each scenario, by their names. They happen one after the other to the same cluster. */
export const scenarios: Readonly<Record<ScenarioName, Readonly<Record<string, Event>>>> = {
  baseline: { nothing: ({ hold }) => hold() },
  node_failure: { 'follower killed': killed(follower), 'follower silent': silent(follower) },
  leader_failure: { 'leader killed': killed(leader), 'leader silent': silent(leader) },
  region_failure: { "leader's region killed": killed(leadersRegion), "leader's region silent": silent(leadersRegion) },
  rolling_restart: { 'all nodes restarted': roll },
  upgrade: { 'all nodes upgraded': upgrade },
};
