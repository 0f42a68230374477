import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { expect } from 'chai';
import { SettingsReach } from '../../../src/coding/sandbox/tool-settings.ts';

describe("sandbox: the files to which a tool's settings lead", () => {
  let home: string;
  beforeEach(() => void (home = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-settings-')))));
  afterEach(() => rmSync(home, { recursive: true }));

  /** A text that begins with `->` makes a link. */
  function reachOf(setting: string, files: Record<string, string>) {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(home, name)), { recursive: true });
      if (text.startsWith('->')) symlinkSync(text.slice(2), join(home, name));
      else writeFileSync(join(home, name), text);
    }
    const bounds = { home, closed: [home], isReadable: (path: string) => !path.startsWith(home), isWritable: () => false };
    const { rules, missing } = new SettingsReach([join(home, setting)], [], bounds);
    const pathsWith = (access: string) =>
      rules.flatMap((rule) => (rule.access === access && rule.path.startsWith(home) ? relative(home, rule.path) : []));
    return { read: pathsWith('read'), links: pathsWith('link'), missing: [...missing].map((path) => relative(home, path)) };
  }

  it('shares the target of a link, with each link on the way, and nothing beside it', () => {
    const reach = reachOf('hooks', {
      'hooks/guard.sh': '->../dotfiles/guard.sh',
      dotfiles: '->clone',
      'clone/guard.sh': '',
      'clone/key': '',
    });

    expect(reach).to.deep.equal({ read: ['hooks', 'clone/guard.sh'], links: ['hooks/guard.sh', 'dotfiles'], missing: [] });
  });

  it('shares the script of a hook, and only names the other files of its command', () => {
    const settings = JSON.stringify({ deny: ['Read(~/denied)'], hooks: [{ command: 'sh "$HOME"/guard.sh ~/key' }] });

    const reach = reachOf('settings.json', { 'settings.json': settings, 'guard.sh': '', key: '', denied: '' });

    expect(reach).to.deep.include({ read: ['settings.json', 'guard.sh'], missing: ['key'] });
  });

  for (const [command, ...needed] of [
    ['"$HOME/my hooks/a.sh"', 'my hooks/a.sh'],
    [String.raw`~/my\ hooks/a.sh`, 'my hooks/a.sh'],
    ['cd ~/bin && ./a.sh', 'bin/a.sh'],
    ['python3 ~/bin/a.py', 'bin/a.py', 'bin/words.py', 'bin/rules'],
  ])
    it(`shares what the hook ${command} runs`, () => {
      const scripts = { 'my hooks/a.sh': '', 'bin/a.sh': '', 'bin/words.py': '', 'bin/rules/__init__.py': '', 'bin/key': '' };
      const files = { ...scripts, 'bin/a.py': 'import sys, words\nfrom rules import all', 'settings.json': JSON.stringify({ command }) };

      expect(reachOf('settings.json', files).read).to.deep.equal(['settings.json', ...needed]);
    });

  it('shares the Markdown that linked instructions import from beside their target, and names other imports', () => {
    const files = { 'A.md': '->dotfiles/a.md', 'dotfiles/a.md': 'See @b.md, @c.txt and @jo.', 'dotfiles/b.md': '', 'dotfiles/c.txt': '' };

    expect(reachOf('A.md', files)).to.deep.include({ read: ['dotfiles/a.md', 'dotfiles/b.md'], missing: ['dotfiles/c.txt'] });
  });

  it('names the folder of a script that looks beside itself, and a link to the whole home', () => {
    const reach = reachOf('hooks', { 'hooks/a.sh': '->../dotfiles/a.sh', 'hooks/all': '->..', 'dotfiles/a.sh': '. "$(dirname "$0")/b"' });

    expect(reach).to.deep.include({ read: ['hooks', 'dotfiles/a.sh'], missing: ['dotfiles', ''] });
  });
});
