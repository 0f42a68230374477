import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect } from 'chai';
import { until } from '../../support/polling.ts';
import { type Host, Lan } from '../../support/processes/hosts.ts';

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
can move-git 'git -C "$QUORATE_CHECKOUT" branch mine && test -e "$QUORATE_CHECKOUT/.git/refs/heads/mine" || echo >> .git'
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
  const confined = 'quorate agent run --detach --worktree --sandbox';
  const run = `cd shop; SECRET=hunter2 NAMED=yes PATH="$HOME/.tools/bin:$PATH" ${confined}`;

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
    const attach = String.raw`cd $QUORATE_FILES_DIR; echo > report; for name in $(printf "\377") linked; do ln -s "$QUORATE_CHECKOUT/.env" $name; done`;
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

  /** Runs one task in a new repository with this script as `--exec`, and returns the task. `$REAL` is the user's home. */
  async function taskIn(id: string, preparation: string, script: string, flags = '') {
    const commit = 'git add --all; git -c user.name=Test -c user.email=test@example.org commit -qm Begin';
    await host.must(`git init -q ${id}; cd ${id}; cat > tool.sh; echo 1 > price; ${preparation}; ${commit}`, script);
    const worker = `${confined} --sandbox-env REAL --exec 'sh "$(git rev-parse --show-toplevel)/tool.sh"'`;
    await host.must(`cd ${id}; REAL="$HOME" PATH="$PATH:" ${worker} ${flags}`);
    await host.run(`cd ${id}; quorate task submit fix --id ${id} --max-attempts 1 --wait; quorate agent stop`);
    expect(await host.must('find . -maxdepth 1 -name "escaped*"')).to.equal('');
    return JSON.parse(await host.must(`quorate task get ${id} -o json`));
  }

  it('obeys no settings of a nested repository or a submodule', async () => {
    const script = `
      [ $QUORATE_ROUND = 1 ] || exit 0
      rm price
      for each in price vendor; do (
        git init -q $each; cd $each; echo 1 > file; echo '* filter=own' > .gitattributes; git add --all
        git -c user.name=Test -c user.email=test@example.org commit -qm Begin
        git config filter.own.clean "touch '$REAL/escaped-$each'; cat"; echo 2 > file
      ) done
      quorate step save 1`;
    const submodule = `mkdir vendor; git update-index --add --cacheinfo 160000,${'1'.repeat(40)},vendor`;

    const { error } = await taskIn('nested', submodule, script);

    expect(error).to.contain("nested repository can't be saved: vendor, price");
  });

  it("runs no program of the worktree for git, and keeps the user's filters and ignored files", async () => {
    const settings = [
      `echo 'tr a-z A-Z' > clean.sh; git config filter.own.clean 'sh clean.sh'; git lfs install --local`,
      'echo personal > ../ignored; git config core.excludesFile ~/ignored',
    ];
    const script = `
      printf '#!/bin/sh\ntouch "%s/escaped"\n' "$REAL" | tee clean.sh git bwrap > find; chmod +x git bwrap find
      printf 'loud filter=own\nlarge filter=lfs\n' > .gitattributes; seq 1000 > large; touch personal
      mkfifo .lfsconfig; mkdir deep; mkfifo deep/.gitignore deep/.gitattributes; touch deep/file
      quorate step save 1 && echo word > loud`;

    const { result, error } = await taskIn('filters', settings.join('; '), script, '--check "test -s large"');

    expect(error).to.equal(undefined);
    expect(await host.must(`cd filters; git show ${result.commit}:loud ${result.commit}:large`)).to.match(/^WORD\n.*git-lfs.*size 3893$/s);
    expect(await host.must('git -C filters log --all --format= --name-only'))
      .to.contain('deep/file')
      .and.not.contain('personal');
  });

  it('follows no link in place of the usage file', async () => {
    const script = 'ln -s "$REAL/usage.json" "$QUORATE_USAGE_FILE"';

    const { usage, state } = await taskIn('usage', `printf '{"usd": 7}' > ../usage.json`, script);

    expect({ state, usd: usage?.usd }).to.deep.equal({ state: 'dead', usd: undefined });
  });

  it('follows no link in place of the folder of --dir', async () => {
    const script = `
      [ $QUORATE_ROUND = 1 ] || exec touch file
      cd ../..; rm -r packages; ln -s "$REAL" packages`;
    const preparation = 'mkdir -p packages/escaped; touch packages/escaped/file';

    const { state } = await taskIn('links', preparation, script, '--dir packages/escaped --check true');

    expect(state).to.equal('succeeded');
  });

  it('has git read in a sandbox while the command runs, which could swap a file for a link', async () => {
    const filter = `git config filter.where.clean "cat > /dev/null; test -e '$HOME/notes' && echo outside || echo inside"`;

    await taskIn('saves', filter, `echo 'place filter=where' > .gitattributes; echo > place; quorate step save 1; rm place`);

    expect(await host.must('git -C saves log --all --full-history --patch --format= -- place'))
      .to.contain('+inside')
      .and.not.contain('outside');
  });

  it('gives commands a private repository, also with SHA-256, and leaves out the placeholders of a killed tool', async () => {
    const script = `set -e
      git symbolic-ref refs/remotes/origin/HEAD; git show-ref --verify refs/notes/commits
      git log --oneline; git mv price cost; git rm -q gone; echo 2 > kept; git checkout -- kept
      git stash -q; git stash pop -q; echo > forced; git add --force forced; git checkout -qb mine; git commit -qm Mine
      : > .bashrc; chmod 444 .bashrc; : > .gitkeep; quorate step save 1`;
    const preparation = `rm -rf .git; git init -q --object-format=sha256; echo 1 | tee gone > kept; echo forced > .gitignore
      git config user.name Test; git config user.email test@example.org
      git commit -q --allow-empty -m Old; git notes add -m Note; git update-ref refs/remotes/origin/main HEAD
      git symbolic-ref refs/remotes/origin/HEAD refs/remotes/origin/main`;

    const { result, error } = await taskIn('private', preparation, script);

    expect(error).to.equal(undefined);
    expect(await host.must(`git -C private diff --no-renames --name-status HEAD ${result.commit} | xargs`)).to.equal(
      'A .gitkeep A cost A forced D gone D price',
    );
    expect(await host.must('git -C private for-each-ref refs/heads/mine refs/stash')).to.equal('');
  });

  it('hides stashes, staged files and dropped commits, and shows the history', async () => {
    const preparation = `git config user.name Test; git config user.email test@example.org; git commit -q --allow-empty -m Old
      echo hunter2-stashed > stashed; git stash -qu -- stashed
      echo hunter2-dropped > dropped; git add dropped; git commit -qm Dropped; git reset -q --hard HEAD^
      echo hunter2-staged > staged; git add staged; git rm -qf staged`;
    const script = `git log --format=%s; git fsck --no-dangling 2>&1
      { git cat-file --batch-all-objects --batch; git -C "$QUORATE_CHECKOUT" stash show -pu; } 2>&1 | grep -a 'hunter[2]-' || true`;

    const { result, error } = await taskIn('stash', preparation, script, '--check "git show HEAD:price"');

    expect(error).to.equal(undefined);
    expect(result.summary).to.equal('Begin\nOld');
  });

  it("hides files and sockets outside the system's folders, and the private ones in /etc", async () => {
    const folders = ['/srv', '/opt', '/var/lib', '/etc'].map((top) => mkdtempSync(join(top, 'quorate-test-')));
    const servers = folders.map((folder) => createServer().listen({ path: join(folder, 'socket'), writableAll: true }));
    try {
      for (const folder of folders) {
        chmodSync(folder, 0o755);
        writeFileSync(join(folder, '.env'), 'hunter2\n');
      }
      const script = `for each in ${folders.join(' ')}; do cat $each/.env; test -S $each/socket && echo socket; done; echo done`;

      const { result } = await taskIn('folders', 'true', script);

      expect((await host.must('sh folders/tool.sh')).match(/hunter2|socket/g)).to.have.length(8);
      expect(result.summary).to.equal('done');
    } finally {
      for (const server of servers) server.close();
      for (const folder of folders) rmSync(folder, { recursive: true });
    }
  });

  it("has the user's Python packages, names hidden settings, and shows shared ones in the private home", async () => {
    await host.must(`mkdir -p dotfiles "$(python3 -m site --user-site)"; echo > "$(python3 -m site --user-site)/mine.py"
      echo mirror > dotfiles/npmrc; ln -s dotfiles/npmrc .npmrc; touch .yarnrc`);
    const script =
      'set -e; python3 -c "import mine"; cat $HOME/.npmrc "$REAL/.npmrc"; test "$(getent passwd $(id -u) | cut -d: -f6)" = "$HOME"';

    const { result, error } = await taskIn('packages', 'true', script, '--sandbox-read ~/.npmrc');

    expect(error).to.equal(undefined);
    expect(result.summary).to.equal('mirror\nmirror');
    const log = await host.must(`${run} --sandbox-read ~/.npmrc --exec true; quorate agent logs; quorate agent stop`);
    expect(log).to.match(/if tasks need them, add --sandbox-read .+\/\.yarnrc/);
    expect(log).to.contain('but not your remotes, hooks, aliases');
  });

  it('lets no command write the verdict of a check', async () => {
    const { error } = await taskIn('steps', 'true', 'quorate step run check-1-0123456789ab -- echo {}');

    expect(error).to.contain('the worker keeps the name check-1-0123456789ab');
  });

  it('shares toolchains whole, and names the flags for what else a check misses', async () => {
    const files = ['go/pkg/tool/compile', 'go/src/fmt', 'jdk/lib/modules', 'jdk/conf/security', '.asdf/plugins/go/list', '.tool-versions'];
    await host.must(
      `mkdir -p go/bin jdk/bin .asdf/shims; for each in ${files.join(' ')}; do mkdir -p $(dirname $each); echo > $each; done`,
    );
    const check = `cat "$GO/src/fmt" "$JAVA_HOME/conf/security" "$ASDF_DATA_DIR/plugins/go/list" ~/.tool-versions && cat ${lan.folder}/bin/../odd`;
    writeFileSync(join(lan.folder, 'odd'), '');
    await host.must(
      `export GO="$HOME/go" JAVA_HOME="$HOME/jdk" PATH="$HOME/go/bin:$PATH"; ${run} --sandbox-env GO --exec true --check '${check}'`,
    );

    const log = await until('the advice', async () => /.*add --sandbox-read.*/s.exec(await host.must('quorate agent logs'))?.[0]);
    await host.must('quorate agent stop');

    expect(log).to.contain(`add --sandbox-read ${lan.folder}/odd or`);
  });

  it("gives commands outside the sandbox a token that can't approve, land, vote or administer @soak", async () => {
    const tries = {
      read: 'quorate task list',
      python: 'cd $PACKAGE/sdk; python3 -B -c "import quorate; quorate.Client().request(\\"GET\\", \\"/v1/tokens\\")"',
      approve: 'quorate task review plain --approve',
      'by-name': 'quorate --context home token list',
      land: 'quorate land plain --onto main',
      'find-node': 'quorate agent logs',
    };
    const script = Object.entries(tries).map(([name, line]) => `if (${line}) >&2; then printf '${name} '; fi`);
    await host.must('cat > tries', script.join('\n'));
    const abilitiesWith = async (id: string, flags: string): Promise<string> => {
      await host.must(`cd shop; quorate agent run --detach --types ${id} --exec 'sh ~/tries' ${flags}`);
      await host.must(`cd shop; quorate task submit ${id} --id ${id} --wait; quorate agent stop`);
      const { result } = JSON.parse(await host.must(`quorate task get ${id} -o json`));
      return result.summary ?? result;
    };

    expect(await abilitiesWith('steered', '--worktree')).to.equal('read');
    expect(await host.must('quorate token list')).not.to.contain('commands-');
    expect(await abilitiesWith('own', '')).to.equal(`${Object.keys(tries).join(' ')} `);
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
