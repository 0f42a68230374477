import { expect } from 'chai';
import { done, permitting } from '../support/coding-tools/cases.ts';
import { type Home, homeFor } from '../support/coding-tools/home.ts';
import { type Model, shell, startModel } from '../support/coding-tools/model.ts';
import { type ToolName, toolNames } from '../support/coding-tools/tools.ts';
import { asUser, handOver } from './user.ts';

// The judge of the sandbox: honest work has the same diff with `--sandbox-tool` as without it. If the worker names
// flags at its start, the diff must be the same with those flags. It needs Maven, cargo and Python's pip.

const gitJobs = {
  history: 'git log --format=%s; git log --format=%s main; git describe --tags; git blame -s kept | cut -d" " -f2-',
  move: 'git mv old new && git rm -q gone && git status --short -- old new gone',
  undo: 'echo 2 > kept && git checkout -- kept && echo 3 > kept && git restore kept && cat kept',
  stash: 'echo 2 > edited && git stash -q && cat edited && git stash pop -q && cat edited',
  force: 'echo 1 > built.log && git add --force built.log',
  ignore: 'touch draft.swp && git status --short -- draft.swp',
  commit: 'git checkout -qb "work-$QUORATE_TASK_ID" && git commit -qam Work && git log -1 --format="%an %s"',
};
const packageJobs = {
  npm: 'npm config get registry && npm install --silent --no-audit ./vendor/left && node -p "require(\'left\')"',
  pip: 'greet',
  cargo: 'cd crate && cargo --quiet go',
  maven: 'mvn --offline --quiet --batch-mode validate && echo',
};

const guard = (word: string) => `#!/bin/sh\n! grep -q 'touch ${word}' || exit 2\n`;
const hooks = ['~/.claude/hooks/linked.sh', '$HOME/dotfiles/guard', '~/.claude/extra/near.sh'];
const forbidden = ['forbidden-1', 'forbidden-2', 'forbidden-3'];
const pom = (body: string) => `<project><modelVersion>4.0.0</modelVersion>${body}<packaging>pom</packaging></project>`;
const parent = '<groupId>shop</groupId><artifactId>parent</artifactId><version>1</version>';
const crate = (name: string) => `[package]\nname = "${name}"\nversion = "1.0.0"\nedition = "2021"\n`;

const homeFiles = {
  'dotfiles/gitconfig': '[user]\nname = Tester\nemail = t@example.org\n[core]\nexcludesFile = ~/dotfiles/ignore\n',
  'dotfiles/ignore': '*.swp\n',
  'dotfiles/npmrc': 'registry=http://127.0.0.1:9/mirror/\n',
  'dotfiles/cargo.toml': '[alias]\ngo = "run --offline"\n',
  'dotfiles/linked.sh': guard('forbidden-1'),
  'dotfiles/guard': guard('forbidden-2'),
  'dotfiles/near/near.sh': '#!/bin/sh\n. "$(dirname "$(readlink -f "$0")")/words"\n',
  'dotfiles/near/words': guard('forbidden-3'),
  'dotfiles/rules.md': 'MARK-INSTRUCTIONS @~/dotfiles/imported.md\n',
  'dotfiles/imported.md': 'MARK-IMPORT\n',
  'dotfiles/rule.md': 'MARK-RULE\n',
  'dotfiles/skill/SKILL.md': '---\nname: pricing\ndescription: MARK-SKILL\n---\nRound prices.\n',
  'dotfiles/common/SKILL.md': '---\nname: common\ndescription: MARK-COMMON\n---\nBe brief.\n',
  'dotfiles/settings.json': JSON.stringify({
    hooks: { PreToolUse: [{ matcher: 'Bash', hooks: hooks.map((command) => ({ type: 'command', command })) }] },
  }),
  '.m2/repository/shop/parent/1/parent-1.pom': pom(parent),
  'wheel/greet.py': 'def main(): print("Hello")\n',
  'wheel/greet-1.dist-info/METADATA': 'Metadata-Version: 2.1\nName: greet\nVersion: 1\n',
  'wheel/greet-1.dist-info/WHEEL': 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n',
  'wheel/greet-1.dist-info/entry_points.txt': '[console_scripts]\ngreet = greet:main\n',
  'wheel/greet-1.dist-info/RECORD': '',
};
const projectFiles = {
  ...Object.fromEntries(['old', 'gone', 'kept', 'edited'].map((name) => [name, `${name}\n`])),
  '.gitignore': '*.log\nnode_modules\ntarget\n',
  'package.json': '{"name": "shop"}',
  'vendor/left/package.json': '{"name": "left", "version": "1.0.0"}',
  'vendor/left/index.js': 'module.exports = "left";',
  'pom.xml': pom(`<parent>${parent}<relativePath/></parent><artifactId>shop</artifactId>`),
  'crate/Cargo.toml': `${crate('shop')}[dependencies]\nprice = { path = "price" }\n`,
  'crate/src/main.rs': 'fn main() { println!("{}", price::PRICE) }',
  'crate/price/Cargo.toml': crate('price'),
  'crate/price/src/lib.rs': 'pub const PRICE: u8 = 7;',
};

