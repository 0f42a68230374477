import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

const root = fileURLToPath(new URL('../..', import.meta.url));

/**
 * The floors of the source tree, the lowest first. A folder may import itself and the floors below its own.
 * ARCHITECTURE.md describes them.
 */
const floors: readonly (readonly string[])[] = [
  ['src/core'],
  ['src/raft', 'src/byzantine', 'src/registry', 'src/detector', 'src/partition', 'src/transport', 'src/intake', 'src/network'],
  ['src/tasks', 'src/placement', 'src/gossip', 'src/storage', 'src/crypto'],
  ['src/state', 'src/voting', 'src/verify'],
  ['src/wire'],
  ['src/replica', 'src/history', 'src/contract', 'src/json-schema'],
  ['src/node', 'src/client', 'src/mcp'],
  ['src/api', 'src/process', 'src/table'],
  ['src/executor'],
  ['src/coding', 'src/models'],
  ['src', 'sim'],
  ['daemon', 'ui'],
  ['test'],
  ['tools'],
];

/** The floors inside `daemon`, the lowest first. The engines are below `commands`, which has flags and printing. */
const daemonFloors: readonly (readonly string[])[] = [
  ['daemon/cli'],
  ['daemon/node'],
  ['daemon/dev'],
  ['daemon/machine', 'daemon/bench', 'daemon/doctor', 'daemon/dr', 'daemon/ledger', 'daemon/plan', 'daemon/sim', 'daemon/upgrade'],
  ['daemon/commands'],
  ['daemon'],
];

/** Folders that import less than their floor allows: they are embedded elsewhere, or start without loading a node. */
const narrow: Readonly<Record<string, readonly string[]>> = {
  'src/verify': ['src/byzantine', 'src/crypto'],
  'src/client': ['src/byzantine', 'src/contract', 'src/core', 'src/crypto', 'src/state', 'src/tasks', 'src/verify', 'src/wire'],
  'src/mcp': ['src/contract', 'src/core'],
  'src/process': ['src/client', 'src/core'],
  'src/executor': ['src/client', 'src/contract', 'src/core', 'src/json-schema', 'src/network', 'src/process', 'src/state'],
  'src/coding': ['src/client', 'src/contract', 'src/core', 'src/executor', 'src/network', 'src/process', 'src/state'],
  'src/models': ['src/client', 'src/contract', 'src/core', 'src/executor', 'src/network', 'src/process', 'src/state'],
  'src/table': ['src/client', 'src/contract', 'src/core', 'src/state'],
  daemon: [
    'src',
    'src/api',
    'src/client',
    'src/coding',
    'src/contract',
    'src/core',
    'src/executor',
    'src/mcp',
    'src/models',
    'src/placement',
    'src/process',
    'src/state',
    'src/table',
    'src/verify',
    'sim',
  ],
};

/** Files that a narrow folder may import all the same, because they load no node. */
const lightFiles: Readonly<Record<string, readonly string[]>> = {
  'src/verify': ['src/core/change-vote.ts'],
  'src/coding': ['src/byzantine/quorum.ts', 'src/storage/files.ts'],
  daemon: [
    'src/byzantine/quorum.ts',
    'src/storage/files.ts',
    'src/tasks/gates/gate.ts',
    'src/tasks/history-table.ts',
    'src/tasks/limits.ts',
    'src/tasks/task.ts',
  ],
};

/** The folders that run the commands of agents. */
const runners = ['src/process', 'src/executor', 'src/coding', 'src/models'];

/** Packages that only some folders may import. */
const packagePlaces: Readonly<Record<string, readonly string[]>> = {
  msgpackr: ['src/wire'],
  level: ['src/storage', 'tools'],
  libp2p: ['src/transport', 'tools'],
  '@libp2p/': ['src/transport', 'tools'],
  '@chainsafe/': ['src/transport'],
  '@noble/hashes': ['src/state', 'src/tasks', 'sim', 'ui/sim'],
  '@hpke/': ['src/crypto'],
  '@noble/curves': ['src/crypto', 'ui/sim'],
  fastify: ['src/api', 'tools'],
  '@fastify/': ['src/api'],
  zod: ['src/api', 'src/contract', ...runners, 'src/mcp', 'src/table', 'daemon', 'tools', 'ui'],
  preact: ['ui'],
  '@preact/': ['ui'],
  ws: ['src/api', 'src/client'],
  'prom-client': ['src/node', 'daemon/commands/probe'],
  commander: ['daemon/cli', 'daemon/commands', 'daemon/command-tree.ts', 'daemon/program.ts', 'tools'],
  '@peculiar/': ['daemon/node'],
  pino: ['daemon'],
  'smol-toml': ['daemon'],
  yaml: ['daemon'],
  '@exodus/bytes': ['src/core'],
  'csv-parse': ['src/table'],
  'csv-stringify': ['src/table'],
  '@zip.js/': ['src/table'],
  htmlparser2: ['src/table'],
  hucre: ['src/table'],
  numfmt: ['src/table'],
  'node:fs': ['src/storage', 'src/transport', 'src/api', 'src/client', ...runners, 'src/node', 'daemon', 'sim', 'tools'],
  'node:crypto': ['src/mcp', 'src/crypto', 'src/api', 'src/client', ...runners, 'src/node', 'daemon', 'sim/testing', 'tools'],
  'node:zlib': ['src/storage', 'src/wire', 'daemon'],
  'node:': [
    'src/json-schema',
    'src/mcp',
    'src/storage',
    'src/transport',
    'src/network',
    'src/api',
    'src/client',
    ...runners,
    'src/node',
    'daemon',
    'sim/clients',
    'sim/testing',
    'tools',
  ],
};

