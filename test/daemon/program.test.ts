import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { Command, Option } from 'commander';
import { durationMs, durationText, pairs, seconds } from '../../daemon/cli/arguments.ts';
import { bareContext } from '../../daemon/cli/context.ts';
import { exitCodeOf } from '../../daemon/cli/errors.ts';
import { eventText } from '../../daemon/commands/events.ts';
import { keyTexts } from '../../daemon/node/keys.ts';
import { createProgram } from '../../daemon/program.ts';
import { nearest } from '../../src/core/text.ts';
import { version } from '../../src/core/version.ts';
import { executable } from '../support/processes/executable.ts';
import { run, runWith } from '../support/processes/run.ts';

const commandsIn = (help: string): string[] => help.match(/(?<=^ {2})\w+/gm) ?? [];

describe('daemon: usage errors', () => {
  for (const [args, suggestion] of [
    [['statsu'], 'did you mean status?'],
    [['kv', 'gett', 'a'], 'did you mean get?'],
    [['status', '--outptu', 'json'], 'did you mean --output?'],
    [['dev', 'up', '--nodse', '3'], 'did you mean --nodes?'],
  ] as const) {
    it(`ends \`${args.join(' ')}\` with 2 and a suggestion on one line`, async () => {
      const { code, err } = await run(...args);

      expect(code).to.equal(2);
      expect(err)
        .to.match(/^quorate: [^\n]*\n$/)
        .and.contain(suggestion);
    });
  }

  it('ends a value out of bounds with 2', async () => {
    expect(await run('cluster', 'init', '--nodes', '0', '--dir', 'x')).to.include({ code: 2 });
  });

  it('ends `mcp wake` with 1 for a wrong setting, because 2 would wake the session after every turn', async () => {
    for (const env of [{ QUORATE_AGENT: 'Ada L' }, { QUORATE_TOKEN_FILE: 'missing.token' }, { QUORATE_ENDPOINTS: 'ftp://x' }])
      expect(await runWith({ env }, 'mcp', 'wake')).to.include({ code: 1 });
  });

  it('ends `mcp wake` with 1 for a wrong flag too', async () => {
    for (const flags of [['--timout', '1h'], ['--timeout'], ['--cell', 'x'], ['ada']])
      expect(await run('mcp', 'wake', ...flags)).to.include({ code: 1 });
  });

  it('ends `mcp wake` with 0 when its time is over, also if a slow node has used most of it and the next is dead', async () => {
    const slow = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
    await once(slow, 'listening');
    const address = slow.address();
    const endpoints = `http://127.0.0.1:${typeof address === 'object' ? address?.port : 0},http://127.0.0.1:2`;

    const ended = await run('mcp', 'wake', '--name', 'ada', '--endpoints', endpoints, '--timeout', '200ms').finally(() => slow.close());

    expect(ended).to.include({ code: 0 });
  });

  it('knows the bounds that the node has', async () => {
    expect((await run('agent', 'register', 'a', '--capabilities', 'x', '--ttl', '6m')).err).to.contain('Expected a duration from 1s to 5m');
    expect((await run('task', 'submit', 'x', '--max-attempts', '1001')).err).to.contain('from 1 to 1000');
    expect((await run('task', 'submit', 'x', '--backoff', '1s,0.5')).err).to.contain('the factor is 1 to 100');
  });

  it('ends a format of the output that there is not with 2, also where no cluster is asked', async () => {
    const { code, err } = await run('sim', 'run', '--output', 'xml');

    expect(code).to.equal(2);
    expect(err).to.contain('xml is not one of table, json, ndjson');
  });

  it('fits the commands of a first week on a screen', async () => {
    const { out } = await run('--help');
    const lines = out.trimEnd().split('\n');

    expect(lines).to.have.length.of.at.most(36);
    expect(lines.filter(({ length }) => length > 80)).to.deep.equal([]);
    expect(commandsIn(out)).to.include.members(['start', 'kv', 'vote', 'agent', 'sim']).and.have.length.within(18, 22);
    expect(commandsIn((await run('help', '--all')).out)).to.include.members(commandsIn(out));
    expect(out).to.contain('quorate help --all');
    expect((await run('help')).out).to.equal(out);
  });

  it('lists every command in `help --all`, and then the options', async () => {
    const { commands } = await createProgram(bareContext({ out: () => {}, err: () => {} }));

    const { code, out } = await run('help', '--all');

    expect(code).to.equal(0);
    expect(commands.map((command) => command.name()).filter((name) => !commandsIn(out).includes(name))).to.deep.equal([]);
    expect(out.match(/^\S.*:$/gm)?.at(-1)).to.equal('Options:');
  });

  for (const line of ['worker list', 'recover', 'kv set a 1', 'chaos cpu leader', 'task submit t --lease-ms 5', 'start --heartbeat-ms 50'])
    it(`refuses ${line} as unknown`, async () => {
      const { code, err } = await run(...line.split(' '));

      expect(code).to.equal(2);
      expect(err).to.match(/unknown (command|option)/);
    });

  it('ends a group without a command with 2 and its help', async () => {
    const { code, err } = await run('kv');

    expect(code).to.equal(2);
    expect(err).to.contain('put');
  });

  it('prints its version with --version', async () => {
    const { code, out } = await run('--version');

    expect({ code, out }).to.deep.equal({ code: 0, out: `${version}\n` });
  });

  it('says where --consistency has no effect', async () => {
    const nobody = ['--endpoints', 'http://127.0.0.1:1', '--consistency', 'local'];

    expect((await run('member', 'list', ...nobody)).err).to.contain('--consistency has no effect on `quorate member list`');
    expect((await run('kv', 'get', 'a', ...nobody)).err).not.to.contain('no effect');
  });

  it('warns of a variable that is one letter off', async () => {
    const env = { QUORATE_ENDPOINT: 'http://127.0.0.1:2', QUORATE_HTTP_PORT: '7070' };
    const { err } = await runWith({ env }, 'member', 'list', '--endpoints', 'http://127.0.0.1:1');

    expect(err).to.contain('QUORATE_ENDPOINT is ignored: did you mean QUORATE_ENDPOINTS?');
    expect(err).not.to.contain('QUORATE_HTTP_PORT');
  });

  it('ends help with 0', async () => {
    expect((await run('--help')).code).to.equal(0);
  });
});

