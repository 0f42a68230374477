import { once } from 'node:events';
import { createReadStream, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import type { IPod } from 'kubernetes-models/v1';
import { type WebSocket, WebSocketServer } from 'ws';
import { type ControlPlane, kubeletPort, tlsFiles } from './control-plane.ts';
import { PodRun } from './pod-run.ts';
import { gateway } from './router.ts';
import { note } from './state.ts';

/** The first byte of each message of the protocol `v5.channel.k8s.io`. */
const channels = { stdin: 0, stdout: 1, stderr: 2, status: 3, close: 255 };

/** Plays the kubelets of all machines: runs the pods that the scheduler has placed, and serves `kubectl logs` and `exec`. */
export class Kubelet {
  readonly #plane: ControlPlane;
  /** By the pods' uids. */
  readonly #runs = new Map<string, PodRun>();

  constructor(plane: ControlPlane) {
    this.#plane = plane;
    const server = createServer({ cert: readFileSync(tlsFiles.cert), key: readFileSync(tlsFiles.key) }, (request, response) => {
      const { run, container } = this.#targetOf(request);
      createReadStream(run?.logOf(container) ?? '')
        .on('error', () => response.writeHead(400).end(`${container} has not started`))
        .pipe(response);
    });
    new WebSocketServer({ server }).on('connection', (socket, request) => void this.#exec(socket, request));
    server.listen(kubeletPort, gateway);
  }

  /** Starts the new pods, and tells the others of their deletion. */
  async refresh(): Promise<void> {
    const pods = (await this.#plane.list<IPod>('/api/v1/pods')).filter(({ spec }) => spec?.nodeName !== undefined);
    for (const pod of pods) {
      const { uid = '', deletionGracePeriodSeconds } = pod.metadata ?? {};
      const run = this.#runs.get(uid) ?? this.#begin(uid, pod);
      if (deletionGracePeriodSeconds !== undefined) run.terminate(deletionGracePeriodSeconds);
    }
    for (const [uid, run] of this.#runs) {
      if (pods.some(({ metadata }) => metadata?.uid === uid)) continue;
      run.terminate(0);
      this.#runs.delete(uid);
    }
  }

  #begin(uid: string, pod: IPod): PodRun {
    const run = new PodRun(this.#plane, pod);
    this.#runs.set(uid, run);
    run.run().catch((error: unknown) => note(`${run.namespace}/${run.name} can't run: ${String(error)}`));
    return run;
  }

  /** Reads a path like `/exec/NAMESPACE/POD/CONTAINER`. */
  #targetOf({ url = '' }: IncomingMessage): { readonly run: PodRun | undefined; readonly container: string; readonly command: string[] } {
    const { pathname, searchParams } = new URL(url, 'https://kubelet');
    const [namespace, name, container = ''] = pathname.split('/').slice(2);
    const run = [...this.#runs.values()].findLast((each) => each.namespace === namespace && each.name === name);
    return { run, container, command: searchParams.getAll('command') };
  }

  async #exec(socket: WebSocket, request: IncomingMessage): Promise<void> {
    const send = (channel: number, data: Buffer): void => socket.send(Buffer.concat([Buffer.from([channel]), data]));
    const end = (status: object): void => {
      send(channels.status, Buffer.from(JSON.stringify(status)));
      socket.close(1000);
    };
    const { run, container: name, command } = this.#targetOf(request);
    const container = run?.container(name);
    socket.on('error', () => {});
    if (container?.isRunning !== true) return end({ status: 'Failure', message: `the container ${name} doesn't run` });
    const child = container.exec(command);
    child.stdin.on('error', () => {});
    socket.on('message', (message: Buffer) => {
      if (message[0] === channels.stdin) child.stdin.write(message.subarray(1));
      else if (message[0] === channels.close) child.stdin.end();
    });
    child.stdout.on('data', (data: Buffer) => send(channels.stdout, data));
    child.stderr.on('data', (data: Buffer) => send(channels.stderr, data));
    await once(child, 'close');
    const details = { causes: [{ reason: 'ExitCode', message: String(child.exitCode ?? 137) }] };
    return end(child.exitCode === 0 ? { status: 'Success' } : { status: 'Failure', reason: 'NonZeroExitCode', details });
  }
}
