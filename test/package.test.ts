import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

const root = fileURLToPath(new URL('../..', import.meta.url));

interface Manifest {
  readonly devDependencies: Readonly<Record<string, string>>;
  readonly config: { readonly buildDependencies: readonly string[] };
  readonly exports: Readonly<Record<string, { readonly default: string }>>;
}

/**
 * The packages that a module loads, directly or indirectly, and the files that it imports only for their side effects.
 */
function loadedBy(entry: string): { readonly packages: string[]; readonly effects: string[] } {
  const packages = new Set<string>();
  const effects = new Set<string>();
  const seen = new Set<string>();
  const visit = (file: string): void => {
    if (seen.has(file)) return;
    seen.add(file);
    for (const [, from = '', effect = ''] of readFileSync(file, 'utf8').matchAll(
      /^(?:import|export)[^;']*from '([^']+)'|^import '([^']+)'/gm,
    )) {
      const target = from === '' ? effect : from;
      if (effect !== '') effects.add(effect);
      if (target.startsWith('.')) visit(resolve(dirname(file), target));
      else if (!target.startsWith('node:')) packages.add(target);
    }
  };
  visit(entry);
  return { packages: [...packages].toSorted(), effects: [...effects] };
}

describe('package', () => {
  const { exports, devDependencies, config } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Manifest;
  const fileOf = (entry: string): string => join(root, exports[entry]?.default ?? '');
  const namesOf = async (specifier: string): Promise<string[]> => Object.keys((await import(specifier)) as object).toSorted();

  it('is built by an install, but not again by each `npx quorate` in a checkout', () => {
    // Without a PATH, the attempt to build ends with the shell's code for a missing program.
    const prepare = (command: string): number | null =>
      spawnSync('/bin/sh', ['tools/build/prepare.sh'], { cwd: root, env: { npm_command: command, PATH: '/none' } }).status;

    expect(['ci', 'pack', 'exec'].map(prepare)).to.deep.equal([127, 127, 0]);
  });

  it('has the licence of each package that is bundled, in the folder of the bundle', () => {
    const bundled = { bundle: ['fastify', 'smol-toml', 'commander'], ui: ['preact'], 'ui/sim': ['preact', 'buffer', '@noble/curves'] };

    for (const [folder, names] of Object.entries(bundled)) {
      const notices = readFileSync(join(root, 'dist', folder, 'THIRD-PARTY-NOTICES.txt'), 'utf8');
      for (const name of names) expect(notices, name).to.include(readFileSync(join(root, 'node_modules', name, 'LICENSE'), 'utf8').trim());
    }
  });

  it('names each development dependency that is bundled, because a global install from git gets no others', () => {
    const notices = ['bundle', 'ui', 'ui/sim'].map((folder) => readFileSync(join(root, 'dist', folder, 'THIRD-PARTY-NOTICES.txt'), 'utf8'));
    const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as { packages: Record<string, { dev?: true }> };

    const bundled = Object.keys(devDependencies).filter(
      (name) => packages[`node_modules/${name}`]?.dev === true && notices.some((text) => text.includes(`-\n\n${name} `)),
    );

    expect(bundled).to.include('preact');
    expect(config.buildDependencies).to.include.members(bundled);
  });

  it('has a plugin that starts the executable beside it, and none from a registry', () => {
    const read = (file: string): unknown => JSON.parse(readFileSync(join(root, 'plugin', file), 'utf8'));
    const executable = `\${CLAUDE_PLUGIN_ROOT}/../bin/quorate.js`;

    expect(read('.mcp.json')).to.deep.equal({ mcpServers: { quorate: { command: 'node', args: [executable, 'mcp'] } } });
    expect(read('hooks/hooks.json')).to.have.nested.property('hooks.Stop[0].hooks[0].command', `node "${executable}" mcp wake`);
  });

  it('has five entries', () => {
    expect(Object.keys(exports)).to.deep.equal(['.', './node', './linearizability', './verify', './testing']);
  });

  it('quorate: the client, its worker and their errors', async () => {
    expect(await namesOf('quorate')).to.include.members([
      'FatalTaskError',
      'QuorateClient',
      'QuorateError',
      'TaskFailedError',
      'Worker',
      'createClient',
      'createWorker',
      'isDefinite',
    ]);
  });

  it('quorate loads no server, and changes nothing global', () => {
    expect(loadedBy(fileOf('.'))).to.deep.equal({
      packages: [
        '@exodus/bytes/encoding-lite.js',
        '@noble/hashes/sha2.js',
        '@noble/hashes/utils.js',
        'eventsource-parser',
        'msgpackr',
        'ws',
      ],
      effects: [],
    });
    // The same check finds them for a module that does load them.
    expect(loadedBy(fileOf('./node')).packages).to.include('fastify');
    expect(loadedBy(join(root, 'dist/daemon/node/certificates.js')).effects).to.include('reflect-metadata');
  });

  it('the executable loads only what a command needs', () => {
    const small = ['@exodus/bytes/encoding-lite.js', 'cli-table3', 'commander', 'zod'];

    expect(loadedBy(join(root, 'dist/daemon/main.js')).packages).to.deep.equal(small);
    for (const file of ['commands/completion.js', 'commands/kv.js'])
      expect(loadedBy(join(root, 'dist/daemon', file)).packages, file).to.have.members([...small, 'eventsource-parser']);
  });

  it('the help, which has all commands, loads no server', () => {
    const commands = readFileSync(join(root, 'daemon/program.ts'), 'utf8').match(/commands\/[^']+(?=\.ts')/g) ?? [];
    const loadsServer = (file: string): boolean => loadedBy(join(root, 'dist/daemon', `${file}.js`)).packages.includes('fastify');

    expect(commands).to.include('commands/kv');
    expect(commands.filter(loadsServer)).to.deep.equal([]);
  });

  it('quorate/linearizability: the checker, for values and for any model', async () => {
    expect(await namesOf('quorate/linearizability')).to.deep.equal(['checkHistory', 'checkLinearizable']);
  });

  it('quorate/verify, quorate/testing and quorate/node are there', async function () {
    // Loads a whole server, perhaps on a busy machine.
    this.timeout(60_000);
    expect(await namesOf('quorate/verify')).to.include('verifyCertificate');
    expect(await namesOf('quorate/testing')).to.deep.equal(['SimulationFailure', 'simulate']);
    expect(await namesOf('quorate/node')).to.include.members(['startNode', 'startApi', 'createClient']);
  });
});
