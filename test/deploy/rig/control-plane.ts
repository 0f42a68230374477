import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { until } from '../../support/polling.ts';
import { putFile, sh } from './programs.ts';
import { gateway } from './router.ts';
import { note, state } from './state.ts';

const server = 'https://127.0.0.1:6443';
const token = 'rig';

/** One self-signed key serves the API server, its service accounts and the kubelet. */
export const tlsFiles = { cert: join(state, 'api.crt'), key: join(state, 'api.key') };
export const kubeletPort = 10_250;

/** Those of nodes and attachments are left out, so the machines stay ready without heartbeats. */
const controllers = [
  'statefulset,deployment,replicaset,job,cronjob,disruption,endpointslice,persistentvolume-binder,pvc-protection,pv-protection',
  'garbagecollector,namespace,serviceaccount,root-ca-cert-publisher',
].join();

/** Writes a configuration of `kubectl` and Helm for this namespace. Returns its path. */
export function writeKubeconfig(namespace: string): string {
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'rig',
    contexts: [{ name: 'rig', context: { cluster: 'rig', user: 'rig', namespace } }],
    clusters: [{ name: 'rig', cluster: { server, 'certificate-authority': tlsFiles.cert } }],
    users: [{ name: 'rig', user: { token } }],
  };
  return putFile(join(state, `kubeconfig-${namespace}`), JSON.stringify(config), 0o600);
}

function startProgram(line: string): void {
  const [name = '', ...flags] = line.split(/\s+/);
  const log = openSync(join(state, `${name}.log`), 'a');
  spawn(name, flags, { cwd: state, stdio: ['ignore', log, log] }).once('exit', (code) => note(`${name} has ended with ${code}`));
}

/** The real etcd, API server, controllers, scheduler and kube-proxy, with four machines. */
export class ControlPlane {
  readonly #agent = new Agent({ keepAlive: true, ca: readFileSync(tlsFiles.cert) });

  static async start(): Promise<ControlPlane> {
    sh(
      `openssl req -x509 -newkey rsa:2048 -nodes -keyout ${tlsFiles.key} -out ${tlsFiles.cert} -subj /CN=rig -addext subjectAltName=IP:127.0.0.1`,
    );
    const plane = new ControlPlane();
    const kubeconfig = `--kubeconfig ${writeKubeconfig('default')}`;
    startProgram('etcd --data-dir etcd --unsafe-no-fsync');
    // Without the translation to SPDY, `kubectl exec` reaches the kubelet as a WebSocket.
    startProgram(`kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address ${gateway}
      --tls-cert-file ${tlsFiles.cert} --tls-private-key-file ${tlsFiles.key}
      --token-auth-file ${putFile(join(state, 'tokens.csv'), `${token},admin,1,system:masters\n`)}
      --service-account-key-file ${tlsFiles.key} --service-account-signing-key-file ${tlsFiles.key} --service-account-issuer rig
      --service-cluster-ip-range 10.96.0.0/16 --disable-admission-plugins TaintNodesByCondition
      --feature-gates TranslateStreamCloseWebsocketRequests=false`);
    await until('the API server', () => plane.get('/api/v1/namespaces/default').catch(() => undefined));
    startProgram(`kube-controller-manager ${kubeconfig} --leader-elect=false --secure-port 0 --controllers ${controllers}`);
    startProgram(`kube-scheduler ${kubeconfig} --leader-elect=false --secure-port 0`);
    for (const number of [1, 2, 3, 4]) await plane.#addMachine(number);
    await plane.send('POST', '/apis/storage.k8s.io/v1/storageclasses', {
      metadata: { name: 'rig', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
      provisioner: 'rig',
      allowVolumeExpansion: true,
    });
    // These flags keep it from changing settings of the real machine.
    startProgram(`kube-proxy ${kubeconfig} --proxy-mode nftables --hostname-override machine-1 --oom-score-adj 0
      --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0`);
    return plane;
  }

  /** Undefined if there is no such object. */
  async get<T>(path: string): Promise<T | undefined> {
    return (await this.send('GET', path)) as T | undefined;
  }

  async list<T>(path: string): Promise<readonly T[]> {
    return (await this.get<{ items: T[] }>(path))?.items ?? [];
  }

  /** Undefined if the object is gone or was replaced. @throws Error for any other refusal. */
  async send(method: string, path: string, body?: object): Promise<unknown> {
    const json = body === undefined ? '' : JSON.stringify(body);
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${token}`, 'content-type': type, 'content-length': Buffer.byteLength(json) };
    const [response] = (await once(request(server + path, { method, agent: this.#agent, headers }).end(json), 'response')) as [
      IncomingMessage,
    ];
    const answer = await text(response);
    const { statusCode = 0 } = response;
    if (statusCode === 404 || statusCode === 409) return undefined;
    if (statusCode >= 300) throw new Error(`${method} ${path}: ${answer}`);
    return JSON.parse(answer);
  }

  async #addMachine(number: number): Promise<void> {
    const name = `machine-${number}`;
    const room = { cpu: '64', memory: '256Gi', pods: '100' };
    await this.send('POST', '/api/v1/nodes', {
      metadata: { name, labels: { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': `zone-${number % 3}` } },
      status: {
        capacity: room,
        allocatable: room,
        addresses: [{ type: 'InternalIP', address: gateway }],
        conditions: [{ type: 'Ready', status: 'True' }],
        daemonEndpoints: { kubeletEndpoint: { Port: kubeletPort } },
      },
    });
  }
}
