import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import * as z from 'zod';
import { createClient, type QuorateClient, type VoteSubmission } from '../../src/client/index.ts';
import { openedVotesAnswer, voteAnswer } from '../../src/contract/answers/votes.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { certificateVerifier } from '../../src/verify/index.ts';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import { type ClusterFigures, Latencies, type OwnCluster, withOwnCluster } from './measuring.ts';
import { announce } from './progress.ts';

const warmUpMs = 3000;
const flags = ['--votes-auto-approve', 'bench'];

/** `library`: all callers share a client. `http`: each sends its own requests, and verifies each certificate itself. */
type Callers = 'library' | 'http';

export interface VoteBench extends VoteLoadOptions {
  readonly executable: string;
  /** Numbers of nodes, with a cluster for each. */
  readonly nodes: readonly number[];
  /** Numbers of requests in flight, with a measurement for each. */
  readonly outstanding: readonly number[];
  readonly callers: readonly Callers[];
  readonly seconds: number;
  /** Kill the last node before the measurements. */
  readonly kill: boolean;
  /** Script that replaces the last node and may be Byzantine. */
  readonly liar?: string | undefined;
}

export interface VoteFigures extends ClusterFigures {
  readonly bench: 'vote';
  readonly callers: Callers;
  readonly killed: number;
  readonly lying: number;
  readonly itemsPerRequest: number;
  /** Whether each item has its own vote and certificate. */
  readonly alone: boolean;
  readonly certificatesPerSecond: number;
}

/** Measures votes that every node approves automatically, from the request to the verified certificate. */
export async function benchVote(options: VoteBench, report: (figures: VoteFigures) => void): Promise<void> {
  for (const nodes of options.nodes)
    await withOwnCluster(options.executable, nodes, (endpoints, cluster) => measure(options, endpoints, cluster, report), flags);
}

async function measure(
  { outstanding, callers, seconds, kill, liar, items, alone, valueBytes, interrupt }: VoteBench,
  endpoints: readonly string[],
  { directory, dev }: OwnCluster,
  report: (figures: VoteFigures) => void,
): Promise<void> {
  const nodes = endpoints.length;
  const isWhole = !kill && liar === undefined;
  if (!isWhole) await dev('kill', String(nodes));
  const lying =
    liar === undefined
      ? undefined
      : spawn(process.execPath, [liar, 'start', '--data-dir', join(directory, `node-${nodes}`), ...flags], { stdio: 'ignore' });
  const genesis = await readFile(join(directory, 'genesis.json'), 'utf8');
  const asked = endpoints.slice(0, isWhole ? nodes : -1);
  const load = new VoteLoad(asked, genesis, { items, alone, valueBytes, interrupt });
  try {
    await load.ready();
    for (const [caller, lanes] of outstanding.flatMap((count) => callers.map((each) => [each, count] as const))) {
      announce(`${caller}: ${lanes} in flight`);
      await load.run(caller, lanes, warmUpMs);
      const { latencies, tookMs, decisions, certificates, failed } = await load.run(caller, lanes, 1000 * seconds);
      if (interrupt.aborted) throw interrupted();
      report({
        bench: 'vote',
        callers: caller,
        nodes,
        killed: kill ? 1 : 0,
        lying: liar === undefined ? 0 : 1,
        outstanding: lanes,
        itemsPerRequest: items,
        alone,
        valueBytes,
        opsPerSecond: Math.round((1000 * decisions) / tookMs),
        certificatesPerSecond: Math.round((1000 * certificates) / tookMs),
        ...latencies.figures,
        failed,
        durability: 'sync',
      });
    }
  } finally {
    load.close();
    lying?.kill('SIGKILL');
  }
}

const answerSchema = z.object({
  items: z.array(pickFields(voteAnswer, 'state')),
  certificates: z.array(pickFields(openedVotesAnswer.shape.certificates.element, 'id').loose()),
});

/** Content of each request. */
interface VoteLoadOptions {
  /** Number of items. */
  readonly items: number;
  /** Whether each item gets its own vote. Otherwise nodes may bundle items. */
  readonly alone: boolean;
  /** Bytes of each payload. */
  readonly valueBytes: number;
  readonly interrupt: AbortSignal;
}

interface VoteLoadResult {
  /** From the request until its last certificate is verified. */
  readonly latencies: Latencies;
  readonly tookMs: number;
  /** Decided items with a verified certificate. */
  readonly decisions: number;
  /** Number of distinct certificates. */
  readonly certificates: number;
  readonly failed: number;
}