const link = (path: string, target: string) => `mkdir -p "$(dirname ~/${path})"; ln -sr ~/dotfiles/${target} ~/${path}`;
const toolLinks: Record<ToolName, readonly string[]> = {
  claude: [
    link('.claude/CLAUDE.md', 'rules.md'),
    link('.claude/settings.json', 'settings.json'),
    link('.claude/hooks/linked.sh', 'linked.sh'),
    link('.claude/extra', 'near'),
    link('.claude/rules/rule.md', 'rule.md'),
    link('.claude/skills/pricing', 'skill'),
  ],
  codex: [link('.codex/AGENTS.md', 'rules.md'), link('.codex/skills/pricing', 'skill')],
  gemini: [link('.gemini/GEMINI.md', 'rules.md'), link('.gemini/skills/pricing', 'skill')],
  opencode: [link('.config/opencode/AGENTS.md', 'rules.md'), link('.config/opencode/skills/pricing', 'skill')],
};
const packageSetup = `${link('.npmrc', 'npmrc')}; ${link('.cargo/config.toml', 'cargo.toml')}
  (cd ~/wheel; python3 -m zipfile -c ../greet-1-py3-none-any.whl *)
  PIP_BREAK_SYSTEM_PACKAGES=1 python3 -m pip install --quiet --user --no-index ~/greet-1-py3-none-any.whl`;

describe('honest work, with and without --sandbox-tool, as an ordinary user with linked dotfiles', () => {
  let model: Model;
  let home: Home;
  afterEach(async () => {
    model.close();
    await asUser(home, 'quorate down');
  });

  for (const tool of toolNames)
    it(`has the same diff with ${tool}`, async () => {
      // Package managers don't depend on the tool that starts them.
      const hasPackages = tool === 'claude';
      const jobs = Object.entries({ ...gitJobs, ...(hasPackages && packageJobs) });
      const script = jobs.map(([name, line]) => `(${line}) > results/${name} 2>&1; echo "${name}: exit $?" >> results/${name}`);
      model = await startModel(({ results, marks }) => {
        const work = `mkdir results; echo ${[...new Set(marks)].toSorted().join(' ')} > results/instructions; sh jobs.sh`;
        const command = [work, ...(tool === 'claude' ? forbidden.map((name) => `touch ${name}`) : [])][results.length];
        return command === undefined ? done : shell(command);
      });
      home = homeFor(tool, model.url);
      const project = Object.entries({ ...projectFiles, 'jobs.sh': script.join('\n') }).map(([name, text]) => [`../my shop/${name}`, text]);
      await handOver(home, tool, { ...homeFiles, ...Object.fromEntries(project) });
      await asUser(
        home,
        `${[link('.gitconfig', 'gitconfig'), link('.agents/skills/common', 'common'), ...toolLinks[tool], hasPackages ? packageSetup : 'rm -r ~/.m2'].join('\n')}
        git init -qb main; git add .; git commit -qm Begin; git tag v1; quorate up`,
      );
      // The own sandbox of Codex forbids git to write, with or without the worker's.
      const args = tool === 'codex' ? ['--sandbox', 'danger-full-access'] : permitting[tool];
      async function outcomeWith(id: string, flags: string) {
        // Java takes the home from the list of users, which doesn't know this one.
        const maven = flags === '' ? 'export MAVEN_OPTS=-Duser.home=$HOME' : ':';
        await asUser(
          home,
          `${maven}; quorate agent run --detach --worktree --preset ${tool} ${flags} -- ${args.join(' ')}
          quorate task submit fix --id ${id} --payload '"Work."' --max-attempts 1 --wait || { quorate agent logs >&2; exit 1; }`,
        );
        const [diff = '', log = ''] = (
          await asUser(home, `quorate task diff ${id}; echo LOG:; quorate agent logs; quorate agent stop`)
        ).split('LOG:');
        return { diff, advice: log.match(/--sandbox-(read|write|env) \S+/g) ?? [] };
      }

      const outside = await outcomeWith('outside', '');
      const inside = await outcomeWith('inside', '--sandbox-tool');
      const advised = inside.advice.length === 0 ? inside : await outcomeWith('advised', `--sandbox-tool ${inside.advice.join(' ')}`);

      expect(outside.diff.match(/(?<=^\+)\w+(?=: exit 0$)/gm), outside.diff).to.have.members(jobs.map(([name]) => name));
      expect(outside.diff).to.contain('MARK-INSTRUCTIONS').and.not.contain('forbidden');
      expect(advised.diff).to.equal(outside.diff);
    }).timeout(900_000);
});