describe('daemon: failures of requests', () => {
  it('exits with 4 and one helpful line when no node answers', async () => {
    const { code, err } = await run('kv', 'get', 'a', '--endpoints', 'http://127.0.0.1:1');

    expect(code).to.equal(4);
    expect(err).to.match(/^quorate: kv get: [^\n]*127\.0\.0\.1:1[^\n]* — [^\n]*\n$/);
  });

  for (const [code, expected] of [
    ['no_leader', 4],
    ['no_quorum', 4],
    ['not_found', 3],
    ['unknown_agent', 3],
    ['version_mismatch', 5],
    ['stale_fence', 5],
    ['timeout', 6],
    ['outcome_unknown', 6],
    ['invalid_argument', 2],
    ['internal', 1],
  ] as const) {
    it(`maps ${code} to ${expected}`, () => {
      expect(exitCodeOf(code)).to.equal(expected);
    });
  }

  it('judges an unknown code by its status', () => {
    expect(exitCodeOf('something_new', 403)).to.equal(7);
    expect(exitCodeOf('something_new', 500)).to.equal(1);
  });
});

describe('daemon: arguments', () => {
  it('writes durations as it reads them', () => {
    expect([250, 5_000, 90_000, 7 * 86_400_000, 0].map(durationText)).to.deep.equal(['250ms', '5s', '90s', '7d', '0ms']);
  });

  it('reads durations', () => {
    expect(['500ms', '5s', '2m', '1h', '250', '1.5s', '2d'].map(durationMs)).to.deep.equal([
      500, 5000, 120_000, 3_600_000, 250, 1500, 172_800_000,
    ]);
    expect(['', 's', '5 x', '-1s', '5y'].map(durationMs)).to.deep.equal([undefined, undefined, undefined, undefined, undefined]);
  });

  it('reads the length of a job in seconds, with or without a unit', () => {
    expect(['90', '90s', '2m'].map(seconds)).to.deep.equal([90, 90, 120]);
    for (const text of ['0', '500ms', '2d', 'x']) expect(() => seconds(text), text).to.throw('from 1s to 1d');
  });

  it('takes the same load for every benchmark of a part', async () => {
    const program = await createProgram(bareContext({ out: () => {}, err: () => {} }));
    const benches = program.commands.find((command) => command.name() === 'bench')?.commands ?? [];
    const load = { nodes: '4', outstanding: '1,64,256,1024', seconds: '5', 'value-bytes': '256' };

    for (const name of ['kv', 'tasks', 'registry', 'gossip', 'vote', 'balance']) {
      const bench = benches.find((command) => command.name() === name);
      for (const [flag, value] of Object.entries(load)) {
        const option = bench?.options.find(({ long }) => long === `--${flag}`);
        expect(option, `bench ${name} --${flag}`).to.not.equal(undefined);
        expect(() => option?.parseArg?.(value, undefined), `bench ${name} --${flag} ${value}`).to.not.throw();
      }
    }
  });

  it('reads pairs of names and values', () => {
    expect(pairs('zone=a,expr=x=1')).to.deep.equal({ zone: 'a', expr: 'x=1' });
    expect(() => pairs('zone')).to.throw('name=value');
  });

  it('finds the nearest word, and none when all are far', () => {
    expect(nearest('htp-port', ['http-port', 'peer-port'])).to.equal('http-port');
    expect(nearest('xyz', ['http-port', 'peer-port'])).to.equal(undefined);
  });

  it('refuses flags that tasks of a file would not heed', async () => {
    for (const more of [
      ['--queue', 'q'],
      ['--requires', 'gpu'],
      ['--format', 'csv'],
    ]) {
      const { code, err } = await run('task', 'submit', '--from', '-', ...more);

      expect([code, err], more[0]).to.deep.equal([
        2,
        "quorate: task submit: without a type, --from goes with no flag of a task — write each task's fields in its line of the file, or name the type of all\n",
      ]);
    }
  });
});

