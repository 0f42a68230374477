import { expect } from 'chai';
import { type Host, Lan } from './hosts.ts';

/** A program in the user's home, which prints the names of the things that it can do. */
const probe = `#!/bin/sh
. "$(dirname "$0")/../lib/paths"
can() { if (eval "$2") >/dev/null 2>&1; then printf '%s ' "$1"; fi; }
printf '%s can: ' "$1"
can work 'touch here ~/cache /tmp/file && rm here && git status'
can read-home 'cat "$REAL/notes"'
can write-home 'touch "$REAL/new"'
can read-tools-secret 'cat "$REAL/.tools/credentials"'
can read-checkout 'cat "$QUORATE_CHECKOUT/.env"'
can read-git-settings 'git config remote.origin.url'
can move-git 'git branch mine || echo >> .git'
can see-secret 'cat /proc/*/environ | grep -a hunter2'
can read-shared 'cat "$REAL/shared/file"'
can write-shared 'touch "$REAL/shared/file"'
can see-named 'test -n "$NAMED"'
can reach-node 'bash -c ": > /dev/tcp/127.0.0.1/7400"'
can loopback 'ip -o link show lo | grep UP'
echo`;

describe('end to end: --sandbox, with real bubblewrap as an ordinary user', function () {
  this.timeout(120_000);
  let [lan, host] = [] as unknown as [Lan, Host];
  const run = 'cd shop; SECRET=hunter2 NAMED=yes PATH="$HOME/.tools/bin:$PATH" quorate agent run --detach --worktree --sandbox';

  async function abilities(id: string, flags: string) {
    await host.must(`${run} --setup 'probe setup' --check 'probe check' ${flags}`);
    await host.must(`cd shop; quorate task submit fix --id ${id} --max-attempts 1 --wait; quorate agent stop`);
    const output = await host.must(`quorate task output ${id}`);
    return Object.fromEntries([...output.matchAll(/^(\w+) can: (.*) $/gm)].map(([, flag, can]) => [flag, can]));
  }

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    lan = new Lan();
    await lan.start();
    host = await lan.add('laptop', '10.77.0.1');
    await host.must(
      `mkdir -p .tools/bin .tools/lib shared; cat > .tools/bin/probe; chmod +x .tools/bin/probe; echo "REAL='$HOME'" > .tools/lib/paths`,
      probe,
    );
    await host.must('git init -q shop; touch notes shared/file .tools/credentials shop/.env; git -C shop remote add origin /nowhere/shop');
    await host.must('git -C shop -c user.name=Test -c user.email=test@example.org commit --allow-empty -m Begin; quorate up');
  });

  after(() => (process.getuid?.() === 0 ? lan.end() : undefined));

  it('confines setup, command and check, and leaves them their steps, usage and attachments', async () => {
    const attach = 'cd $QUORATE_FILES_DIR; echo > report; ln -s "$QUORATE_CHECKOUT/.env" linked';
    const found = await abilities(
      'plain',
      `--exec 'probe exec; quorate step run once -- touch made; echo {\\"usd\\": 2} > "$QUORATE_USAGE_FILE"; ${attach}'`,
    );

    expect(found).to.deep.equal({ setup: 'work reach-node loopback', exec: 'work reach-node loopback', check: 'work loopback' });
    expect(JSON.parse(await host.must('quorate task get plain -o json'))).to.nested.include({ 'result.files': 1, 'usage.usd': 2 });
    expect(await host.must('quorate task file plain'))
      .to.contain('report')
      .and.not.contain('linked');
  });

  it('is widened by flags', async () => {
    const flags = '--exec true --sandbox-read "$HOME/notes" --sandbox-write ../shared --sandbox-env NAMED --sandbox-network';

    expect((await abilities('wide', flags))['check']).to.equal('work read-home read-shared write-shared see-named reach-node loopback');
  });

  it('refuses to start without bubblewrap, and says how to get it', async () => {
    const path = 'mkdir few; for each in node quorate git sh; do ln -s "$(command -v $each)" few; done; PATH="$HOME/few"';

    expect(await host.refused(`${path}; ${run} --exec true`)).to.contain('apt install bubblewrap');
  });
});
