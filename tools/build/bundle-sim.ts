// Makes dist/ui/sim: the simulator's page, and the worker that runs the simulator in a browser. The folder needs
// nothing else, so any web server can serve it.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { build, type BuildOptions, type OutputFile } from 'esbuild';
import { firstScenarios, scenarios } from '../../sim/plan/scenarios.ts';
import { pageIcon, pagePolicy } from '../../src/api/dashboard.ts';

const outdir = 'dist/ui/sim';
const nodeModules = 'ui/sim/platform/node-modules.ts';
/** The parts of `process` that ui/sim/platform/polyfill.ts has. */
const ofProcess = new Set(['env', 'pid', 'platform', 'nextTick', 'emitWarning', 'getBuiltinModule']);

const catalog = [...new Set([...firstScenarios, ...scenarios.keys()])].map((name) => {
  const title = scenarios.get(name)?.title ?? '';
  const file = `sim/scenarios/${name}.txt`;
  return { name, title, isFirst: firstScenarios.includes(name), text: existsSync(file) ? readFileSync(file, 'utf8') : undefined };
});

async function bundle(name: string, options: BuildOptions): Promise<readonly OutputFile[]> {
  const { outputFiles, metafile } = await build({
    ...options,
    bundle: true,
    minify: true,
    target: 'es2023',
    entryNames: '[name]-[hash]',
    outdir,
    define: { ...options.define, builtCatalog: JSON.stringify(catalog) },
    logOverride: { 'import-is-undefined': 'error' },
    logLevel: 'warning',
    metafile: true,
    write: false,
  });
  mkdirSync('dist/metafiles', { recursive: true });
  writeFileSync(`dist/metafiles/${name}.json`, JSON.stringify(metafile));
  mkdirSync(outdir, { recursive: true });
  for (const { path, contents } of outputFiles) writeFileSync(path, contents);
  return outputFiles;
}

const [worker] = await bundle('sim-worker', {
  entryPoints: ['ui/sim/worker.ts'],
  format: 'esm',
  // All promises must be those of ui/sim/platform/promise.ts.
  supported: { 'async-await': false, 'async-generator': false, 'for-await': false },
  define: { process: 'nodeProcess' },
  plugins: [
    {
      name: 'node-modules',
      setup: (plugin) => plugin.onResolve({ filter: /^(node:.*|ws)$/ }, () => ({ path: resolve(nodeModules) })),
    },
  ],
}).catch(() => {
  // esbuild has printed the errors.
  process.stderr.write(`The simulator can't be built for a browser. If it imports more of Node now, add that to ${nodeModules}.\n`);
  process.exit(1);
});
const lacking = [...(worker?.text ?? '').matchAll(/\bnodeProcess\??\.(\w+)/g)].find(([, name = '']) => !ofProcess.has(name));
if (lacking !== undefined) throw new Error(`the simulator uses process.${lacking[1]}, which ui/sim/platform/polyfill.ts lacks`);

const files = await bundle('sim-page', {
  entryPoints: ['ui/sim/main.tsx', 'ui/sim/style.css'],
  // Not a module: a page that is opened as a file must still be able to say that it needs a server.
  format: 'iife',
  define: { builtWorker: JSON.stringify(basename(worker?.path ?? '')) },
});
const tags = files
  .map(({ path }) => basename(path))
  .map((name) => (name.endsWith('.css') ? `<link rel="stylesheet" href="${name}">` : `<script defer src="${name}"></script>`));
const about = 'A Raft cluster under crashes and splits, simulated in your browser. The same link plays the same run.';
writeFileSync(
  `${outdir}/index.html`,
  `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="content-security-policy" content="${pagePolicy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<meta name="description" content="${about}">
<meta property="og:title" content="The Quorate simulator">
<meta property="og:description" content="${about}">
<title>Simulator · Quorate</title>
<link rel="icon" href="${pageIcon}">
${tags.join('\n')}
</head>
<body><noscript>The simulator needs JavaScript. In a terminal, try: quorate sim run</noscript></body>
</html>
`,
);
