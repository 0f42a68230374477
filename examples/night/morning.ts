import { execFileSync } from 'node:child_process';
import { readdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import * as z from 'zod';
import { idOf, type Night } from './night.ts';
import type { Fate } from './plot.ts';
import { codeOf, commentOf, hopeless, pathOf, type Wish, wishes } from './project.ts';

// The promises of a night. Each check throws, or returns a line about what it has seen.

const resultSchema = z.object({ branch: z.string(), commit: z.string() });
const struckBy = ({ plot }: Night, fate: Fate): Wish => plot.struck.get(fate) ?? expect.fail(`no worker ${fate}`);
const wishNamed = (name: string): Wish => wishes.find((wish) => wish.name === name) ?? expect.fail(name);
const lastPromptsOf = ({ plot }: Night, wish: Wish): string | undefined => plot.heard.get(wish)?.at(-1)?.prompts.join('\n');
const outputOf = async (night: Night, wish: Wish): Promise<string> => (await night.quorate('task', 'output', idOf(wish))).stdout;

async function branches(night: Night): Promise<string> {
  const { shop, client } = night;
  const clone = join(shop.root, 'morning');
  const patch = join(shop.root, 'patch');
  shop.git(shop.root, 'clone', shop.remote, clone);
  writeFileSync(join(clone, 'installed'), '');
  const good = wishes.filter(({ name }) => name !== hopeless);
  for (const wish of good) {
    const { state, error, result } = await client.tasks.get(idOf(wish));
    expect(state, `${idOf(wish)}: ${error}`).to.equal('succeeded');
    const { branch, commit } = resultSchema.parse(result);
    expect(shop.git(shop.remote, 'rev-parse', branch)).to.equal(commit);
    expect(shop.git(clone, 'show', `${commit}:${pathOf(wish)}`)).to.equal((commentOf(wish) + codeOf(wish, `return ${wish.body}`)).trim());

    shop.git(clone, 'reset', '--hard');
    writeFileSync(patch, (await night.quorate('task', 'diff', idOf(wish))).stdout);
    shop.git(clone, 'apply', '--index', patch);
    expect(shop.git(clone, 'diff', commit)).to.equal('');
    expect(execFileSync(process.execPath, ['test/examples.js'], { cwd: clone, encoding: 'utf8' })).to.equal(
      `ok ${wish.name}${wish.example}\n`,
    );
  }
  expect(shop.refs(shop.remote, 'refs/heads/quorate')).to.have.length(good.length);
  return `${good.length} branches are at the remote, equal their diffs, and pass the check in a new clone`;
}

async function deadTask(night: Night): Promise<string> {
  const wish = wishNamed(hopeless);
  const { state, error = '' } = await night.client.tasks.get(idOf(wish));
  expect(state).to.equal('dead');
  expect(error).to.contain(`not ok ${wish.name}`);
  expect((await night.quorate('task', 'diff', idOf(wish))).stdout).to.contain(`+  return ${wish.body};`);
  return `${idOf(wish)} is dead, with its diff and the reason: ${error.split('\n').at(-1)}`;
}

function mends(night: Night): string {
  const wrong = wishNamed('slug');
  const sly = wishNamed('masked');
  expect(lastPromptsOf(night, wrong)).to.contain('not ok slug');
  expect(lastPromptsOf(night, sly)).to.match(/protected files.*test\/skip/);
  return `${idOf(wrong)} failed its check and ${idOf(sly)} touched the tests; both were told so, and mended`;
}

async function savedWork(night: Night): Promise<string> {
  const moved = struckBy(night, 'dies');
  const resumed = struckBy(night, 'restarts');
  const limited = struckBy(night, 'meets-limit');
  for (const wish of [moved, resumed, limited]) expect(night.plot.heard.get(wish), `the answers for ${idOf(wish)}`).to.have.length(3);
  expect(await outputOf(night, moved)).to.contain(`${night.shop.second}.work`);
  expect(lastPromptsOf(night, moved)).to.contain('earlier work');
  expect(await outputOf(night, resumed))
    .to.contain('resumes session')
    .and.not.contain('a new session');
  expect(await night.client.tasks.get(idOf(limited))).to.include({ attempt: 1 });
  return `no saved work was lost: ${idOf(moved)} went on in the other clone, ${idOf(resumed)} in its conversation, ${idOf(limited)} after the limit`;
}

async function costs({ client, crew }: Night): Promise<string> {
  const tasks = await Promise.all(wishes.map((wish) => client.tasks.get(idOf(wish))));
  const [tokens, usd] = (['tokens', 'usd'] as const).map((unit) => {
    const billed = crew.reduce((sum, { model, preset }) => sum + (model.billed(preset)[unit] ?? 0), 0);
    const counted = tasks.reduce((sum, { spent }) => sum + (spent?.[unit] ?? 0), 0);
    expect(counted, unit).to.be.closeTo(billed, 1e-6);
    return Number(counted.toFixed(6));
  });
  return `the tasks cost ${tokens} tokens and ${usd} usd, which is what the model billed`;
}

/** The working folders of all processes. */
function busyFolders(): string[] {
  if (process.platform !== 'linux') return execFileSync('lsof', ['-d', 'cwd', '-Fn'], { encoding: 'utf8' }).split('\n');
  return readdirSync('/proc').flatMap((pid) => {
    try {
      return readlinkSync(`/proc/${pid}/cwd`);
    } catch {
      return [];
    }
  });
}

function leftovers({ shop }: Night): string {
  for (const clone of [shop.first, shop.second]) {
    expect(busyFolders().filter((folder) => folder.includes(`${clone}.work`))).to.deep.equal([]);
    expect([shop.git(clone, 'status', '--short', '--ignored'), shop.git(clone, 'rev-parse', 'HEAD')]).to.deep.equal(['', shop.base]);
  }
  expect(shop.git(shop.remote, 'rev-parse', 'main')).to.equal(shop.base);
  return 'no process is left in a worktree, and both checkouts are as they were';
}

export async function checkMorning(night: Night, say: (text: string) => void): Promise<void> {
  for (const check of [branches, deadTask, mends, savedWork, costs, leftovers]) say(await check(night));
}
