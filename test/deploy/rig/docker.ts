import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import type { ComposeCall } from './compose-engine.ts';
import { findImage } from './images.ts';
import type { Outcome } from './programs.ts';
import { state } from './state.ts';

// The operator's `docker`. It hands `docker compose` to the rig's engine. The image was built before the rig started, so
// `build` and `push` only check that they name it.

const [verb, ...args] = process.argv.slice(2);
if (verb === 'compose') {
  const call: ComposeCall = { args, cwd: process.cwd(), env: process.env };
  const { code, stdout, stderr } = (await json(connect(`${state}/engine.sock`).end(JSON.stringify(call)))) as Outcome;
  process.stdout.write(stdout);
  process.stderr.write(stderr);
  process.exitCode = code;
} else if (!(verb === 'build' || verb === 'push') || !args.some((word) => findImage(word) !== undefined)) {
  throw new Error(`the rig doesn't play docker ${process.argv.slice(2).join(' ')}`);
}
