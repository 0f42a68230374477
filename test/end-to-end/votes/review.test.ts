import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { Browser } from 'playwright-core';
import { createClient, createWorker } from '../../../src/client/index.ts';
import type { ChangeAnswer } from '../../../src/contract/coding/reviews.ts';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { Tab } from '../../support/dashboard/dashboard-tab.ts';
import { json, post, posting, served, until } from '../../support/polling.ts';
import { executable, inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

const example = (name: string): string => fileURLToPath(new URL(`../../../../examples/merge-queue/${name}`, import.meta.url));
const hostile = '<img src=x onerror=alert(1)>';

/** The worker's command. The task's id chooses its edit. */
const edit = String.raw`
case "$QUORATE_TASK_ID" in
  night-1)
    mv old.txt 'new name ä.txt'; rm gone.txt; chmod +x run.sh; printf '\0\1' > logo.png; ln -s run.sh link
    printf '${hostile}\r\ncaf\351\n\342\200\256end' > '${hostile}'
    seq 1 30 | sed 's/^20$/twenty/' > numbers.txt; seq 1 500 > very-long.txt;;
  night-2) echo wrong > broken;;
  night-2.rev-*) mv broken mended; cat "$QUORATE_FEEDBACK_FILE";;
  nothing) ;;
  rival-*) echo "$QUORATE_TASK_ID" > rivals.txt;;
  *) echo "made by $QUORATE_TASK_ID" > "$QUORATE_TASK_ID.txt";;
esac
echo "Edited in $(basename "$PWD")."`;

// The tests tell one story. Ended tasks of the queue `night` are only in the history.
describe('end to end: reviews and signed approvals of changes', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let browser: Browser;
  let tab: Tab;
  let env: NodeJS.ProcessEnv;
  const agents: ChildProcess[] = [];
  const at = (...names: string[]): string => join(cluster.directory, ...names);
  const api = (path: string, node = 0): string => `${cluster.endpoints[node]}/v1/${path}`;
  const cli = (...args: string[]) => servedCommand(...args, '--endpoints', cluster.endpoints.join());
  const sh = (folder: string, script: string): string =>
    execFileSync('sh', ['-ec', script], { cwd: at(folder), env, encoding: 'utf8', stdio: 'pipe' }).trim();
  const startAgent = (folder: string, ...flags: string[]): void =>
    void agents.push(spawn(process.execPath, [executable, 'agent', 'run', ...flags], { cwd: at(folder), env, stdio: 'ignore' }));
  const changeOf = (id: string, verdict?: string): Promise<ChangeAnswer> =>
    until(`the change of ${id}`, async () => {
      const change = (await json(api(`tasks/${id}/change`))) as ChangeAnswer | undefined;
      return change?.commit !== undefined && (verdict ?? change.verdict) === change.verdict ? change : undefined;
    });
  const castOn = async (vote: string | undefined, choice: string, ...nodes: number[]): Promise<void> => {
    for (const node of nodes) await until('a ballot', async () => (await post(api(`votes/${vote}/ballots`, node), { choice }))?.['id']);
  };
  const mergeQueueOf = (repository: string) => {
    const flags = [example('merge.js'), '--genesis', at('genesis.json'), '--repository', repository];
    return (...args: string[]) => spawnSync(process.execPath, [...flags, ...args], { cwd: at('ci'), env, encoding: 'utf8' });
  };

  before(async () => {
    [cluster, browser] = await Promise.all([ProcessCluster.up(4, ...steady), startBrowser()]);
    mkdirSync(at('bin'));
    symlinkSync(executable, at('bin', 'quorate'));
    writeFileSync(at('gitconfig'), '[user]\nname = Test\nemail = test@example.com\n[init]\ndefaultBranch = main\n');
    const PATH = [at('bin'), process.env['PATH']].join(delimiter);
    env = { ...process.env, PATH, GIT_CONFIG_GLOBAL: at('gitconfig'), QUORATE_ENDPOINTS: cluster.endpoints.join() };
    sh('.', 'git init --bare remote.git; git clone remote.git shop');
    sh('shop', 'echo old > old.txt; echo gone > gone.txt; echo true > run.sh; seq 1 30 > numbers.txt');
    sh('shop', 'git add .; git commit -m Begin; git push origin main; cd ..; git clone remote.git ci');
    const flags = ['--worktree', '--exec', edit, '--check', 'echo "$((6 * 7)) tests have run"; test ! -e broken'];
    startAgent('shop', '--id', 'plain', '--types', 'fix', '--capabilities', 'one', ...flags);
    startAgent(
      'shop',
      '--id',
      'signing',
      '--types',
      'sign',
      '--push',
      'origin',
      '--vote',
      '--endpoints',
      `${cluster.endpoints[2]}`,
      // Each node has its own limit of open votes, and a worker leaves a node that is slow.
      '--no-learn-voters',
      ...flags,
    );
    await served(api('queues/night'), { ...posting({ keepMs: 0, dead: { forMs: 1 } }), method: 'PUT' });
    writeFileSync(at('changes.txt'), `Tidy up ${hostile}\nBreak the build\n`);
    await cli('task', 'submit', 'fix', '--from', at('changes.txt'), '--id', 'night', '--queue', 'night', '--wait');
    const signed = [{ id: 'good' }, { id: 'bad' }, { id: 'stacked', after: ['bad'] }, { id: 'nothing' }];
    await served(api('tasks'), posting(signed.map((task) => ({ ...task, type: 'sign', payload: `Write ${task.id}.` }))));
    tab = await Tab.open(browser, `${cluster.endpoints[0]}/ui/`);
  });

  afterEach(async () => {
    expect(tab.faults.splice(0)).to.deep.equal([]);
    expect(await tab.page.locator('img').count()).to.equal(0);
  });

  after(async () => {
    await browser?.close();
    await Promise.all(agents.filter((agent) => agent.kill()).map((agent) => once(agent, 'exit')));
    await cluster?.down();
  });

  it('pipes a diff into git apply, which makes the tree of the commit', async () => {
    const { commit } = await changeOf('night-1');

    const tree = sh('ci', 'quorate task diff night-1 | git apply --cached; git write-tree; git reset -q');

    expect(tree).to.equal(sh('shop', `git rev-parse ${commit}^{tree}`));
  });

  it('shows each kind of file, beside transcript and check', async () => {
    await tab.go('/tasks/night-1', '42 tests have run', /Transcript.*Edited in/s, `${hostile}^M`, '\\u202eend', '20−2020+twenty');

    expect((await tab.page.locator('.diff > :first-child > :first-child').allInnerTexts()).map((text) => text.trim())).to.deep.equal([
      `${hostile} new`,
      'gone.txt deleted',
      'link new · symbolic link',
      'logo.png new · binary',
      'new name ä.txt renamed from old.txt',
      'numbers.txt',
      'run.sh plain file → executable',
      'very-long.txt new',
    ]);
    await tab.button('100 more lines').click();
    await tab.sees('500+500');
    await tab.page.getByText('very-long.txt').click();
    await tab.check('change', 'phone', 'light');
  });

  it('records who has rejected and approved it, and why', async () => {
    await tab.page.getByLabel('Your name').fill('lead');
    await tab.page.getByLabel('Your reason').fill(hostile);
    await tab.doubleClick(tab.button('Reject'));
    await tab.sees('night-1 is rejected.', 'rejected by lead');
    await tab.button('Approve').click();

    const { reviews } = await changeOf('night-1', 'approved');
    expect(reviews.map(({ by, reason }) => `${by}: ${reason}`)).to.deep.equal([`lead: ${hostile}`, 'lead: undefined']);
  });

  it('goes on with a dead change in its worktree, and links both tasks', async () => {
    await tab.go('/tasks/night-2', 'failed in round', '1+wrong');
    await tab.button('Ask for changes').click();
    await tab.sees('Write above what should change.');
    await tab.page.getByLabel('Your reason').pressSequentially('Call it j/k.');
    await tab.doubleClick(tab.button('Ask for changes'));
    const { revision = '', worktree, base } = await changeOf('night-2', 'changes_requested');
    await tab.sees(`This change has a revision, ${revision}.`);
    await tab.page.getByRole('link', { name: revision }).click();

    await tab.sees('Revises night-2: Call it j/k.', 'mended new', `Edited in ${worktree}.`);
    expect(await changeOf(revision)).to.include({ worktree, base, files: 1 });
    await tab.go('/batches/night', /8 files.*passed.*approved.*1 file.*failed.*changes requested/s);
    await tab.check('changes', 'phone', 'light');
  });

  it("shows a race's winning change, and revises only that", async () => {
    await cli('task', 'submit', 'fix', '--id', 'duel', '--race', 'one,two', '--budget', 'usd=5', '--wait');

    await tab.go('/tasks/duel', 'Winner', '1+made by duel');
    await cli('task', 'review', 'duel', '--ask', 'Once more.');

    const { revision = '', worktree } = await changeOf('duel', 'changes_requested');
    expect(await changeOf(revision)).to.include({ task: revision, worktree, files: 2 });
    expect(await served(api(`tasks/${revision}`))).to.deep.include({ budget: { usd: 5 } });
  });

  it('ends a task with a vote on its commit, unless nothing has changed', async () => {
    const { vote, repository, commit } = await changeOf('good', 'voting');

    expect(await served(api('tasks/good'))).to.nested.include({ state: 'succeeded', 'result.vote': vote });
    expect(await served(api(`votes/${vote}`))).to.include({ payload: JSON.stringify({ repository, commit, check: 'passed' }) });
    expect((await cli('task', 'review', 'good', '--approve')).stderr).to.contain(`quorate vote cast ${vote}`);
    expect((await cli('approve', 'good')).stderr).to.contain('quorate task review good --approve');
    expect(await changeOf('nothing')).to.include({ files: 0, verdict: 'unreviewed' });
  });

  it('takes the ballots of the dashboard, a script and a reviewing agent as the verdict', async () => {
    const { vote, repository } = await changeOf('good');
    const model = `tee "${at('asked-')}$QUORATE_VOTE_ID" | grep -c '^+made by bad' && echo reject || echo approve`;
    writeFileSync(at('model.sh'), model);
    const judge = `node '${example('judge.js')}' '${repository}' sh '${at('model.sh')}'`;
    startAgent('ci', '--id', 'judge', '--capabilities', 'opinion:change', '--judge', judge, '--endpoints', `${cluster.endpoints[3]}`);

    await tab.go(`/decisions/${vote}`);
    await tab.page.getByRole('link', { name: 'Read the diff of good' }).click();
    await tab.sees('approvals that it needs', 'Vote approve');
    await tab.check('change-vote', 'dark');
    expect(await tab.button('Approve').count()).to.equal(0);
    await tab.button('Vote approve').click();
    await castOn(vote, 'approve', 1);
    await castOn((await changeOf('bad')).vote, 'reject', 0, 1);
    await castOn((await changeOf('stacked')).vote, 'approve', 0, 1);

    await Promise.all([changeOf('good', 'approved'), changeOf('bad', 'rejected'), changeOf('stacked', 'approved')]);
    expect(readFileSync(at(`asked-${vote}`), 'utf8')).to.match(/Write good\..*\+made by good/s);
  });

  it('verifies the certificate offline, for that commit and repository alone', async () => {
    const { vote = '', repository, commit, base } = await changeOf('good');
    await cli('vote', 'cert', vote, at('cert.json'));
    const codeFor = async (hash: string, name = repository) =>
      (await inProcess('vote', 'verify', at('cert.json'), '--genesis', at('genesis.json'), '--approves', hash, '--repository', name)).code;

    expect(await Promise.all([codeFor(commit), codeFor(base), codeFor(commit, 'fork'), codeFor('HEAD')])).to.deep.equal([0, 7, 7, 2]);
  });

  it('merges only approved commits, and none that would bring a rejected one along', async () => {
    const { repository, commit, base } = await changeOf('good');
    const merge = mergeQueueOf(repository);

    const unchecked = merge('--check', 'echo clash; false', 'good');
    const { status, stdout } = merge('--check', 'test -e good.txt', 'night-1', 'bad', 'stacked', 'good', 'good');

    expect([unchecked.stdout, status]).to.deep.equal(['good: not merged: clash\n', 1]);
    expect(stdout).to.match(/^night-1: .*no vote\nbad: .*other_outcome.*\nstacked: .*main lacks.*\ngood: merged\ngood: merged before\n$/s);
    expect(sh('remote.git', 'git log -1 --format=%P main')).to.equal(`${base} ${commit}`);
  });

  it('merges a revision in place of the approved change, and its judge hears every request @soak', async () => {
    await served(api('tasks'), posting({ id: 'draft', type: 'sign' }));
    let change = await changeOf('draft');
    for (const request of ['Add this.', 'Add that.']) {
      await castOn(change.vote, 'approve', 0, 1);
      await cli('task', 'review', change.task, '--ask', request);
      change = await changeOf((await changeOf(change.task, 'approved')).revision ?? '');
    }
    await castOn(change.vote, 'approve', 0, 1);
    const { task, vote, repository } = await changeOf(change.task, 'approved');

    const { stdout } = mergeQueueOf(repository)('draft', task);

    expect(stdout).to.match(/^draft: not merged: .*draft\.rev-.*\ndraft\.rev-\w+: merged\n$/);
    expect(readFileSync(at(`asked-${vote}`), 'utf8')).to.match(/Add this\..*Add that\./s);
  });

  it('lands the signed commit itself, and a resolution only after a vote of its own @soak', async () => {
    const ids = ['rival-1', 'rival-2'];
    const land = () => cli('land', ...ids, '--onto', 'main', '--accept-resolutions', '--wait');
    const approve = async (id: string): Promise<string> => {
      await castOn((await changeOf(id)).vote, 'approve', 0, 1);
      return (await changeOf(id, 'approved')).commit;
    };
    await served(api('tasks'), posting(ids.map((id) => ({ id, type: 'sign' }))));
    const first = await approve('rival-1');
    await approve('rival-2');

    expect((await land()).stderr).to.contain('quorate vote cast');
    expect(sh('remote.git', 'git rev-parse main^2')).to.equal(first);
    const { revision = '' } = await changeOf('rival-2');
    await tab.go(`/tasks/${revision}`);
    await tab.sees('A landing waits for this change. It lands on main, as soon as it is approved.');
    const resolution = await approve(revision);

    expect(await land()).to.include({ code: 0 });
    expect(sh('remote.git', 'git rev-parse main')).to.equal(resolution);
  });

  it('counts a vote only as `vote verify --approves` does', async () => {
    await using client = createClient({ endpoints: cluster.endpoints });
    const { repository, worktree, base, commit } = await changeOf('good');
    const facts = { repository, worktree, base, commit, files: 1, added: 1, removed: 0 };
    const right = { kind: 'change', timeoutMs: 3_600_000, payload: JSON.stringify({ repository, commit, check: 'none' }) };
    const wrongs = { kind: { kind: 'deploy' }, payload: { payload: '{}' }, late: { validMs: 1000 }, right: {} };
    const worker = createWorker({ client, agent: { id: 'forger', capabilities: [] } }).onTask('forge', async ({ id, payload }, context) => {
      const opened = await served(api('votes'), posting({ ...right, subject: `change:${id}@${commit}`, ...(payload as object) }));
      const vote = String(opened['id']);
      await castOn(vote, 'approve', 0, 1, 2);
      await context.attach('change.json', JSON.stringify({ ...facts, vote }));
    });
    await worker.start();
    for (const [name, payload] of Object.entries(wrongs)) await client.tasks.submit({ id: `vote-${name}`, type: 'forge', payload });
    await changeOf('vote-right', 'approved');
    const objectionTo = (name: string) => until('an objection', async () => (await changeOf(`vote-${name}`)).voteObjection);

    const objections = await Promise.all(['kind', 'payload', 'late'].map((name) => objectionTo(name)));
    await worker.drain();

    expect(objections.join('\n')).to.match(/^its kind is deploy.*\nits payload .*\nit expired/);
    for (const name of ['kind', 'payload', 'late'])
      expect((await cli('land', `vote-${name}`, '--onto', 'main')).stderr).to.contain("doesn't count");
  });

  it('lets a finished change wait while too many votes are open, at the cost of no attempt', async () => {
    const others = Array.from({ length: 256 }, (_, count) => ({ subject: `other-${count}`, timeoutMs: 3_600_000 }));
    const { items } = (await served(api('votes', 2), posting(others))) as { items: { id: string }[] };
    await served(api('tasks'), posting({ id: 'late', type: 'sign' }));
    await until('the task to wait', async () => (await json(api('tasks/late')))?.['state'] === 'blocked' || undefined);

    await castOn(items[0]?.id, 'approve', 0, 1, 2);

    const { commit } = await changeOf('late', 'voting');
    expect(await served(api('tasks/late'))).to.include({ attempt: 1 });
    expect(sh('remote.git', `git for-each-ref --format='%(objectname)' 'refs/heads/quorate/late-*'`)).to.equal(commit);
  });
});