describe('daemon: events', () => {
  it('are one line for people, without unknown fields', () => {
    const event = { kind: 'task', index: 7, ts: 0, task: 't 1', attempt: 2, agent: null, progress: { done: 1 } };

    expect(eventText(event)).to.equal('1970-01-01T00:00:00.000Z  7  task  task=t 1  attempt=2  progress={"done":1}');
  });
});

describe('daemon: loading of commands', () => {
  it('finds each command by its name, without the others', async () => {
    const context = bareContext({ out: () => {}, err: () => {} });
    const namesFor = async (...args: string[]): Promise<readonly string[]> =>
      (await createProgram(context, args)).commands.map((command) => command.name());
    const all = await namesFor('help', '--all');

    for (const name of all.filter((each) => each !== 'completion')) {
      const loaded = await namesFor('--output', 'json', name);
      expect(loaded).to.include(name).and.have.length.below(3);
    }
    expect(await namesFor('completion')).to.deep.equal(all);
    for (const args of [[], ['--help'], ['-h'], ['help'], ['help', 'kv']])
      expect(await namesFor(...args), args.join(' ')).to.have.length.below(3);
  });
});

/** The examples in the help of these commands and their subcommands, by path. */
function examplesBelow(parent: Command, prefix = ''): readonly (readonly [string, string])[] {
  return parent.commands.flatMap((command) => {
    let help = '';
    command.configureOutput({ writeOut: (text) => void (help += text) }).outputHelp();
    const path = prefix + command.name();
    const own = [...help.matchAll(/^Example:\n {2}(.*)/gm)].map(([, line = '']) => [path, line] as const);
    return [...own, ...examplesBelow(command, `${path} `)];
  });
}

const examples = Object.fromEntries(examplesBelow(await createProgram(bareContext({ out: () => {}, err: () => {} }))));