/** Closed loop of votes with verified certificates. Callers over HTTP ask all nodes in turn. */
class VoteLoad {
  readonly #endpoints: readonly string[];
  readonly #client: QuorateClient;
  readonly #genesis: string;
  readonly #verify: ReturnType<typeof certificateVerifier>;
  readonly #options: VoteLoadOptions;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 4096 });
  #next = 0;
  readonly #certificates = new Set<string>();
  #decisions = 0;

  constructor(endpoints: readonly string[], genesis: string, options: VoteLoadOptions) {
    this.#endpoints = endpoints;
    this.#client = createClient({ endpoints });
    this.#genesis = genesis;
    this.#verify = certificateVerifier(genesis);
    this.#options = options;
  }

  /** Resolves when votes work at every node. */
  async ready(): Promise<void> {
    for (let round = 0, decided = 0; decided < this.#endpoints.length; round++) {
      if (this.#options.interrupt.aborted) throw interrupted();
      if (round > 600) throw new CliError(exitCodes.unhealthy, 'the nodes reach no decision', 'see the logs of the nodes');
      if (await this.#overHttp()) decided++;
      else {
        decided = 0;
        await pause(100);
      }
    }
  }

  /** Keeps `lanes` requests in flight. */
  async run(callers: Callers, lanes: number, durationMs: number): Promise<VoteLoadResult> {
    const latencies = new Latencies();
    const startedMs = performance.now();
    let failed = 0;
    this.#certificates.clear();
    this.#decisions = 0;
    const lane = async (): Promise<void> => {
      while (performance.now() - startedMs < durationMs && !this.#options.interrupt.aborted) {
        const fromMs = performance.now();
        if (await (callers === 'library' ? this.#byLibrary() : this.#overHttp())) latencies.record(performance.now() - fromMs);
        else failed++;
      }
    };
    await Promise.all(Array.from({ length: lanes }, lane));
    return { latencies, tookMs: performance.now() - startedMs, decisions: this.#decisions, certificates: this.#certificates.size, failed };
  }

  close(): void {
    this.#agent.destroy();
    this.#client.close();
  }

  #nextVotes(): readonly VoteSubmission[] {
    const { items, alone, valueBytes } = this.#options;
    const number = this.#next++;
    const payload = 'p'.repeat(valueBytes);
    return Array.from({ length: items }, (_, i) => ({ kind: 'bench', subject: `item ${number}.${i}`, bundle: !alone, payload }));
  }

  /** Returns whether all items were approved with valid certificates. */
  async #byLibrary(): Promise<boolean> {
    const options = { genesis: this.#genesis, signal: this.#options.interrupt };
    const ends = await Promise.allSettled(this.#nextVotes().map((vote) => this.#client.votes.decide(vote, options)));
    const approved = ends.flatMap((end) => (end.status === 'fulfilled' && end.value.outcome === 'approve' ? end.value : []));
    for (const { certificate } of approved) this.#certificates.add(certificate.id);
    this.#decisions += approved.length;
    return approved.length === ends.length;
  }

  /** Like `#byLibrary`, with one request for the items. */
  async #overHttp(): Promise<boolean> {
    const endpoint = this.#endpoints[this.#next % this.#endpoints.length] ?? '';
    const bodies = this.#nextVotes().map((vote) => Object.assign(vote, { wait: 20_000 }));
    const answer = answerSchema.safeParse(await this.#post(`${endpoint}/v1/votes`, JSON.stringify(bodies)));
    if (!answer.success) return false;
    const { certificates } = answer.data;
    if (!certificates.every((certificate) => this.#verify(JSON.stringify(certificate), { option: 'approve' }).valid)) return false;
    for (const { id } of certificates) this.#certificates.add(id);
    const decided = answer.data.items.filter(({ state }) => state === 'decided').length;
    this.#decisions += decided;
    return decided === bodies.length;
  }

  #post(url: string, body: string): Promise<unknown> {
    return new Promise((resolve) => {
      const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) };
      const sent = request(url, { method: 'POST', agent: this.#agent, headers }, (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('error', () => resolve(undefined));
        response.on('end', () => resolve(JSON.parse(Buffer.concat(chunks).toString('utf8'))));
      });
      sent.on('error', () => resolve(undefined));
      sent.end(body);
    });
  }
}
