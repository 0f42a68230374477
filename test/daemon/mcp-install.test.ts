import { mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { parse } from 'smol-toml';
import { bareContext } from '../../daemon/cli/context.ts';
import { bridgeVariables } from '../../daemon/commands/mcp/client-files.ts';
import { createProgram } from '../../daemon/program.ts';

describe('daemon: mcp install', () => {
  const executable = "/opt/my café's bin/quorate";
  let home: string;
  let notes: string;
  const read = (file: string): string => readFileSync(join(home, file), 'utf8');
  const write = (file: string, text: string): void => {
    mkdirSync(dirname(join(home, file)), { recursive: true });
    writeFileSync(join(home, file), text);
  };
  async function install(...flags: string[]): Promise<string> {
    let out = '';
    notes = '';
    const args = ['mcp', 'install', ...flags];
    const err = (text: string): void => void (notes += text);
    const env = { HOME: home, XDG_CONFIG_HOME: home };
    const context = bareContext({ executable, err, env, out: (text: string) => void (out += text) });
    await (await createProgram(context, args)).parseAsync(args, { from: 'user' });
    return out;
  }

  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), 'quorate-home-'));
  });
  afterEach(() => rmSync(home, { recursive: true }));

  const bridge = { command: process.execPath, args: [executable, 'mcp'] };
  for (const [client, file, written] of [
    ['claude', '.claude.json', { mcpServers: { quorate: bridge } }],
    ['cursor', '.cursor/mcp.json', { mcpServers: { quorate: bridge } }],
    ['vscode', 'Code/User/mcp.json', { servers: { quorate: { type: 'stdio', ...bridge } } }],
  ] as const)
    it(`prints and writes the entry for ${client}`, async () => {
      expect(JSON.parse(await install(client))).to.deep.equal(written);
      expect(JSON.parse(read(file))).to.deep.equal(written);
    });

  it('names the executable itself, and not the link to it that npx keeps in its cache', async () => {
    const link = join(home, 'link');
    const target = join(realpathSync(home), 'quorate.js');
    write('quorate.js', '');
    symlinkSync(target, link);
    const args = ['mcp', 'install', 'claude'];
    const context = bareContext({ executable: link, env: { HOME: home }, out: () => {}, err: () => {} });

    await (await createProgram(context, args)).parseAsync(args, { from: 'user' });

    expect(JSON.parse(read('.claude.json'))).to.have.nested.property('mcpServers.quorate.args[0]', target);
  });

  it('keeps other settings, and writes the name of the token but never the token', async () => {
    write('.claude.json', '{"theme": "dark", "mcpServers": {"other": {}}}');

    await install('claude', '--http', '--token', 'qt_a_secret', '--endpoints', 'http://10.0.0.1:7401');

    const quorate = { type: 'http', url: 'http://10.0.0.1:7401/mcp', headers: { Authorization: `Bearer \${QUORATE_TOKEN}` } };
    expect(JSON.parse(read('.claude.json'))).to.deep.equal({ theme: 'dark', mcpServers: { other: {}, quorate } });
  });

  it('sends no header that a person has added to another host', async () => {
    const text = '{"mcpServers": {"quorate": {"url": "https://prod/mcp", "headers": {"Authorization": "Bearer secret"}}}}';
    write('.claude.json', text);

    const err = await install('claude', '--http', '--endpoints', 'http://10.0.0.1:7401').catch(String);

    expect(read('.claude.json')).to.equal(text);
    expect(err).to.include('another host');
  });

  it("replaces only its own table in Codex's file", async () => {
    write('.codex/config.toml', '# mine\nmodel = "m"\n[mcp_servers.quorate]\nurl = "old"\n[mcp_servers.quorate2]\nurl = "other"\n');

    await install('codex', '--name', 'ada');

    const servers = {
      quorate2: { url: 'other' },
      quorate: { ...bridge, args: [...bridge.args, '--name', 'ada'], env_vars: bridgeVariables },
    };
    expect(parse(read('.codex/config.toml'))).to.deep.equal({ model: 'm', mcp_servers: servers });
    expect(read('.codex/config.toml')).to.contain('# mine');
  });

  it('lets Codex pass on every variable that the settings of a client read', async () => {
    const sources = ['cli/settings', 'cli/known-clusters', 'commands/mcp/mcp'].map((name) =>
      readFileSync(new URL(`../../daemon/${name}.js`, import.meta.url), 'utf8'),
    );

    const entry = parse(await install('codex'));

    // `QUORATE_TASK_ID` is no setting: a worker sets it for its commands.
    const settings = new Set(sources.join().match(/(QUORATE|XDG)_\w+/g)).difference(new Set(['QUORATE_TASK_ID']));
    expect(entry)
      .to.have.nested.property('mcp_servers.quorate.env_vars')
      .that.includes.members([...settings]);
  });

  it('lets VS Code ask for the token of a header, beside the inputs that it has', async () => {
    const old = { url: 'http://127.0.0.1:7401/mcp', headers: { Authorization: `Bearer \${env:QUORATE_TOKEN}` } };
    write('Code/User/mcp.json', JSON.stringify({ inputs: [{ id: 'other' }], servers: { quorate: old } }));

    await install('vscode', '--http', '--token', 'qt_a_secret');
    await install('vscode', '--http', '--token', 'qt_a_secret');

    expect(JSON.parse(read('Code/User/mcp.json'))).to.nested.include({
      'servers.quorate.headers.Authorization': `Bearer \${input:quorate-token}`,
      'inputs.length': 2,
      'inputs[1].id': 'quorate-token',
    });
  });

  it('keeps the flags of an earlier install that are not given again', async () => {
    await install('claude', '--name', 'ada', '--endpoints', 'http://10.0.0.1:7401');

    await install('claude', '--name', 'bob');

    const args = [...bridge.args, '--name', 'bob', '--endpoints', 'http://10.0.0.1:7401'];
    expect(JSON.parse(read('.claude.json'))).to.deep.equal({ mcpServers: { quorate: { ...bridge, args } } });
  });

  it('says that a bridge with one endpoint depends on that node', async () => {
    await install('claude', '--endpoints', '10.0.0.1:7401');
    expect(notes).to.contain('knows only http://10.0.0.1:7401');

    await install('claude', '--endpoints', '10.0.0.1:7401,10.0.0.2:7401');
    expect(notes).not.to.contain('knows only');
  });

  it('keeps what a person has added to the entry', async () => {
    const added = { env: { A: 'b' }, timeout: 5 };
    write('.claude.json', JSON.stringify({ mcpServers: { quorate: { type: 'http', url: 'old', ...added } } }));

    await install('claude');

    expect(JSON.parse(read('.claude.json'))).to.deep.equal({ mcpServers: { quorate: { ...bridge, ...added } } });
  });

  for (const end of ['\n', '\r\n'])
    it(`keeps comments, strings and added settings in TOML whose lines end with ${JSON.stringify(end)}`, async () => {
      const before = ['help = """', '[mcp_servers.quorate]', 'args = []', '[x]', '"""', "[mcp_servers.'quorate'] # ours"];
      const after = [
        `command = "${bridge.command}"`,
        `env_vars = ${JSON.stringify(bridgeVariables)}`,
        '[mcp_servers.quorate.env]',
        'A = "b"',
        '',
        '# about the next',
        '[next]',
        'args = 1',
        '',
      ];
      write('.codex/config.toml', [...before, 'args = [', '"#old", # why # so', ']', ...after].join(end));

      await install('codex');

      expect(read('.codex/config.toml')).to.equal([...before, `args = [ "${executable}", "mcp" ]`, '# why # so', ...after].join(end));
    });

  it('leaves TOML alone whose entry it cannot change without harm', async () => {
    for (const text of ['[mcp_servers]\nquorate = { url = "old" }\n', '[mcp_servers.quorate]\ncommand = "x"\nenv = { A = "b" }\n']) {
      write('.codex/config.toml', text);

      expect(await install('codex', '--http').catch(String)).to.contain('is unchanged');
      expect(read('.codex/config.toml')).to.equal(text);
    }
  });

  it('leaves a file alone that it cannot read', async () => {
    write('.cursor/mcp.json', '{ // comment\n}');

    expect(await install('cursor').catch(String)).to.contain('is unchanged');
    expect([read('.cursor/mcp.json'), readdirSync(join(home, '.cursor'))]).to.deep.equal(['{ // comment\n}', ['mcp.json']]);
  });
});