interface Import {
  readonly file: string;
  readonly room: string;
  readonly from: string;
}

function sources(folder: string, ending = '.ts'): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && entry.name.replace(/\.tsx$/, '.ts').endsWith(ending))
    .map((entry) => relative(root, join(entry.parentPath, entry.name)));
}

const roomOf = (file: string): string => {
  const [top = '', second = '', third] = file.split('/');
  return third !== undefined && top === 'src' ? `${top}/${second}` : top;
};

const floorOf = (room: string): number => floors.findIndex((rooms) => rooms.includes(room));

const mayImport = (room: string, target: string): boolean =>
  room === target || (floorOf(target) < floorOf(room) && (narrow[room]?.includes(target) ?? true));

const importsOf = (file: string, text: string): Import[] =>
  [...text.matchAll(/(?:from|import)\s+'([^']+)'/g)].map(([, from = '']) => ({ file, room: roomOf(file), from }));

function breaches(imports: readonly Import[]): string[] {
  return imports.flatMap(({ file, room, from }) => {
    if (from.startsWith('.')) {
      const path = relative(root, resolve(root, dirname(file), from));
      const target = roomOf(path);
      return mayImport(room, target) || lightFiles[room]?.includes(path) === true
        ? []
        : [`${file} imports ${from}: ${room} may not import ${target}`];
    }
    const rule = Object.entries(packagePlaces).find(
      ([name]) => from === name || from.startsWith(name.endsWith('/') || name.endsWith(':') ? name : `${name}/`),
    );
    return rule === undefined || rule[1].some((place) => `${file}/`.startsWith(`${place}/`))
      ? []
      : [`${file} imports ${from}: only ${rule[1].join(', ')} may`];
  });
}

/**
 * The files or folders that import themselves through others. Repeatedly removes those that import nothing or are
 * imported by nothing. Imports of types count.
 */
function circles(imports: readonly (readonly [from: string, to: string])[]): string[] {
  const left = imports.filter(([from, to]) => from !== to);
  const importing = new Set(left.map(([from]) => from));
  const imported = new Set(left.map(([, to]) => to));
  const kept = left.filter(([from, to]) => imported.has(from) && importing.has(to));
  return kept.length === imports.length ? [...importing] : circles(kept);
}

/**
 * The two neighbouring folders in which the files are. A folder's own files and those of its subfolders count as one.
 */
function neighbours([from, to]: readonly [string, string]): (readonly [string, string])[] {
  const a = dirname(from).split('/');
  const b = dirname(to).split('/');
  const fork = a.findIndex((part, i) => part !== b[i]);
  return fork < 0 || fork >= b.length ? [] : [[a.slice(0, fork + 1).join('/'), b.slice(0, fork + 1).join('/')]];
}

const files = ['src', 'daemon', 'sim', 'tools', 'ui'].flatMap((folder) => sources(folder));
const textOf = (file: string): string => readFileSync(join(root, file), 'utf8');

/** The files that a file imports, also on demand by `import()`. */
const linksOf = (file: string, text: string): (readonly [string, string])[] =>
  [...text.matchAll(/(?:from\s+|import\s+|import\()'(\.[^']+)'/g)].map(([, from = '']) => [
    file,
    relative(root, resolve(root, dirname(file), from)),
  ]);
const links = (): (readonly [string, string])[] => files.flatMap((file) => linksOf(file, textOf(file)));

const daemonRoomOf = (file: string): string => dirname(file).split('/').slice(0, 2).join('/');
const daemonFloorOf = (file: string): number => daemonFloors.findIndex((rooms) => rooms.includes(daemonRoomOf(file)));

