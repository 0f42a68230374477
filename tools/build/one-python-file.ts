/** The import statements at the top level of a module, as ruff sorts and wraps them. */
const imports = /^(?:import (?<plain>.+)|from (?<from>\S+) import (?:\((?<wrapped>[^)]+)\)|(?<names>.+)))\n/gm;
/** Imports that break a cycle between modules. They say nothing about the order. */
const importsForTypes = /^if TYPE_CHECKING:\n(?: {4}from \.\w+ import [\w, ]+\n)+(?!\n* )/gm;
const definitions = /^(?:(?:class|def|async def) (\w+)|(\w+(?:, \w+)*)(?::.*)? = )/gm;
/** The docstring, and the comments that stand alone below it. */
const heading = /^"""[^]*?"""\n+(?:#.*\n\n)*/;

interface Import {
  /** Undefined for `import name`. */
  readonly from: string | undefined;
  readonly name: string;
}

interface Module {
  readonly name: string;
  readonly heading: string;
  readonly imports: readonly Import[];
  readonly body: string;
}

const isOwn = ({ from }: Import): boolean => from?.startsWith('.') ?? false;

function parse(name: string, source: string): Module {
  const [top] = heading.exec(source) ?? [];
  if (top === undefined) throw new Error(`${name}.py has no docstring`);
  const code = source.slice(top.length);
  const found = [...code.matchAll(imports)].flatMap(({ groups: { plain, from, wrapped, names } = {} }) =>
    (plain ?? wrapped ?? names ?? '').split(',').flatMap((each) => (each.trim() === '' ? [] : { from, name: each.trim() })),
  );
  const body = code.replaceAll(imports, '').replaceAll(importsForTypes, '').trim();
  const isRenamed = (each: Import): boolean => isOwn(each) && !/^(\w+)(?: as \1)?$/.test(each.name);
  if (/^ +from \./m.test(body) || found.some(isRenamed))
    throw new Error(`${name}.py must import from other modules at its top, by "from ._module import name"`);
  return { name, heading: top.trim(), imports: found, body };
}

/** Each module follows those that it imports. The entry is the last. */
function inOrder(sources: ReadonlyMap<string, string>): Module[] {
  const ordered = new Map<string, Module>();
  const visit = (name: string, importers: readonly string[]): void => {
    if (importers.includes(name)) throw new Error(`the imports form a cycle: ${[...importers, name].join(', ')}`);
    if (ordered.has(name)) return;
    const source = sources.get(name);
    if (source === undefined) throw new Error(`${importers.at(-1)}.py imports from ".${name}", which is no module`);
    const module = parse(name, source);
    for (const { from = '' } of module.imports.filter(isOwn)) visit(from.slice(1), [...importers, name]);
    ordered.set(name, module);
  };
  for (const name of [...sources.keys()].filter((each) => each !== '__init__').toSorted()) visit(name, []);
  visit('__init__', []);
  return [...ordered.values()];
}

/** In one file, the later of two equal names would silently replace the earlier. */
function checkNames(modules: readonly Module[]): void {
  const origins = new Map<string, string>();
  const bind = (name: string, origin: string): void => {
    const earlier = origins.get(name) ?? origin;
    if (earlier !== origin) throw new Error(`the name ${name} comes from both ${earlier} and ${origin}; rename one`);
    origins.set(name, origin);
  };
  for (const module of modules) {
    for (const { from, name } of module.imports.filter((each) => !isOwn(each))) bind(name.replace(/.* as /, ''), from ?? 'an import');
    for (const [, defined, assigned = ''] of module.body.matchAll(definitions))
      for (const name of (defined ?? assigned).split(', ')) bind(name, `${module.name}.py`);
  }
}

function importLines(all: readonly Import[]): string {
  const namesFrom = (from: string | undefined): string[] =>
    [...new Set(all.filter((each) => each.from === from).map(({ name }) => name))].toSorted();
  const lineOf = (from: string): string => `from ${from} import ${namesFrom(from).join(', ')}`;
  const sources = [...new Set(all.flatMap(({ from }) => from ?? []))].filter((from) => from !== '__future__').toSorted();
  return ['from __future__ import annotations', '', ...namesFrom(undefined).map((name) => `import ${name}`), ...sources.map(lineOf)].join(
    '\n',
  );
}

/** Joins the modules of a flat Python package, given by their names, into one file that does the same. */
export function onePythonFile(sources: ReadonlyMap<string, string>): string {
  const modules = inOrder(sources);
  checkNames(modules);
  const foreign = modules.flatMap((module) => module.imports.filter((each) => !isOwn(each)));
  const sections = modules.map(({ name, body }) => `# --- ${name}.py ---\n\n${body}\n`);
  return [`${modules.at(-1)?.heading}\n\n${importLines(foreign)}\n`, ...sections].join('\n\n');
}
