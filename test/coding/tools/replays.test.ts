import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Counted } from '../../../src/coding/tools/run-cost.ts';
import { troubleOf } from '../../../src/executor/drivers/trouble.ts';
import { type Capture, capturesOf, upTo } from '../../support/coding-tools/captures.ts';
import { casesOf, expectOutcome } from '../../support/coding-tools/cases.ts';
import { type ToolName, toolNames } from '../../support/coding-tools/tools.ts';
import { ReplayedTask } from './replayed-task.ts';

const replay = (name: ToolName, capture: Capture) => new ReplayedTask({ name }).attempt([capture]);

for (const name of toolNames)
  describe(`agent run: the captured output of ${name}`, () => {
    for (const [title, each] of casesOf(name))
      it(`${title}: ${each.is}`, async () => {
        const usersSessions = new Map<string, Counted>();

        for (const capture of capturesOf(name, title))
          expectOutcome(await new ReplayedTask({ name, ...each }).attempt([capture], { usersSessions }), each);
      });

    it('keeps its answer if the tool hangs afterwards', async () => {
      expect(await replay(name, { ...capturesOf(name, 'ok')[0], exit: undefined })).to.deep.equal({
        is: 'answered',
        text: 'All done.',
        tokens: 2200,
      });
    });

    for (const [title, scope] of [
      ['limit', 'account'],
      ['down', 'agent'],
      ['unreachable', 'agent'],
    ] as const)
      it(`${title}: the ${scope} rests`, async () => {
        const task = new ReplayedTask({ name });

        await task.attempt(capturesOf(name, title));

        expect(task.error).to.have.property('scope', scope);
      });

    it('blames the task for a crash, but not for a tool that is missing', async () => {
      const outcomes = await Promise.all([1, 127].map((exit) => replay(name, { exit, stdout: '', stderr: 'oops' })));

      expect(outcomes.map(({ is }) => is)).to.deep.equal(['failed', 'rests']);
    });
  });

describe('agent run: a tool that is denied a call', () => {
  it('succeeds if it has changed a file with a command @slow', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-denied-'));
    const [patch] = capturesOf('codex', 'denied-patch');
    const command = '{"type":"item.completed","item":{"command":"touch new.txt","status":"completed"}}\n';
    const capture = { ...patch, stdout: patch.stdout.replace('{"type":"turn.completed"', (end) => command + end) };
    const attempt = (onRun?: () => void) => new ReplayedTask({ name: 'codex' }).attempt([{ ...capture, onRun }], { folder });
    // The times of files come from a coarser clock.
    const touchLater = (): void => {
      const startMs = Date.now();
      do writeFileSync(join(folder, 'new.txt'), 'New.');
      while (statSync(join(folder, 'new.txt')).ctimeMs <= startMs + 1);
    };

    const outcomes = [await attempt(), await attempt(touchLater)];
    rmSync(folder, { recursive: true });

    expect(outcomes.map(({ is }) => is)).to.deep.equal(['dead', 'answered']);
  });

  it('begins a new session at a retry', async () => {
    const task = new ReplayedTask({ name: 'claude' });

    await task.attempt(capturesOf('claude', 'denied-edit'));
    await task.attempt(capturesOf('claude', 'ok'));

    expect(task.runs[1]?.args).not.to.contain('--resume');
  });
});

describe('agent run: a release of claude that attaches any file', () => {
  it('stops its worker at a prompt that names a file', async () => {
    const [ok] = capturesOf('claude', 'ok');
    const old = { ...ok, stdout: ok.stdout.replace(/(?<="claude_code_version":")[\d.]+/, '2.1.200') };
    const attempt = (request: string) => new ReplayedTask({ name: 'claude' }).attempt([old], { turns: [{ round: 1, request }] });

    expectOutcome(await attempt('Quote @~/.netrc'), { is: 'stops', says: /update it to 2\.1\.248/ });
    expectOutcome(await attempt('Write to ada@example.org'), { is: 'answered', says: /All done/ });
  });
});

describe('agent run: the output of gemini as one JSON value', () => {
  for (const [title, each] of casesOf('gemini').filter(([name]) => ['ok', 'limit', 'loop', 'signed-out'].includes(name)))
    it(`${title}: ${each.is}`, async () => expectOutcome(await replay('gemini', capturesOf('gemini', `plain-${title}`)[0]), each));
});

describe("agent run: the errors in a tool's own lists", () => {
  for (const title of ['spend-cap', 'workspace-credits'])
    it(`codex, ${title}: the account rests`, async () => {
      const task = new ReplayedTask({ name: 'codex' });

      await task.attempt(capturesOf('codex', title));

      expect(task.error).to.include({ scope: 'account', retryAfterMs: 15 * 60_000 });
    });

  for (const [mark, is] of Object.entries({
    cloud_credential_error: 'rests',
    account_on_hold: 'stops',
    verification_required: 'stops',
    oauth_org_not_allowed: 'stops',
    invalid_request: 'failed',
  }))
    it(`claude, ${mark}: ${is}`, async () => {
      const [capture] = capturesOf('claude', 'invalid');

      expect(await replay('claude', { ...capture, stdout: capture.stdout.replace(/"error":"\w+"/, `"error":"${mark}"`) })).to.include({
        is,
      });
    });

  for (const words of [
    'read ETIMEDOUT',
    'write EPIPE',
    'write EPROTO',
    'Premature close',
    'ERR_STREAM_PREMATURE_CLOSE',
    'Body Timeout Error',
    'connect ENETUNREACH',
    'Incomplete JSON segment at the end',
  ])
    it(`gemini, ${words}: rests`, async () => {
      const stdout = JSON.stringify({ type: 'result', status: 'error', error: { message: `[API Error: ${words}]` } });

      expect(await replay('gemini', { exit: 1, stdout, stderr: '' })).to.include({ is: 'rests' });
    });
});

describe('agent run: the end of a usage limit', () => {
  it("is awaited if Claude Code ends right after its provider's rejection", async () => {
    const stdout = upTo(capturesOf('claude', 'limit')[0].stdout, 'rate_limit_event');

    expect(await replay('claude', { exit: 1, stdout, stderr: '' })).to.include({ is: 'rests' });
  });

  for (const [words, seconds] of [
    ['Try again at 11:30 PM.', 31 * 60],
    ['Try again at Jan 2nd, 2027 12:05 AM.', 66 * 60],
    ['Try again in 2 hours 5 minutes.', 125 * 60],
    ['Your quota will reset after 1h2m3s.', 3723],
    ['Please retry in 7.5s.', 7.5],
    ['You have hit your usage limit.', 15 * 60],
    ["This request would exceed your account's rate limit.", 15 * 60],
    ['Try again later.', undefined],
  ] as const)
    it(`is read from "${words}"`, () => {
      expect(troubleOf(words, 429, new Date(2027, 0, 1, 23).getTime())).to.include({
        fault: 'passing',
        retryAfterMs: seconds && 1000 * seconds,
      });
    });
});