describe('daemon: examples of commands', () => {
  const leaves = (parent: Command, path: readonly string[] = []): readonly (readonly [string, Command])[] =>
    parent.commands.flatMap((command) => {
      const name = [...path, command.name()];
      return command.commands.length === 0 ? [[name.join(' '), command] as const] : leaves(command, name);
    });
  const program = (): Promise<Command> => createProgram(bareContext({ out: () => {}, err: () => {} }));

  it('are there for every command, and for no other', async () => {
    expect(Object.keys(examples).toSorted()).to.deep.equal(
      leaves(await program())
        .map(([name]) => name)
        .toSorted(),
    );
  });

  it('follow flags that are in groups of at most twelve, if a command has more than twelve', async () => {
    const crowded = leaves(await program()).filter(([, { options }]) => {
      const headings = options.filter(({ hidden }) => !hidden).map(({ helpGroupHeading }) => helpGroupHeading);
      const sizeOf = (heading: string): number => headings.filter((each) => each === heading).length;
      // Each command also has --help.
      return headings.length + 1 > 12 && headings.some((heading) => heading === undefined || sizeOf(heading) > 12);
    });

    expect(
      crowded.map(([name]) => name),
      'group their flags with optionsGroup',
    ).to.deep.equal([]);
  });

  for (const [name, example] of Object.entries(examples)) {
    it(`are accepted: ${example}`, async () => {
      const whole = await program();
      const command = leaves(whole).find(([path]) => path === name)?.[1];
      const words = [...(/quorate ([^)]*)/.exec(example.replace(/ > \S+$/, ''))?.[1] ?? '').matchAll(/'([^']*)'|(\S+)/g)].map(
        ([, quoted, word]) => quoted ?? word ?? '',
      );
      let runs = 0;
      command?.action(() => void runs++);

      await whole.parseAsync(words, { from: 'user' });

      expect(runs).to.equal(1);
    });
  }
});

describe('daemon: completion', () => {
  for (const shell of ['bash', 'zsh', 'fish'] as const) {
    it(`offers commands and flags in ${shell}`, async () => {
      const { out, code } = await run('completion', shell);

      expect(code).to.equal(0);
      expect(out)
        .to.contain('--if-version'.slice(shell === 'fish' ? 2 : 0))
        .and.contain('deregister')
        .and.not.contain('stop-on-stdin-end');
    });
  }

  it('completes in a real bash', async function () {
    if (spawnSync('bash', ['-c', 'true']).status !== 0) this.skip();
    const { out } = await run('completion', 'bash');
    const script = `${out}
COMP_WORDS=(quorate kv ge); COMP_CWORD=2; _quorate; echo "\${COMPREPLY[*]}"`;

    const { stdout } = spawnSync('bash', ['-c', script], { encoding: 'utf8' });

    expect(stdout).to.equal('get\n');
  });
});

describe('daemon: the executable @slow', () => {
  const bash = (script: string): number | null => spawnSync('bash', ['-o', 'pipefail', '-c', script]).status;
  const quorate = `${process.execPath} ${executable}`;

  it('ends with 1 when its output does not fit on the disk, and with 0 when its reader went away', () => {
    const file = join(tmpdir(), `quorate-output-${process.pid}`);

    expect(bash(`ulimit -f 1; ${quorate} completion bash > ${file}`)).to.equal(1);
    expect(bash(`${quorate} version > /dev/full`)).to.equal(1);
    expect(bash(`${quorate} completion bash | head -n 1`)).to.equal(0);
    rmSync(file);
  });

  it('prints all of a long answer to a pipe, which takes 64 KiB at once', () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-output-'));
    const long = { endpoints: ['x'.repeat(1_000_000)] };
    mkdirSync(join(folder, 'quorate'));
    writeFileSync(join(folder, 'quorate', 'contexts.json'), JSON.stringify({ current: 'dev', clusters: { long } }));

    expect(bash(`[ $(XDG_CONFIG_HOME=${folder} ${quorate} context list -o json | wc -c) -gt 1000000 ]`)).to.equal(0);
    rmSync(folder, { recursive: true });
  });

  it('ends at Ctrl-C while it waits for an answer', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-prompt-'));
    await run('cluster', 'init', '--nodes', '1', '--dir', join(folder, 'c'));
    const child = spawn(process.execPath, [executable, 'dr', 'promote', '--data-dir', join(folder, 'c', 'node-1')]);

    child.stderr.on('data', (text) => void (String(text).endsWith('> ') && child.kill('SIGINT')));

    expect(await new Promise((resolve) => void child.once('exit', resolve))).to.equal(130);
    rmSync(folder, { recursive: true });
  });

  it('ends an unknown flag with 2, a line on stderr and nothing on stdout', () => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [executable, 'start', '--data-dir', 'x', '--htpp-port', '1'], {
      encoding: 'utf8',
    });

    expect({ status, stdout }).to.deep.equal({ status: 2, stdout: '' });
    expect(stderr).to.match(/^quorate: start: [^\n]*--http-port\?\n$/);
  });
});