/** The imports inside `daemon` that lead neither to the same folder nor to a lower floor. */
const daemonBreaches = (imports: readonly (readonly [string, string])[]): string[] =>
  imports
    .filter((ends) => ends.every((file) => file.startsWith('daemon/')))
    .filter(([from, to]) => daemonRoomOf(from) !== daemonRoomOf(to) && daemonFloorOf(to) >= daemonFloorOf(from))
    .map(([from, to]) => `${from} imports ${to}`);

const isCoding = (file: string): boolean => /^src\/(api\/|contract\/)?coding\//.test(file);

/** The only imports of the coding product by the rest of `src`: the list of routes, and a row's summary of its change. */
const codingEntries: Readonly<Record<string, RegExp>> = {
  'src/api/server.ts': /^src\/api\/coding\//,
  'src/contract/answers/batches.ts': /^src\/contract\/coding\/reviews\.ts$/,
};

const codingBreaches = (imports: readonly (readonly [string, string])[]): string[] =>
  imports
    .filter(([from, to]) => /^(src|daemon\/node)\//.test(from) && !isCoding(from) && isCoding(to) && codingEntries[from]?.test(to) !== true)
    .map(([from, to]) => `${from} imports ${to}`);

describe('tidiness', () => {
  it('has no import that the table forbids', () => {
    const found = breaches(files.flatMap((file) => importsOf(file, textOf(file))));

    expect(found).to.deep.equal([]);
  });

  it('would notice a forbidden import', () => {
    expect(breaches(importsOf('src/raft/raft.ts', "import { Level } from 'level';"))).to.have.length(1);
    expect(breaches(importsOf('src/raft/raft.ts', "import { pack } from '../wire/pack.ts';"))).to.have.length(1);
    expect(breaches(importsOf('daemon/program.ts', "import { Node } from '../src/node/node.ts';"))).to.have.length(1);
    expect(breaches(importsOf('src/raft/raft.ts', "import { assert } from '../core/assert.ts';"))).to.have.length(0);
  });

  it('keeps the coding product out of the daemon, the client and the runner of commands', () => {
    expect(codingBreaches(links())).to.deep.equal([]);
  });

  it('would notice an import of the coding product', () => {
    expect(
      codingBreaches(linksOf('src/api/routes/tasks.ts', "import { changeOf } from '../coding/changes/find-change.ts';")),
    ).to.have.length(1);
    expect(codingBreaches(linksOf('src/node/node.ts', "import type { Change } from '../contract/coding/change.ts';"))).to.have.length(1);
    expect(codingBreaches(linksOf('daemon/node/run-node.ts', "await import('../../src/coding/git/git.ts');"))).to.have.length(1);
    expect(codingBreaches(linksOf('src/api/server.ts', "import { Git } from '../coding/git/git.ts';"))).to.have.length(1);
    expect(codingBreaches(linksOf('src/api/server.ts', "import { changeRoutes } from './coding/routes/changes.ts';"))).to.have.length(0);
  });

  it('keeps the engines of the executable below its commands', () => {
    expect(daemonBreaches(links())).to.deep.equal([]);
  });

  it('would notice an engine that imports a command, or a command that loads the program', () => {
    expect(daemonBreaches(linksOf('daemon/dr/drill.ts', "import { addDrill } from '../commands/dr/drill.ts';"))).to.have.length(1);
    expect(daemonBreaches(linksOf('daemon/commands/sim/sim.ts', "await import('../../program.ts');"))).to.have.length(1);
    expect(daemonBreaches(linksOf('daemon/commands/doctor.ts', "await import('../doctor/machine-checks.ts');"))).to.have.length(0);
    expect(breaches(importsOf('daemon/bench/kv.ts', "import { Command } from 'commander';"))).to.have.length(1);
  });

  it('lets helpers and tools import no test: a build of another commit keeps only test/support', () => {
    const users = ['test/support', 'tools', 'examples/night'].flatMap((folder) => sources(folder));
    const found = users.flatMap((file) => linksOf(file, textOf(file))).filter(([, to]) => /^test\/(?!support\/)/.test(to));

    expect(found).to.deep.equal([]);
  });

  it('knows every folder', () => {
    expect(files.filter((file) => file.startsWith('daemon/') && daemonFloorOf(file) < 0)).to.deep.equal([]);
    expect([...new Set(files.map(roomOf))].filter((room) => floorOf(room) < 0)).to.deep.equal([]);
  });

  it('has no circles, neither of files nor of folders', () => {
    expect(circles(links())).to.deep.equal([]);
    expect(circles(links().flatMap(neighbours))).to.deep.equal([]);
  });

  it('would notice a circle', () => {
    expect(
      circles([
        ['a', 'b'],
        ['b', 'c'],
        ['c', 'a'],
        ['d', 'a'],
      ]),
    ).to.have.members(['a', 'b', 'c']);
  });

  it('imports each name from the file that defines it: only the entries of the package export those of others', () => {
    const passing = files.filter((file) => /^export [^=;]* from '/m.test(textOf(file)));

    expect(passing).to.have.members([
      'src/index.ts',
      'src/quorate.ts',
      'src/client/index.ts',
      'src/verify/index.ts',
      'sim/testing/index.ts',
      'sim/linearizability/index.ts',
    ]);
  });

  it('names no file that is gone', () => {
    const texts = ['README.md', 'ARCHITECTURE.md', 'CONTRIBUTING.md', ...sources('docs', '.md'), ...files];
    const found = texts.flatMap((file) =>
      [...textOf(file).matchAll(/(?<![\w./-])(?:src|daemon|sim|test|tools)\/[\w./-]+\.ts\b/g)]
        .filter(([path]) => !existsSync(join(root, path)))
        .map(([path]) => `${file} names ${path}`),
    );

    expect(found).to.deep.equal([]);
  });

  it('joins abort signals only by `anySignal`, which keeps their timeouts and leaks no listener', () => {
    const joining = files.filter((file) => /^(src|daemon|tools)\//.test(file) && textOf(file).includes('AbortSignal.any('));

    expect(joining).to.deep.equal([]);
  });

  it('names commits that exist', function () {
    const git = (...args: string[]) => spawnSync('git', args, { cwd: root, encoding: 'utf8' });
    // A copy of the files, or a shallow clone, doesn't have them all.
    if (git('rev-parse', '--is-shallow-repository').stdout !== 'false\n') this.skip();
    const named = [...textOf('CONTRIBUTING.md').matchAll(/`([0-9a-f]{7,40})`/g)].map(([, commit = '']) => commit);

    expect(named).to.not.be.empty;
    expect(named.filter((commit) => git('cat-file', '-e', `${commit}^{commit}`).status !== 0)).to.deep.equal([]);
  });

  it('keeps clocks, timers and promises out of the pure folders', () => {
    const pure = files.filter(
      (file) =>
        /^(src\/(core|raft|byzantine|gossip|registry|detector|partition|intake|tasks|placement|state|voting|wire|replica|history)|sim(?!\/(admin|clients|testing)))\//.test(
          file,
        ) && !/^src\/core\/(time|system-time)\.ts$/.test(file),
    );
    const found = pure.filter((file) =>
      /\b(async|await|setTimeout|setInterval|setImmediate|Math\.random|Date\.now|new Date|performance\.now)\b/.test(withoutComments(file)),
    );

    expect(found).to.deep.equal([]);
  });

  it('writes the files of a node durably: by writeDurably, never by a path', () => {
    const found = files.filter(
      (file) => /^(src|daemon)\/node\//.test(file) && /(?<!\.)\b(writeFile|writeFileSync)\b/.test(withoutComments(file)),
    );

    expect(found).to.deep.equal([]);
  });

  it('compares state versions with named rules, never with numbers', () => {
    const found = files.filter((file) => file.startsWith('src/') && /version(Of)?[()]* ([<>]=?|[!=]==) [1-9]/i.test(withoutComments(file)));

    expect(found).to.deep.equal([]);
  });

  it('has one thing under each exported name of src', () => {
    const places = new Map<string, string[]>();
    for (const file of files.filter((each) => each.startsWith('src/')))
      for (const [, name = ''] of withoutComments(file).matchAll(/^export (?:abstract )?(?:class|interface|type|function|const) (\w+)/gm))
        places.set(name, [...new Set(places.get(name)).add(file)]);

    expect([...places].filter(([, found]) => found.length > 1)).to.deep.equal([]);
  });

  it('lets the dashboard make markup of a string in one place only', () => {
    const found = files.filter((file) => file.startsWith('ui/') && /innerHTML|outerHTML|insertAdjacentHTML|DOMParser/i.test(textOf(file)));

    expect(found).to.deep.equal(['ui/parts/picture.tsx']);
  });

  it('has no cast that hides a type', () => {
    expect(
      files.filter((file) => /\bas any\b|: any\b|@ts-ignore|@ts-expect-error|as unknown as/.test(withoutComments(file))),
    ).to.deep.equal([]);
  });
});

const withoutComments = (file: string): string => readFileSync(join(root, file), 'utf8').replaceAll(/\/\*[\s\S]*?\*\/|\/\/.*$/gm, '');
