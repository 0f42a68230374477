import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { machineTokenAnswer } from '../../src/contract/answers/machines.ts';
import { isThere, writeDurably } from '../../src/storage/files.ts';
import { type Status, statusSchema } from '../cli/answers/status.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';
import { ApiError, CliHttp, pause } from '../cli/http.ts';
import { tokenIn, urlFile } from '../cli/operator-token.ts';
import { usualTimeoutMs, withoutSettings } from '../cli/settings.ts';
import { readSettings } from '../cli/user-file.ts';
import { bareHostOf, localUrl } from '../node/addresses.ts';
import { authorityFile } from '../node/authority-files.ts';
import { mergedKeys, settingsOf } from '../node/config.ts';
import { awaitMembersFile } from '../node/founding-files.ts';
import { type NodeKeys, withKeys } from '../node/keys.ts';
import { Background, pollMs } from './background.ts';
import type { Vantage } from './cluster-survey.ts';
import { type ClusterFiles, clusterFiles } from './home.ts';
import { advertisingKeys, openKeys } from './node-plan.ts';

/** Time for an election, or for a change of the members, on a busy machine. */
const settleMs = 30_000;

/** The next step for the first machine of a cluster, if it has kept only its key and settings. */
export const afterDataLoss =
  'name another machine with `quorate up --endpoints https://HOST:7400`, or run `quorate leave --force` to begin again';

interface Move {
  readonly httpPort?: number | undefined;
  readonly peerPort?: number | undefined;
  /** Set if it is to listen on all addresses. Without an address, it finds its own. */
  readonly opening?: { readonly address: string | undefined };
}

/** The node that `up` or `join` has made on this machine. */
export class OwnNode {
  readonly process: Background;
  readonly #files: ClusterFiles;
  readonly #context: Context;

  constructor(context: Context) {
    this.#context = context;
    this.#files = clusterFiles(context.env);
    this.process = new Background(this.#files.node);
  }

  async keys(): Promise<NodeKeys> {
    return mergedKeys({ file: { path: this.#toml, text: await readSettings(this.#toml) }, env: {}, flags: {} });
  }

  /** The URL of its client port on loopback. */
  async url(): Promise<string> {
    const settings = settingsOf(await this.keys());
    return localUrl(settings, settings.httpPort);
  }

  /** Asks the node with its operator's token, which is valid also without a majority. */
  async asOperator(): Promise<CliHttp> {
    const token = tokenIn(this.#files.node);
    const tls = { ca: await readSettings(this.#files.ca) };
    return new CliHttp({ endpoints: [await this.url()], token, tls, timeoutMs: usualTimeoutMs, signal: this.#context.interrupt });
  }

  async vantage(): Promise<Vantage> {
    return { http: await this.asOperator(), tls: { ca: await readSettings(this.#files.ca) }, signal: this.#context.interrupt };
  }

  /** Starts it unless it runs, and waits until it answers. @throws CliError with the reason if it ends. */
  async start(flags: readonly string[] = []): Promise<Status> {
    await this.launch(flags);
    return await this.until(() => true);
  }

  /** Starts its process unless that runs. @throws CliError if the folder is not that of such a node. */
  async launch(flags: readonly string[] = []): Promise<void> {
    const { executable, env } = this.#context;
    const { node } = this.#files;
    // Such a node would run without TLS and tokens.
    if (!(await isThere(join(node, authorityFile))))
      throw new CliError(
        exitCodes.conflict,
        `${node} lacks ${authorityFile}, so it is no node of \`quorate up\``,
        'if it is a restored snapshot, copy it to DIR, and run `quorate leave --force` and `quorate up --from-dev DIR`',
      );
    if ((await this.process.pid()) !== undefined) return;
    // Any cluster of `up` may have grown. A node whose disk is full must still start.
    await writeFile(join(node, awaitMembersFile), `this machine has lost its data; ${afterDataLoss}\n`).catch(() => {});
    await this.process.start(executable, ['start', '--data-dir', node, ...flags], node, withoutSettings(env));
  }

  stop(): Promise<boolean> {
    return this.process.stop(this.#context.interrupt);
  }

  /** Gives the node other ports, or opens it to other machines. Restarts it if that changes its settings. */
  async move({ httpPort, peerPort, opening }: Move): Promise<void> {
    const { 'advertise-http': advertised, ...keys } = await this.keys();
    const ports = { 'http-port': httpPort ?? keys['http-port'], 'peer-port': peerPort ?? keys['peer-port'] };
    const address = opening?.address ?? (advertised && bareHostOf(advertised));
    const before = await readSettings(this.#toml);
    const after = withKeys(before, {
      ...ports,
      ...(opening && openKeys(address)),
      ...(address !== undefined && advertisingKeys(address, ports)),
    });
    if (after === before) return;
    await this.stop();
    await writeDurably(this.#toml, after, 0o644);
    await this.start();
  }

  /** Returns the first status that is as wanted, or the latest after `withinMs`. @throws CliError if there is none. */
  async until(isWanted: (status: Status) => boolean, withinMs = settleMs): Promise<Status> {
    const { interrupt } = this.#context;
    for (let endMs = performance.now() + withinMs; !interrupt.aborted; await pause(2 * pollMs, interrupt)) {
      if ((await this.process.pid()) === undefined)
        throw new CliError(exitCodes.error, `the node has stopped: ${await this.process.lastWords()}`, `its settings are in ${this.#toml}`);
      const status = await this.#status();
      // A large store takes any time to read.
      if (status === 'starting') endMs = performance.now() + withinMs;
      else if (status !== 'silent' && (isWanted(status) || performance.now() > endMs)) return status;
      else if (performance.now() > endMs)
        throw new CliError(exitCodes.unavailable, "the node runs but doesn't answer", `see ${this.process.log}`);
    }
    throw interrupted();
  }

  /** Restarts the node with `operator-admin` for one job. */
  async whileOperatorAdministers(job: () => Promise<void>): Promise<void> {
    await this.stop();
    try {
      await this.start(['--operator-admin', 'true']);
      await job();
    } finally {
      await this.process.stop();
      await this.start();
    }
  }

  /** Gives this machine a token with the scope admin. The operator must be an administrator at this moment. */
  async createAdminToken(name: string): Promise<void> {
    const http = await this.asOperator();
    const body = { name, tokenSecret: randomBytes(32).toString('base64url') };
    await this.until(({ leader }) => leader !== null);
    const answer = await http.request('POST', '/v1/machines', { body });
    // After a recovery, the node is in a new cluster.
    await writeDurably(this.#files.genesis, await readSettings(resolve(this.#files.node, (await this.keys()).genesis)));
    await writeDurably(this.#files.token, `${machineTokenAnswer.parse(answer).token}\n`);
  }

  async #status(): Promise<Status | 'starting' | 'silent'> {
    // The first start writes the operator's token before this file.
    if (!(await isThere(join(this.#files.node, urlFile)))) return 'starting';
    try {
      return statusSchema.parse(await (await this.asOperator()).request('GET', '/v1/status'));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      return error.status === 503 ? 'starting' : 'silent';
    }
  }

  get #toml(): string {
    return join(this.#files.node, 'node.toml');
  }
}
