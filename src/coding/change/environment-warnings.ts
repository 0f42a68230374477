import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { delimiter, isAbsolute } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { runBounded } from '../../process/bounded-run.ts';
import { SetupError } from '../../process/setup-error.ts';
import { isBelow } from '../git/file-system.ts';
import type { Repository } from '../git/repository.ts';
import type { ChangeParts } from './options.ts';

// A fresh checkout still inherits the worker's variables. If they lead into the user's checkout, a check may run the
// checkout's code, and pass whatever the change is.

/** Prints the folders from which Python imports projects: those on its path, and those of editable installs. */
const listPythonProjects = `
import importlib.metadata, json, sys, urllib.parse
for path in sys.path:
    if not path.startswith((sys.prefix + "/lib", sys.base_prefix + "/lib")): print(path)
for package in importlib.metadata.distributions():
    origin = json.loads(package.read_text("direct_url.json") or "{}")
    if origin.get("dir_info", {}).get("editable"): print(urllib.parse.unquote(urllib.parse.urlparse(origin["url"]).path))
`;

const ownEnvironment =
  "give each worktree its own: --setup 'python3 -m venv .venv && .venv/bin/pip install -e .' --check '.venv/bin/python -m pytest'";
/** A check that names a virtual environment, or a program that makes one. */
const choosesEnvironment = /venv|\b(uv|tox|nox|hatch)\b/;
const searchPaths = ['PYTHONPATH', 'NODE_PATH', 'RUBYLIB', 'PERL5LIB', 'CLASSPATH', 'GOWORK', 'BUNDLE_GEMFILE'];

type Parts = Pick<ChangeParts, 'options' | 'repository'>;

/** A sandbox hides the checkout anyway. @throws SetupError if a check would run the checkout's code. */
export async function refuseCheckoutsCode({ options: { check, sandbox }, repository }: Parts, env: Environment): Promise<void> {
  if (check === undefined || sandbox !== undefined) return;
  const { root } = repository;
  const effect = `points into the checkout ${root}, so the check would test that code in place of a change`;
  for (const name of searchPaths) {
    // pnpm names its packages in `NODE_PATH` for each program that it starts.
    const paths = env[name]?.split(delimiter).filter((path) => !path.includes('/node_modules'));
    if (await leadsInto(root, paths ?? [])) throw new SetupError(`$${name} ${effect}`, 'unset it, or make its paths relative');
  }
  if (!choosesEnvironment.test(check) && (await leadsInto(root, await pythonProjects(repository, env))))
    throw new SetupError(`the Python environment has an editable install that ${effect}`, `deactivate it, and ${ownEnvironment}`);
}

/** The ways in which setup and check may reach other packages or programs than those of the commit which they judge. */
export async function environmentWarnings(
  { options: { setup = '', check }, repository: { root } }: Parts,
  env: Environment,
): Promise<string[]> {
  if (check === undefined) return [];
  const warnings: string[] = [];
  if (await leadsInto(root, env['PATH']?.split(delimiter).filter((path) => existsSync(path)) ?? []))
    warnings.push(`$PATH leads into the checkout ${root}, as after npx, so the check may use programs that a change has removed or edited`);
  if (/\bpip3? install\b[^;&|]* (-e|--editable|["']?\.)/.test(setup) && !/venv|virtualenv|--target|--prefix/.test(setup))
    warnings.push(`--setup installs each change into one Python environment, so a check may test another change; ${ownEnvironment}`);
  if (/\bln\b[^;&|]*node_modules/.test(setup))
    warnings.push(
      "--setup links node_modules, so the check sees no change of a dependency or of a workspace's package; use --setup 'npm ci'",
    );
  return warnings;
}

async function leadsInto(root: string, paths: readonly string[]): Promise<boolean> {
  const real = await Promise.all(paths.filter((path) => isAbsolute(path)).map((path) => realpath(path).catch(() => path)));
  return real.some((path) => isBelow(root, path));
}

async function pythonProjects({ git, workFolder }: Repository, env: Environment): Promise<string[]> {
  if ((await git.run(['ls-files', '--', '*.py'])) === '') return [];
  const command = ['python3', '-c', listPythonProjects];
  const { ended } = await runBounded({
    command,
    stdin: '',
    cwd: workFolder,
    env: { ...env, PYTHONPATH: undefined },
    timeoutMs: 10_000,
    leftovers: 'end',
  });
  return ended?.stdout.bytes.toString().split('\n') ?? [];
}
