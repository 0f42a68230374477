import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { ForgeHttp } from '../../../src/coding/forge/forge-http.ts';
import { Forge } from '../../../src/coding/forge/forge.ts';
import { repositoryUrlOf } from '../../../src/coding/forge/open-forge.ts';
import { client, outputOf, quorate, resultOf, shop, start, submitNight, useWorkshop } from '../../support/executor/workshop.ts';
import { until, untilSlowly } from '../../support/polling.ts';
import { startGitea } from './gitea.ts';
import { GitHubMock } from './github.ts';

/** Adds a line to the file of its row in each turn. It keeps its feedback and its variables. */
const tool = `echo $QUORATE_TASK_ID >> "$(echo $QUORATE_TASK_ID | cut -d. -f1)"; cat "$QUORATE_FEEDBACK_FILE" >> $ROOT/feedback; env >> $ROOT/env
  echo '{"usd": 0.25}' > $QUORATE_USAGE_FILE; echo Raised it.`;

const line = (text: string) => quorate(shop.first, text);
const land = 'land --batch night --onto main --pull-request';
const kept = (name: string) => readFileSync(join(shop.root, name), 'utf8');

function worker(token: string | undefined, ...flags: string[]) {
  Object.assign(shop.env, { QUORATE_FORGE_TOKEN: token, COPY: `Bearer ${token}` });
  return start(shop.first, tool, '--check', 'env >> $ROOT/env', '--push', 'origin', ...flags);
}

async function approvedNight(rows: number): Promise<void> {
  await submitNight(shop.first, rows);
  for (let row = 1; row <= rows; row++) {
    await resultOf(`night-${row}`);
    await line(`task review night-${row} --approve`);
  }
}

/** Waits until the pull request of a row is open, with a commit other than this one. */
const pullOf = (id: string, before?: string) =>
  untilSlowly(`the pull request of ${id}`, async () => {
    const { landing } = JSON.parse((await line(`task review ${id} -o json`)).out);
    return landing?.state === 'open' && landing.pullRequest.head !== before ? { ...landing.pullRequest, landing: landing.id } : undefined;
  });

describe("a forge's API", () => {
  it("follows from the remote's URL", () => {
    const cases = [
      ['github', undefined, 'git@github.com:acme/shop.git', 'https://api.github.com'],
      ['github', undefined, 'https://github.com/acme/shop/', 'https://api.github.com'],
      ['github', undefined, 'acme@acme.ghe.com:acme/shop.git', 'https://api.acme.ghe.com'],
      ['github', undefined, 'ssh://git.example:2222/acme/shop.git', 'https://git.example/api/v3'],
      ['gitea', undefined, 'http://nas:3000/git/acme/shop.git', 'http://nas:3000/git/api/v1'],
      ['gitea', 'http://nas:3000/', 'nas:acme/shop', 'http://nas:3000/api/v1'],
    ] as const;
    for (const [kind, url, remote, api] of cases) expect(repositoryUrlOf({ kind, url }, remote)).to.equal(`${api}/repos/acme/shop`);
    expect(repositoryUrlOf({ kind: 'github' }, '/srv/git/shop.git')).to.equal(undefined);
  });
});

