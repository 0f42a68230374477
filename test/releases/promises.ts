// `npm run test:releases`: the two promises of docs/compatibility.md. A build of each release stores data, and
// the last one also runs programs.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { freeRange } from '../../daemon/node/addresses.ts';
import { defined } from '../../src/core/assert.ts';
import { codeOf } from '../../src/core/errors.ts';
import { floorVersion } from '../../src/state/versions.ts';
import { allDeadTasks } from '../../src/tasks/limits.ts';
import { verifyCertificate } from '../../src/verify/index.ts';
import { buildCommit } from '../../tools/build/built-commit.ts';
import { Build, today } from '../support/build.ts';
import { until } from '../support/polling.ts';
import { missing, textOf } from './facts.ts';
import { openWithLateNode, type Stored } from './late-node.ts';
import { heldLock, lockCalls, lockCommands, pythonLocks } from './locks.ts';
import { agentCalls, commands, type Program, python, type Seen, steps, worker } from './programs.ts';
import { call, libraryTask, readAll, store, type Storing, storingTask } from './stored-data.ts';
import { surfaceOf } from './surface.ts';
import {
  archivedBatch,
  type Begun,
  halfDoneLanding,
  halfDoneTable,
  halfDoneWorktree,
  machineOfUp,
  sleepingSteps,
  type Work,
} from './unfinished-work.ts';

interface Release {
  readonly version: string;
  readonly commit: string;
  readonly stateVersion: number;
  /** Data that not every release can store. */
  readonly data: readonly Storing[];
  readonly unfinished?: Readonly<Record<string, Work>>;
}

const programsOfManual: Readonly<Record<string, Program>> = {
  worker,
  agentCalls,
  commands,
  python,
  steps,
  lockCommands,
  lockCalls,
  pythonLocks,
};

/** Parts of the last release's surface that are not compared. */
const exempt: readonly RegExp[] = [
  // The type of the export `version` was the number of the release itself.
  /^signature quorate version /,
  // Its manual shows none of the following. The exports of the server:
  /^(signature|exports) quorate (startNode|startApi|foundStore|readStoredState|(create|load)Identity|(inspect|load)Snapshot)\b/,
  /^(signature|exports) quorate (type )?(Node|NodeConfig|Genesis|Roster|MemberInfo|Gossip(Host|HostOptions|Settings)|Snapshot(Contents|FileError))\b/,
  // Forms of calls, and parts of their answers:
  /^signature quorate type QuorateClient\.agents\.claim( \([34]\): number| ?\([5-7]\))/,
  /^signature quorate type QuorateClient\.kv(\.list \(\): Promise|\.list\(\) \.(cursor|items):| ?\.putWith)/,
  /^signature quorate type QuorateClient\.(agents|tasks)\.\w+\(\) ?\.(ok|value)\b/,
  /^signature quorate Worker \([23]\)/,
  /^command quorate batch (results|retry|cancel) 0 arguments$/,
  // A handler may return a promise or a plain value, so its type is wider.
  /^signature quorate(\/testing)? type \S*onTask\(2\) \(\): Promise<unknown>$/,
  // Parts of answers that only nodes below the floor of state versions sent:
  /^route \/v1\/autopilot (GET|PUT) 200 \.reason: "upgrade"$/,
  /^route \/v1\/batches\/\{\}\/rows POST 200 \.warning: /,
];

const organizedWork: readonly Storing[] = [
  ['PUT', 'queues/kept', { weight: 5, maxRunning: 3, rate: { count: 2, perMs: 1000 }, budget: { usd: { limit: 20, reserve: 0.5 } } }],
  ['PUT', 'routes', { rules: [{ id: 'acme', when: { tenant: 'acme' }, to: 'kept' }] }],
  ['PUT', 'schedules/kept', { cron: '0 2 29 2 *', tz: 'Europe/Berlin', task: { type: 'report', queue: 'kept' } }],
  ['PUT', 'sessions/kept', { data: { cart: [1] }, ttlMs: 3_600_000 }],
  ['POST', 'agents/holder/messages', { text: 'hello' }],
  ['POST', 'reservations', { agent: 'holder', paths: ['lib/**'], why: 'mine' }],
  storingTask('gated', { after: ['pending'], approval: 'person', title: 'Gated', labels: { tenant: 'acme' } }),
];