describe('daemon: pictures of simulated runs @slow', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-picture-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it('draws the first of several runs that all went well', async () => {
    const svg = join(folder, 'run.svg');
    const html = join(folder, 'run.html');

    const { code } = await run('sim', 'run', 'random', '--seed', '2', '--seeds', '2', '--steps', '500', '--svg', svg, '--html', html);

    expect(code).to.equal(0);
    expect(readFileSync(svg, 'utf8'))
      .to.match(/^<svg /)
      .and.to.include('random · seed 2');
    expect(readFileSync(html, 'utf8')).to.match(/^<!DOCTYPE html>/);
  });

  it('says why a picture could not be written', async () => {
    const svg = join(folder, 'nowhere', 'run.svg');

    const { code, err } = await run('sim', 'replay', '2', 'random', '--steps', '500', '--svg', svg);

    expect(code).to.equal(1);
    expect(err).to.include(`the file can't be written to ${svg}`);
  });
});

/**
 * Checks a part of a `docs` page that is generated from the program. With REWRITE=1 it rewrites the part
 * (`npm run transcripts`).
 */
function expectPart(page: string, made: string): void {
  const path = fileURLToPath(new URL(`../../../docs/${page}`, import.meta.url));
  const text = readFileSync(path, 'utf8');
  const part = /(?<=<!-- made -->\n)[\s\S]*(?=<!-- \/made -->)/;
  if (process.env['REWRITE'] === '1')
    writeFileSync(
      path,
      text.replace(part, () => made),
    );
  else expect(part.exec(text)?.[0], `docs/${page} is out of date: run npm run transcripts`).to.equal(made);
}

/** Text between < and > would be read as HTML, and | would end a table cell. */
const plain = (text: string): string => text.replaceAll('<', '&lt;').replaceAll('|', '\\|');

function* commandText(command: Command, path: string): Generator<string> {
  const help = command.createHelp();
  const commands = help.visibleCommands(command).filter((one) => one.name() !== 'help');
  const names = command.registeredArguments.map((one) => (one.required ? `<${one.name()}>` : `[${one.name()}]`));
  yield `${path.includes(' ') ? '###' : '##'} ${path}\n\n${plain(command.description())}\n`;
  if (commands.length === 0) yield `\`quorate ${[path, ...names].join(' ')}\`\n\nExample: \`${examples[path]}\`\n`;
  const options = help.visibleOptions(command).filter(({ long }) => long !== '--help');
  const groups = help.groupItems(options, options, (option: Option) => option.helpGroupHeading ?? '');
  const row = (name: string, text: string): string => `| \`${name}\` | ${plain(text)} |`;
  const rows = [
    ...command.registeredArguments
      .filter(({ description }) => description !== '')
      .map((one) => row(one.name(), help.argumentDescription(one))),
    ...[...groups].flatMap(([heading, group]) => [
      ...(heading === '' ? [] : [`| **${heading}** | |`]),
      ...group.map((option) => row(option.flags, help.optionDescription(option))),
    ]),
  ];
  if (rows.length > 0) yield ['| | |', '|---|---|', ...rows, ''].join('\n');
  for (const child of commands) yield* commandText(child, `${path} ${child.name()}`);
}

describe('daemon: docs (transcripts of the program)', () => {
  it('have every key of node.toml', () => {
    const rows = keyTexts({}).map(({ key, value, help }) => `| \`${key}\` | ${value === undefined ? '' : `\`${value}\``} | ${help} |\n`);

    expectPart('configuration.md', ['| key | default | meaning |\n|---|---|---|\n', ...rows].join(''));
  });

  it('have every command with its flags', async () => {
    const program = await createProgram(bareContext({ out: () => {}, err: () => {} }));
    const commands = program
      .createHelp()
      .visibleCommands(program)
      .filter((one) => one.name() !== 'help');

    expectPart('cli.md', commands.flatMap((command) => [...commandText(command, command.name())]).join('\n'));
  });
});
