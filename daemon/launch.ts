// `quorate start` runs the executable as one script, so that it can keep the compiled code (decision 45).
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { createRequire } from 'node:module';
import { cachedScript } from './cli/code-cache.ts';
import { runtimeCheck } from './doctor/runtime-check.ts';
import { tuneV8 } from './node/optimiser.ts';
import { startedChannel } from './node/started.ts';

// Before the data is opened. On an old Node.js, a node would fail only later, inside a library.
const runtime = runtimeCheck();
if (!runtime.ok) {
  process.stderr.write(`quorate: start: ${process.execPath} is ${runtime.detail}; ${runtime.next}\n`);
  process.exit(1);
}

const url = new URL('./daemon.js', import.meta.url);
const { script, save } = cachedScript(url);
// By then V8 has compiled what a start needs. Later it would drop that code as unused.
subscribe(startedChannel, function onStarted(node) {
  unsubscribe(startedChannel, onStarted);
  save();
  // After the cache is written, because V8 takes it only with the same flags.
  tuneV8(Object(node));
});
script.runInThisContext()(createRequire(url), url.href, (name: string) => import.meta.resolve(name));
