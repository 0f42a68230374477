import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Shop } from '../../test/support/executor/shop.ts';
import { idOf, type Night } from './night.ts';
import { codeOf, hopeless, pathOf, promptOf, wishes } from './project.ts';

const good = wishes.filter(({ name }) => name !== hopeless);
/** A person edits the files of these meanwhile, so they conflict. */
const disputed = good.slice(8, 12);

/** Holds the third push to main after it has taken effect, and names its worker. */
const hookIn = ({ root }: Shop): string => `#!/bin/sh
grep -q refs/heads/main && [ "$(git rev-list --count main)" = 4 ] || exit 0
echo "$WORKER" > '${root}/pusher'
exec sleep 600
`;

/**
 * Reviews the night's changes and lands them with one command, while a worker and the leader die and a person pushes.
 */
export async function landBeforeLunch(night: Night, say: (text: string) => void): Promise<string> {
  const { shop } = night;
  await night.revive();
  for (const wish of wishes)
    expect(await night.quorate('task', 'review', idOf(wish), good.includes(wish) ? '--approve' : '--reject')).to.include({ code: 0 });
  say(`${good.length} changes are approved, and one is rejected`);
  writeFileSync(join(shop.remote, 'hooks/post-receive'), hookIn(shop), { mode: 0o755 });

  const landing = night.quorate('land', '--batch', 'night', '--onto', 'main', '--accept-resolutions', '--wait');
  const pusher = await shop.written('pusher');
  const desk = cloneOf(shop, 'desk');
  shop.commit(desk, Object.fromEntries(disputed.map((wish) => [pathOf(wish), codeOf(wish, 'throw new TypeError("not written yet")')])));
  shop.git(desk, 'push', 'origin', 'main');
  say(`a person has pushed edits of ${disputed.length} files to main`);
  await night.crew.find(({ id }) => id === pusher)?.worker.stop('SIGKILL');
  say(`killed the worker ${pusher} between its push and the record of it`);
  await night.killLeader();

  const { code, stdout, stderr } = await landing;
  expect(code, stderr).to.equal(0);
  expect(night.plot.returned.size).to.equal(disputed.length + 1);
  say(`${disputed.length} conflicts went back to their tools, and so did one of two changes that are red only together`);
  say(checkMain(shop));
  return stdout;
}

function cloneOf(shop: Shop, name: string): string {
  shop.git(shop.root, 'clone', shop.remote, name);
  return join(shop.root, name);
}

function checkMain(shop: Shop): string {
  const clone = cloneOf(shop, 'lunch');
  expect(shop.git(clone, 'log', '--format=%s', `${shop.base}..`).split('\n')).to.have.members([...good.map(promptOf), 'Add files']);
  writeFileSync(join(clone, 'installed'), '');
  const outputs = shop
    .git(clone, 'rev-list', 'main')
    .split('\n')
    .map((commit) => {
      shop.git(clone, 'checkout', commit);
      return execFileSync(process.execPath, ['test/examples.js'], { cwd: clone, encoding: 'utf8' });
    });
  expect(outputs[0]?.match(/^ok /gm)).to.have.length(good.length);
  return `${good.length} changes have landed exactly once, and all ${outputs.length} commits of main pass in a new clone`;
}