const releases: readonly Release[] = [
  {
    version: '0.1.0',
    commit: '59d5173',
    stateVersion: 1,
    data: [
      storingTask('deep', { payload: JSON.parse(`${'['.repeat(200)}${']'.repeat(200)}`) }),
      storingTask('cut', { payload: ['\ud83d'] }),
    ],
  },
  {
    version: '1.0.0',
    commit: 'fb8c23c5',
    stateVersion: 5,
    data: organizedWork,
  },
  {
    version: '1.1.0',
    commit: '9bb433b0',
    stateVersion: 6,
    data: organizedWork,
    unfinished: { archivedBatch, halfDoneWorktree, sleepingSteps },
  },
  {
    version: '1.2.0',
    commit: '9c7602fa',
    stateVersion: 7,
    data: organizedWork,
    unfinished: { machineOfUp, halfDoneLanding, halfDoneTable },
  },
  {
    version: '1.3.0',
    commit: '3e9b502e',
    stateVersion: 8,
    data: organizedWork,
    unfinished: { heldLock },
  },
  {
    version: '1.4.0',
    commit: '3e28c3d7',
    stateVersion: 9,
    data: organizedWork,
    unfinished: { archivedBatch, sleepingSteps, heldLock },
  },
];

/** Fields that a node measures or words anew, or has only at times. */
const fleeting = /^(lastSeenMs|heardBy|reported(Ms)?|evidence|expiresInMs|waitsFor|detail|ageMs|12D3Koo.*)$/;

/** The fields of `before` that `now` has lost or changed. New fields are no change. */
function changes(before: unknown, now: unknown, compared: keyof Seen, path = ''): readonly string[] {
  if (before === undefined || (compared === 'shapes' && (before === null || now === null))) return [];
  // State version 10 lifts the former default limit on a queue's dead tasks.
  if (path.endsWith('.dead.keep') && before === 1000 && now === allDeadTasks) return [];
  if (typeof before !== 'object' || typeof now !== 'object' || before === null || now === null) {
    const isKept = compared === 'values' ? before === now : typeof before === typeof now;
    return isKept ? [] : [`${path} was ${JSON.stringify(before)}, and is ${JSON.stringify(now)}`];
  }
  const fields = Array.isArray(before) && compared === 'shapes' ? ['0'] : Object.getOwnPropertyNames(before);
  return fields
    .filter((name) => !fleeting.test(name))
    .flatMap((name) => changes(Reflect.get(before, name), Reflect.get(now, name), compared, `${path}.${name}`));
}

/** With this timeout, a stall of the machine causes no election. */
const steadyMs = 3000;

async function expectSame(stored: Stored, url: string): Promise<void> {
  expect(changes(stored, await readAll(url, Object.keys(stored)), 'values')).to.deep.equal([]);
}

