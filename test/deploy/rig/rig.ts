import { createServer } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ClusterDns } from './cluster-dns.ts';
import { type ComposeCall, ComposeEngine } from './compose-engine.ts';
import { ControlPlane } from './control-plane.ts';
import { Kubelet } from './kubelet.ts';
import { putFile, quoted } from './programs.ts';
import { startRouter } from './router.ts';
import { note, state } from './state.ts';
import { provisionDisks } from './volumes.ts';

/** The checkout that is tested. */
export const root = fileURLToPath(new URL('../../../..', import.meta.url));

const refreshMs = 500;

export interface Rig {
  readonly plane: ControlPlane;
  readonly compose: ComposeEngine;
}

function addPrograms(): void {
  const programs = {
    quorate: `${process.execPath} ${quoted(join(root, 'bin/quorate.js'))}`,
    docker: `${process.execPath} ${quoted(fileURLToPath(new URL('docker.js', import.meta.url)))}`,
    // The operator is root.
    sudo: 'env',
  };
  for (const [name, command] of Object.entries(programs)) putFile(join(state, 'bin', name), `#!/bin/sh\nexec ${command} "$@"\n`, 0o755);
}

function serveCompose(compose: ComposeEngine): void {
  createServer({ allowHalfOpen: true }, (socket) => {
    // Without `destroyOnReturn`, the end of the call would close the socket before its answer.
    void json(socket.iterator({ destroyOnReturn: false }))
      .then((call) => compose.call(call as ComposeCall))
      .catch((error: unknown) => ({ code: 1, stdout: '', stderr: `${String(error)}\n` }))
      .then((outcome) => socket.end(JSON.stringify(outcome)));
  }).listen(join(state, 'engine.sock'));
}

async function start(): Promise<Rig> {
  const dns = new ClusterDns();
  const compose = new ComposeEngine();
  startRouter((name) => compose.resolve(name) ?? dns.resolve(name));
  addPrograms();
  serveCompose(compose);
  const plane = await ControlPlane.start();
  const kubelet = new Kubelet(plane);
  const follow = async (): Promise<never> => {
    for (; ; await pause(refreshMs))
      await Promise.all([dns.refresh(plane), provisionDisks(plane), kubelet.refresh()]).catch((error: unknown) => note(String(error)));
  };
  void follow();
  return { plane, compose };
}

let started: Promise<Rig> | undefined;

/** The one rig of this process. It ends with the process's namespaces. */
export const theRig = (): Promise<Rig> => (started ??= start());
