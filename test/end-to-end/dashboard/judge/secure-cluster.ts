import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { hash, randomUUID, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { secureFetch } from '../../../../src/client/link/secure-fetch.ts';
import type { Status, Vote } from './answers.ts';
import { until } from '../../../support/polling.ts';
import { logTo, makeDirectory, removeDirectory } from '../../../support/processes/daemon-logs.ts';
import { freePorts } from '../../../support/processes/ports.ts';
import { steady } from '../../../support/processes/process-cluster.ts';
import { judged } from '../../../support/judged-build.ts';

export const nodeNames: readonly string[] = ['node-1', 'node-2', 'node-3', 'node-4'];

/** Four real daemons of the judged build, which ask for tokens and speak TLS. */
export class SecureCluster {
  readonly #folder = makeDirectory();
  readonly #certificate = join(this.#folder, 'certificate.pem');
  readonly #key = join(this.#folder, 'key.pem');
  readonly #running = new Map<string, ChildProcess>();
  readonly #fetch: ReturnType<typeof secureFetch>;
  readonly #firstPort: number;

  private constructor(firstPort: number) {
    this.#firstPort = firstPort;
    const files = ['-keyout', this.#key, '-out', this.#certificate];
    const subject = ['-subj', '/CN=judge', '-addext', 'subjectAltName=IP:127.0.0.1'];
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
    execFileSync('openssl', ['req', '-x509', '-days', '2', ...key, ...files, ...subject], { stdio: 'ignore' });
    this.#fetch = secureFetch({ ca: readFileSync(this.#certificate, 'utf8') });
  }

  static async up(): Promise<SecureCluster> {
    const port = await freePorts(2 * nodeNames.length);
    const cluster = new SecureCluster(port);
    const ports = [`--http-port=${port}`, `--peer-port=${port + nodeNames.length}`];
    await judged.run('cluster', 'init', `--nodes=${nodeNames.length}`, `--dir=${cluster.#path()}`, ...ports);
    for (const node of nodeNames) cluster.start(node);
    return cluster;
  }

  get token(): string {
    return readFileSync(this.#path('admin.token'), 'utf8').trim();
  }

  /** The variables with which a command gets in. */
  get env(): Readonly<Record<string, string>> {
    return { QUORATE_TOKEN: this.token, QUORATE_CA: this.#certificate };
  }

  /** The flag with which Chromium trusts the nodes' key, and no other. */
  get browserFlag(): string {
    const key = new X509Certificate(readFileSync(this.#certificate)).publicKey.export({ type: 'spki', format: 'der' });
    return `--ignore-certificate-errors-spki-list=${hash('sha256', key, 'base64')}`;
  }

  urlOf(node: string): string {
    return `https://127.0.0.1:${this.#firstPort + nodeNames.indexOf(node)}`;
  }

  start(node: string): void {
    const args = ['start', `--data-dir=${this.#path(node)}`, `--http-tls-cert=${this.#certificate}`, `--http-tls-key=${this.#key}`];
    const env = { ...process.env, QUORATE_AUTH: 'token', QUORATE_ALLOW_CHAOS: 'true', NODE_EXTRA_CA_CERTS: this.#certificate };
    this.#running.set(node, spawn(process.execPath, [judged.executable, ...args, ...steady], { env, stdio: logTo(this.#folder, node) }));
  }

  signal(node: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#running.get(node)?.kill(signal);
  }

  async kill(node: string): Promise<void> {
    const child = this.#running.get(node);
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  /** Cuts these nodes off from the others, until the returned function is called. */
  async split(side: readonly string[]): Promise<() => void> {
    const cut = new AbortController();
    const body = JSON.stringify({ kind: 'cut', forMs: 120_000, peers: nodeNames.filter((node) => !side.includes(node)) });
    const init = { method: 'POST', headers: { authorization: `Bearer ${this.token}` }, body, signal: cut.signal };
    for (const answer of await Promise.all(side.map((node) => this.#fetch(`${this.urlOf(node)}/v1/chaos`, init)))) {
      if (!answer.ok) throw new Error(`the cut was refused: ${await answer.text()}`);
      answer.text().catch(() => {});
    }
    return () => cut.abort();
  }

  /** One request. Undefined if the node doesn't answer, or can't serve now. */
  async ask<T>(node: string, method: string, path: string, body?: unknown, headers: Record<string, string> = {}): Promise<T | undefined> {
    const answer = await this.#fetch(`${this.urlOf(node)}/v1/${path}`, {
      method,
      headers: { authorization: `Bearer ${this.token}`, ...headers },
      signal: AbortSignal.timeout(10_000),
      ...(body !== undefined && { body: JSON.stringify(body) }),
    }).catch(() => undefined);
    const text = await answer?.text();
    if (answer === undefined || answer.status >= 500) return undefined;
    if (!answer.ok) throw new Error(`${method} ${path} at ${node}: ${text}`);
    return JSON.parse(text ?? '') as T;
  }

  /** A request that is carried out once, also across an election. */
  send<T>(node: string, method: string, path: string, body?: unknown): Promise<T> {
    const headers = { 'idempotency-key': randomUUID() };
    return until(`${method} ${path}`, () => this.ask<T>(node, method, path, body, headers));
  }

  async cast(node: string, vote: string, choice: string): Promise<void> {
    await this.send(node, 'GET', `votes/${vote}`);
    const headers = { authorization: `Bearer ${readFileSync(this.#path(node, 'operator.token'), 'utf8').trim()}` };
    await until(`the ballot of ${node}`, () => this.ask(node, 'POST', `votes/${vote}/ballots`, { choice }, headers));
  }

  /** Waits until this node knows the vote's outcome. */
  outcomeOf(node: string, vote: string): Promise<string> {
    return until(`the outcome at ${node}`, async () => (await this.ask<Vote>(node, 'GET', `votes/${vote}?wait=5s`))?.outcome);
  }

  /** Waits until these nodes follow one of them in one term, and returns both. All nodes must also see no split. */
  leadership(among = nodeNames): Promise<{ readonly leader: string; readonly term: number }> {
    return until('one leader', async () => {
      const all = await Promise.all(among.map((node) => this.ask<Status>(node, 'GET', 'status')));
      const leading = all.find((status) => status?.role === 'leader');
      const follows = (status: Status | undefined): boolean =>
        status?.leader?.nodeId === leading?.nodeId && (among !== nodeNames || status?.partition.state === 'healthy');
      return leading !== undefined && all.every(follows) ? { leader: leading.name, term: leading.term } : undefined;
    });
  }

  /** The output of a command at this node. */
  command(node: string, ...args: readonly string[]): Promise<string> {
    const env = { ...process.env, ...this.env, NO_COLOR: '1' };
    return judged.runIn({ env }, `--endpoints=${this.urlOf(node)}`, ...args);
  }

  async down(): Promise<void> {
    await Promise.all(nodeNames.map((node) => this.kill(node)));
    removeDirectory(this.#folder);
  }

  #path(...names: readonly string[]): string {
    return join(this.#folder, 'cluster', ...names);
  }
}