for (const { version, commit, stateVersion, data, unfinished = {} } of releases)
  describe(`release ${version}`, () => {
    let release: Build;
    let removeBuild: (() => Promise<void>) | undefined;
    let directory: string;
    let urls: readonly string[];
    let url: string;
    let stored: Stored;
    let votes: { readonly open: string; readonly certificate: unknown };
    const seen = new Map<string, Seen>();
    const begun = new Map<string, Begun>();
    const hasHistoryAndSteps = stateVersion >= 6;
    const isLast = version === releases.at(-1)?.version;
    const programs = isLast ? programsOfManual : {};

    const openVote = async (subject: string) => String((await call(url, 'POST', 'votes', { subject, timeoutMs: 3_600_000 }))['id']);
    const approve = async (build: Build, vote: string, voters: readonly string[]): Promise<void> => {
      for (const voter of voters) {
        await until('the proposal', () => call(voter, 'GET', `votes/${vote}`).catch(() => undefined));
        await build.run('vote', 'cast', vote, 'approve', '--endpoints', voter);
      }
    };
    const expectStored = (at: string) => expectSame(stored, at);

    before('is built', async () => {
      directory = mkdtempSync(join(tmpdir(), 'quorate-release-'));
      const given = process.env[`BUILT_${commit}`];
      const { tree, remove } = given === undefined ? await buildCommit(commit, new AbortController().signal) : { tree: given };
      release = new Build(tree);
      removeBuild = remove;
    });

    before('stores data and runs its programs', async () => {
      urls = await release.createCluster(
        directory,
        4,
        version === '0.1.0' ? `--election-timeout-ms=${steadyMs}` : `--election-timeout=${steadyMs}ms`,
      );
      [url = ''] = urls;
      for (const [name, work] of Object.entries(unfinished)) begun.set(name, await work({ build: release, url, name, directory }));
      stored = await readAll(url, [...(await store(release, url, data)), ...[...begun.values()].flatMap(({ paths }) => paths)]);
      await release.run('snapshot', 'save', join(directory, 'snapshot'), '--endpoints', url, ...(hasHistoryAndSteps ? ['--history'] : []));
      for (const [name, program] of Object.entries(programs)) {
        seen.set(name, await program({ build: release, url, name, directory }));
        // On a slow machine, the programs together outlast the agent's time to live.
        await call(url, 'POST', 'agents/holder/heartbeat', { generation: stored['agents/holder']?.['generation'] });
      }
      const open = await openVote('open');
      const decided = await openVote('decided');
      await approve(release, open, [url]);
      await approve(release, decided, urls.slice(0, 3));
      votes = { open, certificate: (await call(url, 'GET', `votes/${decided}?wait=60s`))['certificate'] };
      await release.run('dev', 'kill', '4', '--dir', directory);
      await release.run('dev', 'down', '--dir', directory);
    });

    before("has its directories opened by today's nodes", () =>
      today.run('dev', 'up', '--detach', '--dir', directory, `--election-timeout=${steadyMs}ms`),
    );

    after(async () => {
      await today.run('dev', 'down', '--dir', directory);
      rmSync(directory, { recursive: true });
      await removeBuild?.();
    });

    it('keeps all its data on each node, without a repair, also once the upgrade is finished', async () => {
      for (const each of urls) {
        await expectStored(each);
        expect(await call(each, 'GET', 'status')).to.nested.include({ lost: null, 'disk.damagedStores': 0 });
      }

      await today.run('upgrade', 'finish', '--endpoints', urls.join());

      await expectStored(url);
    });

    it('has its work continued', async () => {
      await using client = (await today.library()).createClient({ endpoints: urls });
      const genesis = readFileSync(join(directory, 'genesis.json'), 'utf8');

      await approve(today, votes.open, urls.slice(1, 3));

      expect(await call(url, 'GET', `votes/${votes.open}?wait=60s`)).to.include({ outcome: 'approve' });
      expect(verifyCertificate(JSON.stringify(votes.certificate), genesis, { subject: 'decided' })).to.include({ valid: true });
      // The library of 0.1.0 gave a task another digest, so its repeat is refused.
      const repeat = await client.tasks.submit(libraryTask).then(({ created }) => ({ created }), codeOf);
      expect(repeat).to.deep.equal(version === '0.1.0' ? 'id_conflict' : { created: false });
      expect(await client.tasks.complete('running', Number(stored['tasks/running']?.['fence']), 1)).to.include({ state: 'succeeded' });
      expect(await client.tasks.retry('dead')).to.include({ state: 'pending' });
    });

    for (const name of Object.keys(unfinished))
      it(`has its ${name} finished`, () => defined(begun.get(name), 'the work has begun').finish());

    if (!hasHistoryAndSteps)
      it('has a history on each node, which begins at the floor', async () => {
        for (const each of urls) {
          const page = await call(each, 'GET', 'history?state=succeeded&agent=holder&full=true');

          expect(page).to.have.keys('items');
          expect(page['items'])
            .to.have.length(1)
            .and.containSubset([{ id: 'running', result: 1 }]);
        }
      });

    for (const [name, program] of Object.entries(programs))
      for (const [i, whose] of ["today's", 'its own'].entries())
        it(`runs its program ${name} with ${whose} package`, async () => {
          const now = await program({ build: i === 0 ? today : release, url, name: `${name}${i}`, directory });

          expect((['values', 'shapes'] as const).flatMap((part) => changes(seen.get(name)?.[part], now[part], part))).to.deep.equal([]);
        });

    // The two ways take turns, because each trial stores all data anew.
    const isLeftOut = stateVersion % 2 === 1;
    if (stateVersion < floorVersion)
      it(`has a cluster of three opened, whose late node is ${isLeftOut ? 'left out at first' : 'awaited'}`, () =>
        openWithLateNode({ release, stateVersion, data, directory: join(directory, `late-${isLeftOut}`), expectSame }, isLeftOut));

    it('has its snapshot file restored', async () => {
      const place = `--data-dir=${join(directory, 'restored')}`;
      const port = await freeRange(2);
      await today.run('snapshot', 'restore', join(directory, 'snapshot'), place, `--http-port=${port}`, `--peer-port=${port + 1}`);
      const node = spawn(process.execPath, [today.executable, 'start', place], { stdio: 'ignore' });
      try {
        await expectStored(`http://127.0.0.1:${port}`);
      } finally {
        if (node.kill()) await once(node, 'exit');
      }
    });

    if (isLast)
      it('has lost nothing of its surface', async () => {
        const lost = missing(await surfaceOf(release), await surfaceOf(today));

        expect(textOf(lost.filter((fact) => !exempt.some((pattern) => pattern.test(fact.join(' ')))))).to.equal('');
      });
  });
