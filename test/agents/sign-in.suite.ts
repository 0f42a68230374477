import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { done } from '../support/coding-tools/cases.ts';
import { type Home, homeFor } from '../support/coding-tools/home.ts';
import { type Model, shell, startModel } from '../support/coding-tools/model.ts';
import { type SignInServer, startSignInServer } from './sign-in-server.ts';
import { asUser, handOver } from './user.ts';

describe("the README's night, with a refresh token that works only once", () => {
  let model: Model;
  let server: SignInServer;
  let home: Home;
  afterEach(async () => {
    model.close();
    server.close();
    await asUser(home, 'quorate down');
  });

  it("goes on while three tools and the user's own Claude Code renew the sign-in", async () => {
    const waiting: (() => void)[] = [];
    model = await startModel(
      async ({ prompts, results }) => {
        const name = /Add (\w+)\./.exec(prompts.join())?.[1];
        if (name === undefined || results.length === 2) return done;
        await new Promise<void>((resolve) => waiting.push(resolve));
        return shell(`npm pkg set ${name}${results.length}=yes`);
      },
      (authorization) => server.accepts(authorization),
    );
    const plain = homeFor('claude', model.url, 'none');
    server = await startSignInServer(plain.root);
    home = { ...plain, env: { ...plain.env, ...server.env } };
    await handOver(home, 'claude', {
      '.claude/.credentials.json': server.stored(-1000),
      '../my shop/package.json': '{"name": "shop", "scripts": {"test": "true"}}',
      '../my shop/package-lock.json': '{"name": "shop", "lockfileVersion": 3, "packages": {}}',
      '../my shop/changes.txt': 'Add apples.\nAdd pears.\nAdd plums.\n',
    });
    const night = asUser(
      home,
      `quorate up >&2; git init -q; git add .; git -c user.name=T -c user.email=t@example.org commit -qm Begin
      quorate agent run --detach --preset claude --worktree --sandbox-tool --concurrency 3 --setup 'npm ci' --check 'npm test' \
        -- --permission-mode acceptEdits --allowedTools 'Bash(npm *)' >&2
      quorate task submit fix --from changes.txt --id night --wait >&2; quorate batch changes night`,
    );
    night.catch(() => {});
    /** Waits until all three tools ask the model, and answers them after an event. */
    async function whileAllRun(event: () => unknown) {
      while (waiting.length < 3 && server.refused.length === 0)
        await Promise.race([pause(100), night.then(() => expect.fail('the night has ended'))]);
      expect(server.refused).to.deep.equal([]);
      server.expire();
      await event();
      for (const answer of waiting.splice(0)) answer();
    }

    await whileAllRun(() => asUser(home, 'claude -p Hello. < /dev/null'));
    await whileAllRun(() => {});

    expect((await night).match(/succeeded +1 file.* passed/g)).to.have.length(3);
    expect(server).to.deep.include({ accepted: ['refresh-0', 'refresh-1', 'refresh-2'], refused: [] });
    expect(readFileSync(join(home.root, 'home/.claude/.credentials.json'), 'utf8')).to.contain('refresh-3');
  }).timeout(900_000);
});