describe('pull requests at a real Gitea @slow', () => {
  let gitea: NonNullable<Awaited<ReturnType<typeof startGitea>>>;
  before(async function () {
    gitea = (await startGitea(['owner', 'writer', 'stranger'])) ?? this.skip();
  });
  after(() => (gitea as typeof gitea | undefined)?.stop());
  useWorkshop();

  it('open in a repository that was renamed meanwhile', async () => {
    const { must, url, tokens } = gitea;
    await must('owner', 'POST', '/user/repos', { name: 'before', auto_init: true, default_branch: 'main' });
    await must('owner', 'POST', '/repos/owner/before/contents/a', { new_branch: 'work', content: btoa('a') });
    const log: string[] = [];
    const http = new ForgeHttp(`${url}/api/v1/repos/owner/before`, {
      token: tokens['owner'] ?? '',
      env: {},
      log: (text) => log.push(text),
    });
    const forge = new Forge('gitea', http, (text) => log.push(text));
    await must('owner', 'PATCH', '/repos/owner/before', { name: 'after' });

    const pull = await forge.open({ head: 'work', base: 'main', title: 'Work', body: '' });

    expect(pull.html_url).to.equal(`${url}/owner/after/pulls/1`);
    expect([(await forge.openPulls()).length, http.url, log.length]).to.deep.equal([1, `${url}/api/v1/repos/owner/after`, 1]);
  });

  it('have their reviews and statuses read from all pages, without dismissed reviews', async () => {
    const { must, url, tokens } = gitea;
    const repo = '/repos/owner/pages';
    await must('owner', 'POST', '/user/repos', { name: 'pages', auto_init: true, default_branch: 'main' });
    await must('owner', 'PUT', `${repo}/collaborators/writer`, { permission: 'write' });
    await must('owner', 'POST', `${repo}/contents/a`, { new_branch: 'work', content: btoa('a') });
    const forge = new Forge('gitea', new ForgeHttp(`${url}/api/v1${repo}`, { token: tokens['owner'] ?? '', env: {}, log() {} }), () => {});
    const { head } = await forge.open({ head: 'work', base: 'main', title: 'Work', body: '' });
    const review = (event: string, word: string) =>
      must('writer', 'POST', `${repo}/pulls/1/reviews`, {
        event,
        body: `${word} review`,
        comments: [{ path: 'a', new_position: 1, body: `${word} line` }],
      });
    const { id } = await review('REQUEST_CHANGES', 'dismissed');
    await must('owner', 'POST', `${repo}/pulls/1/reviews/${id}/dismissals`, { message: '' });
    for (const word of ['first', 'second']) {
      await review('COMMENT', word);
      await must('writer', 'POST', `${repo}/issues/1/comments`, { body: `${word} comment` });
      await must('owner', 'POST', `${repo}/statuses/${head.sha}`, { state: 'failure', context: word });
    }

    const comments = await forge.commentsOn(await forge.pull(1));
    const [failures] = await forge.failuresOf(head.sha);

    expect(comments.map(({ text }) => text.split('\n')[1])).to.have.members(
      ['comment', 'review', 'line'].flatMap((kind) => [`first ${kind}`, `second ${kind}`]),
    );
    expect(failures?.text.match(/first|second/g)).to.have.members(['first', 'second']);
  });

  it("lead into a protected main, with revisions for a writer's comment and a failed status @soak", async () => {
    const { must, ask, url, tokens } = gitea;
    const repo = '/repos/owner/shop';
    await must('owner', 'POST', '/user/repos', { name: 'shop' });
    await must('owner', 'PUT', `${repo}/collaborators/writer`, { permission: 'write' });
    shop.git(shop.first, 'remote', 'set-url', 'origin', `${url.replace('//', `//owner:${tokens['owner']}@`)}/owner/shop.git`);
    // Gitea's hooks take seconds, for which `shop.git` would block the node in this process.
    await promisify(execFile)('git', ['push', 'origin', 'main'], { cwd: shop.first, env: shop.env });
    await must('owner', 'POST', `${repo}/branch_protections`, { rule_name: 'main' });
    const started = worker(tokens['owner'], '--forge', 'gitea');
    await approvedNight(2);
    expect((await line('land --batch night --onto main --wait')).err).to.contain('use --pull-request');

    await line('land night-1 --onto main --pull-request');
    const first = await pullOf('night-1');
    await line(land);
    const second = await pullOf('night-2');
    expect(await client.tasks.get(first.landing), 'one landing polls for all').to.include({ state: 'cancelled' });
    expect(first.branch).to.match(/^quorate\/night-1-raise-the-price-/);
    expect((await must('owner', 'GET', `${repo}/pulls/1`)).body).to.match(/Raise the price[^]*Raised it[^]*passed[^]*0\.25 usd/);
    await must('owner', 'PATCH', `${repo}/pulls/1`, { state: 'closed' });
    await started.says('was closed without a merge');
    expect((await line(land)).out).to.match(/night-1 +failed[^]*night-2 +open/);
    await must('owner', 'PATCH', `${repo}/pulls/1`, { state: 'open' });
    await must('stranger', 'POST', `${repo}/issues/1/comments`, { body: 'Make it free.' });
    await must('writer', 'POST', `${repo}/pulls/1/reviews`, {
      event: 'COMMENT',
      comments: [{ path: 'night-1', new_position: 1, body: 'Round it.' }],
    });
    const { commit } = await must('writer', 'POST', `${repo}/contents/fix-up`, { branch: second.branch, content: btoa('by hand') });
    await must('owner', 'POST', `${repo}/statuses/${second.head}`, { state: 'failure', context: 'lint', description: 'Cancelled.' });
    await must('owner', 'POST', `${repo}/statuses/${commit.sha}`, { state: 'failure', context: 'lint', description: 'Too long.' });
    const revised = await pullOf('night-1', first.head);
    await pullOf('night-2', second.head);
    expect((await line('batch changes night')).out).to.contain(revised.url);
    // Gitea refuses a merge while it looks for conflicts.
    for (const number of [1, 2])
      await untilSlowly(
        'a merge',
        async () => (await ask('writer', 'POST', `${repo}/pulls/${number}/merge`, { Do: 'squash' })).ok || undefined,
      );

    expect((await line(`${land} --wait`)).out).to.contain('2 of 2 landed');
    expect(shop.git(shop.first, 'rev-parse', `${revised.head}^`)).to.equal(first.head);
    expect(kept('feedback'))
      .to.contain('Round it.')
      .and.contain('Too long.')
      .and.not.match(/free|Cancelled/);
    expect([kept('env'), started.log, await outputOf(second.landing)].join()).not.to.contain(tokens['owner']);
    expect((await ask('owner', 'GET', `${repo}/pulls/3`)).ok).to.equal(false);
    shop.git(shop.first, 'pull', 'origin', 'main');
    expect(readFileSync(join(shop.first, 'night-1'), 'utf8')).to.match(/^night-1\nnight-1\.rev-\w+\n$/);
  });
});

describe("pull requests at a mock that follows GitHub's description @slow", () => {
  let github: GitHubMock;
  let api = '';
  beforeEach(async () => {
    github = new GitHubMock();
    api = `${await github.listen()}/repos/acme/shop`;
  });
  afterEach(() => github.close());
  useWorkshop();

  it('opens one despite a crash, waits out a rate limit, and revises three times @soak', async () => {
    const flags = ['--forge', 'github', '--forge-url', api];
    const crashing = worker('secret-token', ...flags);
    const branches: string[] = [];
    let end = {};
    const pull = (ref = branches[0] ?? '', id = 1) => ({
      number: id,
      state: 'open',
      html_url: `https://github.example/acme/shop/pull/${id}`,
      updated_at: '2020-01-01T00:00:00Z',
      head: { ref, sha: shop.git(shop.remote, 'rev-parse', ref), repo: { id } },
      base: { ref: 'main', repo: { id: 1 } },
      ...end,
    });
    const comments = ['stranger', 'writer'].map((login, id) => ({ id, user: { login }, body: `Words of a ${login}.<!-- hidden -->` }));
    github.handlers = {
      'pulls/create'({ body }) {
        branches.push(body.head);
        crashing.child.kill('SIGKILL');
        github.limit = 5;
        return pull();
      },
      // The first is that of a fork.
      'pulls/list': () => ('state' in end ? [] : branches.flatMap((ref) => [pull(ref, 2), pull(ref)])),
      'pulls/get': () => pull(),
      'issues/list-comments': () => comments,
      'pulls/list-reviews': () => [{ user: { login: 'writer' }, state: 'APPROVED', body: 'Fine.' }],
      'pulls/list-review-comments': () => [{ user: { login: 'writer' }, path: 'night-1', diff_hunk: '@@\n+night-1', body: 'This line.' }],
      'repos/get-collaborator-permission-level': ({ url }) => ({ permission: url.pathname.includes('writer') ? 'write' : 'read' }),
      'repos/get-combined-status-for-ref': () => ({ statuses: [{ context: 'docs', state: 'success' }] }),
      'checks/list-for-ref': () => ({ check_runs: [{ name: 'unit', conclusion: 'failure', output: { title: 'Two fail.' } }] }),
    };
    await approvedNight(1);

    await line(land);
    await until('the crash', () => github.flaws[0] ?? branches[0]);
    expect(github.flaws).to.deep.equal([]);
    await crashing.exited;
    const second = worker('secret-token', ...flags);
    for (const round of [1, 2, 3]) await until(`round ${round}`, () => second.log.split('goes back')[round]);
    await second.says('is left to you after 3 rounds');
    shop.git(shop.remote, 'update-ref', 'refs/heads/main', branches[0] ?? '');
    end = { state: 'closed', merged_at: '2020-01-02T00:00:00Z' };

    expect((await line(`${land} --wait`)).out).to.contain('1 of 1 landed');
    expect([github.flaws, branches.length, kept('feedback').match(/Two fail/g)?.length]).to.deep.equal([[], 1, 3]);
    expect(kept('feedback').match(/Words.*|This line|Fine|docs/g)).to.deep.equal(['Words of a writer.', 'This line']);
    const [limited, next] = github.calls.slice(github.calls.findIndex(({ status }) => status === 403));
    expect(next?.atMs).to.be.at.least((limited?.atMs ?? Infinity) + 5000);
    expect(github.calls.filter(({ operation }) => operation === 'pulls/list-reviews')).to.have.length(1);
    expect(github.calls.map(({ status }) => status)).to.include(304);
  });

  it('opens the others if the remote refuses one branch, and opens another after a reset has undone a merge @soak', async () => {
    worker('secret-token', '--forge', 'github', '--forge-url', api);
    const pulls: { number: number; state: string; head: { ref: string; sha: string }; merged_at?: string }[] = [];
    const shown = (pull: (typeof pulls)[number] | undefined) => ({
      ...pull,
      html_url: `https://github.example/acme/shop/pull/${pull?.number}`,
      base: { ref: 'main' },
    });
    github.handlers = {
      'pulls/create': ({ body: { head: ref } }) =>
        shown(
          pulls[pulls.push({ number: pulls.length + 1, state: 'open', head: { ref, sha: shop.git(shop.remote, 'rev-parse', ref) } }) - 1],
        ),
      'pulls/list': () => pulls.filter(({ state }) => state === 'open').map((pull) => shown(pull)),
      'pulls/get': ({ url }) => shown(pulls[Number(url.pathname.split('/').at(-1)) - 1]),
    };
    await approvedNight(2);
    writeFileSync(join(shop.remote, 'hooks', 'update'), '#!/bin/sh\ncase $1 in *night-1-raise*) exit 1; esac\n', { mode: 0o755 });

    await line(land);
    const { head } = await pullOf('night-2');
    shop.git(shop.remote, 'update-ref', 'refs/heads/main', head);
    Object.assign(pulls[0] ?? {}, { state: 'closed', merged_at: '2020-01-02T00:00:00Z' });
    expect((await line(`${land} --wait`)).out).to.match(/night-1 +failed .*is refused[^]*night-2 +merged/);

    shop.git(shop.remote, 'update-ref', 'refs/heads/main', shop.base);
    expect((await line('land night-2 --onto main --pull-request --wait')).err).to.contain('no longer has it');
    await line('land night-2 --onto main --pull-request');
    expect(await pullOf('night-2')).to.include({ number: 2 });
  });

  it('waits while the merge queue locks its branch, and ends as merged @soak', async () => {
    const started = worker('secret-token', '--forge', 'github', '--forge-url', api);
    const pulls: Record<string, unknown>[] = [];
    const comments: object[] = [];
    github.handlers = {
      'pulls/create'({ body: { head: ref } }) {
        const head = { ref, sha: shop.git(shop.remote, 'rev-parse', ref) };
        pulls.push({ number: 1, state: 'open', html_url: 'https://github.example/acme/shop/pull/1', head, base: { ref: 'main' } });
        return pulls[0];
      },
      'pulls/list': () => pulls.filter(({ state }) => state === 'open'),
      'pulls/get': () => pulls[0],
      'issues/list-comments': () => comments,
    };
    await approvedNight(1);
    await line(land);
    const { head } = await pullOf('night-1');
    const refusal =
      'echo "error: GH006: Protected branch update failed for $1."; echo "- A pull request for this branch has been added to a merge queue."';
    writeFileSync(join(shop.remote, 'hooks', 'update'), `#!/bin/sh\ncase $1 in *night-1-raise*) ${refusal}; exit 1; esac\n`, {
      mode: 0o755,
    });

    comments.push({ id: 1, user: { login: 'acme' }, body: 'Round it.' });
    await started.says("is in the forge's merge queue");
    shop.git(shop.remote, 'update-ref', 'refs/heads/main', head);
    Object.assign(pulls[0] ?? {}, { state: 'closed', merged_at: '2020-01-02T00:00:00Z' });

    expect((await line(`${land} --wait`)).out).to.match(/night-1 +merged [^]*1 of 1 landed/);
    expect(started.log).to.contain('without the revision night-1.rev-').and.not.contain('night-1: failed');
  });

  it('ignores the line comments of a dismissed review', async () => {
    const forge = new Forge('github', new ForgeHttp(api, { token: 'secret', env: {}, log() {} }), () => {});
    const user = { login: 'acme' };
    const states = ['DISMISSED', 'COMMENTED'];
    github.handlers = {
      'pulls/list-reviews': () => states.map((state, id) => ({ id, user, state })),
      'pulls/list-review-comments': () => states.map((body, id) => ({ id, user, body, pull_request_review_id: id })),
    };

    const comments = await forge.commentsOn(await forge.pull(1));

    expect([comments.map(({ text }) => text), github.flaws]).to.deep.equal([['acme comments:\nCOMMENTED'], []]);
  });

  describe('with jobs of GitHub Actions', () => {
    const tokens: unknown[] = [];
    const storage = createServer(({ headers }, response) => {
      tokens.push(headers.authorization);
      const lines = [...Array(20_000).fill('compiling'), '\u001B[31mprice is 1\u001B[0m', '##[error]exit code 1', 'Post job cleanup.'];
      response.end(lines.map((text) => `2027-01-04T01:02:03.0000000Z ${text}\n`).join(''));
    });
    before(() => once(storage.listen(0, '127.0.0.1'), 'listening'));
    after(() => storage.close().closeAllConnections());

    /** The feedback of two polls, which must be equal, and the worker's warnings. */
    async function feedbackWith(handlers: GitHubMock['handlers'], ...forbidden: string[]) {
      const log: string[] = [];
      const forge = new Forge('github', new ForgeHttp(api, { token: 'secret', env: {}, log() {} }), (text) => log.push(text));
      const location = () => `http://127.0.0.1:${(storage.address() as AddressInfo).port}/log`;
      Object.assign(github, { forbidden, handlers: { ...handlers, 'actions/download-job-logs-for-workflow-run': location } });
      const first = await forge.failuresOf('abc');
      const second = await forge.failuresOf('abc');
      expect([second, github.flaws, tokens.filter(Boolean)]).to.deep.equal([first, [], []]);
      return { text: first[0]?.text, log };
    }
    const job = (conclusion: string, message: string, more = {}) => ({
      'checks/list-for-ref': () => ({ check_runs: [{ id: 5, name: 'unit', conclusion }] }),
      'checks/list-annotations': () => [{ annotation_level: 'failure', message, ...more }],
    });

    it('gives the annotations and the end of the log of a failed job', async () => {
      const { text } = await feedbackWith(job('failure', 'expected 2', { path: 'price.js', start_line: 3 }));

      expect(text).to.match(/^CI has failed: unit\nprice.js:3: expected 2\n.*compiling\nprice is 1\n##\[error]exit code 1$/s);
    });

    it('tells a timeout from the cancel of a person', async () => {
      const timedOut = await feedbackWith(job('cancelled', 'The job has exceeded the maximum execution time of 10m0s'));
      const cancelled = await feedbackWith(job('cancelled', 'The run was canceled by @writer.'));

      expect(timedOut.text).to.contain('maximum execution time');
      expect(cancelled.text).to.equal(undefined);
    });

    for (const conclusion of ['failure', 'cancelled'])
      it(`warns once without the right for checks, and finds a workflow that ends as ${conclusion}`, async () => {
        const runs = [
          { id: 1, name: 'old', conclusion: 'cancelled' },
          { id: 2, name: 'CI', conclusion },
        ];
        const handlers = {
          'repos/get-combined-status-for-ref': () => ({ statuses: [{ context: 'docs', state: 'failure' }] }),
          'actions/list-workflow-runs-for-repo': () => ({ workflow_runs: runs }),
          'actions/list-jobs-for-workflow-run': () => ({ jobs: [{ name: 'unit', conclusion, steps: [{ name: 'npm test', conclusion }] }] }),
        };

        const { text, log } = await feedbackWith(handlers, 'checks/list-for-ref');

        expect(text).to.match(/^CI has failed: docs\n\nCI has failed: CI \/ unit, at the step npm test\n.*price is 1/s);
        expect(log).to.have.length(1);
      });
  });
});
