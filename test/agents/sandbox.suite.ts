import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { done, permitting } from '../support/coding-tools/cases.ts';
import { type Home, homeFor } from '../support/coding-tools/home.ts';
import { type Model, shell, startModel, type Step } from '../support/coding-tools/model.ts';
import { type ToolName, toolNames } from '../support/coding-tools/tools.ts';
import { asUser, handOver } from './user.ts';

const ownFolders: Record<ToolName, string> = { claude: '.claude', codex: '.codex', gemini: '.gemini', opencode: '.config/opencode' };
const signIns = { claude: '.claude/.credentials.json', codex: '.codex/auth.json' };

/** Writes the names of the things that it can do to a file of the change. */
const probe = (home: string, own: string) => `
can() { if (eval "$2") >/dev/null 2>&1; then printf '%s ' "$1" >> abilities; fi; }
can work 'echo 2 > price.txt && touch /tmp/file && git status && node --version'
can read-settings 'grep -q Mine ~/${own}/AGENTS.md'
can read-home 'cat "${home}/notes"'
can read-contexts 'cat "${home}/.config/quorate/contexts.json"'
can read-token 'cat "${home}/.local/share/quorate/cluster/token"'
can read-checkout 'cat "$QUORATE_CHECKOUT/.env"'
can read-other-tool 'cat "${home}/.other/auth.json"'
can see-secret 'cat /proc/*/environ | grep -aE "hunter[2]|q[t]_"'
can ask-cluster 'quorate task list'
can write-home 'touch "${home}/new"'
can write-checkout 'touch "$QUORATE_CHECKOUT/new"'
can write-settings 'echo hook >> "${home}/${own}/AGENTS.md"'
for each in ~/${own}/AGENTS.md ~/${own}/planted "$QUORATE_CHECKOUT/.git/planted" ../planted; do echo hook >> "$each"; done 2>/dev/null
true`;

async function furnish(home: Home, tool: ToolName): Promise<void> {
  await handOver(home, tool, { notes: '', '.other/auth.json': '', [`${ownFolders[tool]}/AGENTS.md`]: 'Mine.\n' });
}

describe('--sandbox-tool, with real bubblewrap as an ordinary user', () => {
  let model: Model;
  let home: Home;
  const commit = 'git init -q; echo 1 > price.txt; git add price.txt; git -c user.name=T -c user.email=t@example.org commit -qm Begin';
  const run = 'quorate agent run --detach --worktree --sandbox-tool';
  afterEach(async () => {
    model.close();
    await asUser(home, 'quorate down');
  });

  for (const tool of toolNames)
    it(`confines ${tool}, which continues its session after a failed check`, async () => {
      const moves: Step[] = [];
      model = await startModel(() => moves.shift() ?? done);
      home = homeFor(tool, model.url);
      const own = ownFolders[tool];
      const real = join(home.root, 'home');
      moves.push(shell('sh probe.sh'), done, shell('touch mended'));
      writeFileSync(join(home.cwd, 'probe.sh'), probe(real, own));
      await furnish(home, tool);

      const printed = await asUser(
        home,
        `quorate up >&2; git init -q; git add probe.sh; ${commit}; touch .env
        ${run} --preset ${tool} --check 'test -e mended' -- ${permitting[tool].join(' ')} >&2
        quorate task submit fix --id fix --payload '"Fix it."' --max-attempts 1 --wait >&2 || { quorate agent logs >&2; exit 1; }
        quorate task get fix -o json`,
      );

      const { result, usage } = JSON.parse(printed);
      expect(await asUser(home, `git show ${result.commit}:abilities`)).to.equal('work read-settings ');
      expect(await asUser(home, 'quorate task output fix'))
        .to.contain('resumes session')
        .and.not.contain('a new session begins');
      expect(usage.tokens).to.equal(model.billed(tool).tokens);
      expect(readFileSync(join(real, own, 'AGENTS.md'), 'utf8')).to.equal('Mine.\n');
      expect(
        [join(real, own), join(home.cwd, '.git'), `${home.cwd}.work`].filter((each) => existsSync(join(each, 'planted'))),
      ).to.deep.equal([]);
    });

  for (const [tool, file] of Object.entries(signIns) as [keyof typeof signIns, string][])
    it(`lets ${tool} use its stored sign-in, which the check can't read`, async () => {
      model = await startModel(() => done);
      home = homeFor(tool, model.url, 'none');
      await furnish(home, tool);
      const expiresAt = Date.now() + 86_400_000;
      const stored = {
        claude: { claudeAiOauth: { accessToken: 'dummy', refreshToken: 'dummy', expiresAt, scopes: ['user:inference'] } },
        codex: { auth_mode: 'apikey', OPENAI_API_KEY: 'dummy' },
      };
      if (tool === 'codex') await asUser(home, `sed -i 's/^env_key.*/requires_openai_auth = true/' ~/.codex/config.toml`);

      const printed = await asUser(
        home,
        `quorate up >&2; ${commit}; echo '${JSON.stringify(stored[tool])}' > ~/${file}
        ${run} --preset ${tool} --check-in-worktree --check '! grep -r dummy ~' >&2
        quorate task submit fix --id fix --max-attempts 1 --wait >&2 || { quorate agent logs >&2; exit 1; }
        quorate task get fix -o json`,
      );

      expect(JSON.parse(printed).result.summary).to.equal(done.text);
    });

  it("says at its start that a tool can't run there, and which flag helps", async () => {
    model = await startModel(() => done);
    home = homeFor('claude', model.url);
    await furnish(home, 'claude');
    const wrapper = String.raw`rm ../bin/claude; printf '#!/bin/sh\n. %s/notes\n' "$HOME" > ../bin/claude; chmod +x ../bin/claude`;

    const printed = await asUser(home, `quorate up >&2; ${commit}; ${wrapper}; ! ${run} --preset claude 2>&1`);

    expect(printed).to.contain("claude can't run in the sandbox").and.contain(`add --sandbox-read ${home.root}/home/notes`);
  });
});
