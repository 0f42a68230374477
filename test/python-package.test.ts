import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { version } from '../src/core/version.ts';
import { onePythonFile } from '../tools/build/one-python-file.ts';

const sdk = fileURLToPath(new URL('../../sdk', import.meta.url));

const python = (cwd: string, script: string, ...args: string[]): string =>
  execFileSync(process.env['PYTHON'] ?? 'python3', ['-SBc', script, ...args], { cwd, encoding: 'utf8' });

/** A user's program. Each line that ends with `# wrong` has a wrong argument. */
const program = `
import asyncio
from quorate import AsyncClient, Client, Context, Handler, Record, Worker

worker = Worker(concurrency="2")  # wrong

@worker.on("count")
def count(task: Record, ctx: Context) -> int:
    ctx.progress("half")  # wrong
    return len(task.payload)

handler: Handler = count
Client().put("a", 1)  # wrong
Client().txn([{"key": "a", "value": "1", "if_version": 0}, {"key": "b", "delete": True}])
Client().txn([{"key": "a", "valeu": "1"}])  # wrong

async def main() -> Record:
    client = AsyncClient(timeout="1s")  # wrong
    await client.put("a", "1", if_version="0")  # wrong
    await client.submit(7)  # wrong
    async for row in client.results(7):  # wrong
        print(row.state)
    return await asyncio.create_task(client.submit("count", "text", max_attempts=2))
`;

describe('the Python package', () => {
  let folder: string;
  const places = { package: () => sdk, 'single file': () => join(folder, 'single') };

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-python-package-'));
    mkdirSync(join(folder, 'single'));
    copyFileSync(join(sdk, 'quorate.py'), join(folder, 'single/quorate.py'));
    writeFileSync(join(folder, 'program.py'), program);
  });
  after(() => rmSync(folder, { recursive: true }));

  it("has the product's version", () => {
    expect(readFileSync(join(sdk, 'quorate/__init__.py'), 'utf8')).to.include(`\n__version__ = "${version}"\n`);
  });

  for (const [form, place] of Object.entries(places)) {
    it(`names no private module in a pickle, and has each method for asyncio too, as a ${form} @slow`, () => {
      const script = `import pickle, quorate
print({getattr(quorate, name).__module__ for name in quorate.__all__})
print(pickle.dumps(quorate.Fatal(), 0).split()[:2], pickle.loads(pickle.dumps(quorate.Record(a=1))).a)
print([name for name in dir(quorate.Client) if name[0] != "_" and not hasattr(quorate.AsyncClient, name)])`;

      expect(python(place(), script)).to.equal("{'quorate'}\n[b'cquorate', b'Fatal'] 1\n[]\n");
    });

    it(`lets mypy --strict find each wrong argument, and nothing else, as a ${form} @slow`, () => {
      const wrong = program.split('\n').flatMap((line, at) => (line.endsWith('# wrong') ? `program.py:${at + 1}` : []));

      // mypy also reports the errors of the sources on MYPYPATH.
      const { stdout, error } = spawnSync('mypy', ['--strict', 'program.py'], {
        cwd: folder,
        env: { ...process.env, MYPYPATH: place() },
        encoding: 'utf8',
      });

      expect(error).to.equal(undefined);
      expect([...new Set(stdout.match(/^\S+(?=: error)/gm))], stdout).to.have.members(wrong);
    }).timeout(120_000);
  }

  it('builds the same wheel from its source archive, and a link for an editable install @slow', () => {
    const build = (root: string, hook: string, target: string): string => {
      mkdirSync(target);
      const script = `import sys, quorate_build; print(quorate_build.${hook}(sys.argv[1]))`;
      return join(target, python(join(root, 'backend'), script, target).trim());
    };
    execFileSync('tar', ['-xzf', build(sdk, 'build_sdist', join(folder, 'archive'))], { cwd: folder });

    const direct = build(sdk, 'build_wheel', join(folder, 'direct'));
    const indirect = build(join(folder, `quorate-${version}`), 'build_wheel', join(folder, 'indirect'));
    const editable = build(sdk, 'build_editable', join(folder, 'editable'));

    expect(readFileSync(indirect).equals(readFileSync(direct))).to.equal(true);
    expect(python(folder, 'import sys, zipfile; print(zipfile.Path(sys.argv[1], "quorate.pth").read_text())', editable).trim()).to.equal(
      sdk,
    );
  });
});

describe('the Python package as one file', () => {
  const joined = (modules: Record<string, string>): string =>
    onePythonFile(new Map(Object.entries({ __init__: '', ...modules }).map(([name, code]) => [name, `"""Of ${name}."""\n\n${code}\n`])));

  it('has each module after those that it imports, and each import once', () => {
    const a = 'import os\nfrom typing import TYPE_CHECKING\n\nfrom ._b import (\n    _B,\n)\n\n_A = _B';
    const b = 'import os\nfrom typing import Any\n\nif TYPE_CHECKING:\n    from ._a import _A\n\n_B = 1';

    expect(joined({ _a: a, _b: b }).match(/^[^#\n].*/gm)).to.deep.equal([
      '"""Of __init__."""',
      'from __future__ import annotations',
      'import os',
      'from typing import Any, TYPE_CHECKING',
      '_B = 1',
      '_A = _B',
    ]);
  });

  for (const [modules, refusal] of [
    [{ _a: '_X, _Y = 1, 2', _b: 'def _Y(): ...' }, '_Y comes from both _a.py and _b.py'],
    [{ _a: 'import time', _b: 'from datetime import time' }, 'time comes from both'],
    [{ _a: 'from ._b import _B', _b: 'from ._a import _A' }, 'cycle: _a, _b, _a'],
    [{ _a: 'from ._b import _B as _C', _b: '' }, '_a.py must import'],
    [{ _a: 'def _f():\n    from ._b import _B', _b: '' }, '_a.py must import'],
    [{ _a: 'from . import _b', _b: '' }, 'no module'],
  ] as const)
    it(`refuses modules that would behave differently: ${JSON.stringify(modules)}`, () => {
      expect(() => joined(modules)).to.throw(refusal);
    });
});
