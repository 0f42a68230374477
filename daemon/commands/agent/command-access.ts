import { randomBytes } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { contextsPath } from '../../../src/client/contexts/contexts-file.ts';
import { voterMemoryOf } from '../../../src/client/contexts/voters-file.ts';
import type { Environment } from '../../../src/core/environment.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { temporaryPath } from '../../../src/process/temporary-files.ts';
import { commandTokenId, isOperatorToken, type Scope } from '../../../src/state/tokens.ts';
import { readIfThere, writeDurably } from '../../../src/storage/files.ts';
import { ApiError, CliHttp } from '../../cli/http.ts';
import { readClusters, writeClusters } from '../../cli/known-clusters.ts';
import type { Session } from '../../cli/session.ts';
import { homeIn } from '../../machine/home.ts';

/** Enough for the tools of MCP. */
const scopes: readonly Scope[] = ['read', 'submit', 'work', 'keys'];
/** A token is replaced after half its life, so a command that has read it may go on for 12 hours. */
const lifeMs = 86_400_000;
/** Time between two looks at the clock while a command runs. A long timer would stand still in a sleep. */
const lookMs = 60_000;
/** Time for the revocation at the worker's stop. A token that is left expires. */
const closeMs = 1000;

const createdSchema = z.object({ token: z.string() });

/**
 * The way to the cluster for commands that a task's text can steer. Their `QUORATE_USER_DIR` replaces the user's
 * contexts and the machine's data directory. Its one context has a token that can't approve, land, vote or administer.
 */
export class CommandAccess {
  /** Variables that replace those of the worker. */
  readonly env: Environment;
  readonly #session: Session;
  readonly #log: (text: string) => void;
  readonly #folder = temporaryPath('user');
  /** The tokens that it has created, and that have not expired. */
  #created: readonly { readonly id: string; readonly atMs: number }[] = [];
  #timer: NodeJS.Timeout | undefined;
  #onOpen = (): void => {};
  /** The token that commands have now. */
  #token: string | undefined;
  /** The files that it has written. */
  #files: readonly string[] = [];
  #renewal: Promise<void> | undefined;
  readonly #opened = new Promise<void>((done) => (this.#onOpen = done));

  constructor(session: Session, log: (text: string) => void) {
    this.#session = session;
    this.#log = log;
    // The token's file wins over any context: also over `dev`, and in a client that doesn't know `QUORATE_USER_DIR`.
    const QUORATE_TOKEN_FILE = join(this.#folder, 'token');
    const QUORATE_CONTEXT = session.cluster.context;
    this.env = { QUORATE_USER_DIR: this.#folder, QUORATE_TOKEN_FILE, QUORATE_CONTEXT, QUORATE_DATA_DIR: undefined };
  }

  /** @throws ApiError if the cluster doesn't answer. A repeat creates no second token. */
  async open(signal: AbortSignal): Promise<void> {
    if (this.#timer !== undefined) return;
    this.#token = await this.#firstToken(signal);
    await this.#store();
    const look = (): void => {
      this.#passVoters();
      this.prepare(signal).catch((error: unknown) => this.#log(messageOf(error)));
    };
    this.#timer = setInterval(look, lookMs).unref();
    this.#onOpen();
  }

  /**
   * Resolves once a command that starts now can ask the cluster. The machine may have slept beyond the token's life,
   * and the system may have cleaned its temporary files.
   *
   * @throws Error if the token has expired, and no new one can be had.
   */
  async prepare(signal: AbortSignal): Promise<void> {
    await this.#opened;
    await (this.#renewal ??= this.#renew(signal).finally(() => (this.#renewal = undefined)));
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    rmSync(this.#folder, { recursive: true, force: true });
    const http = this.#httpOf(this.#session.settings.token, AbortSignal.timeout(closeMs));
    await Promise.allSettled(this.#created.map(({ id }) => http.request('DELETE', `/v1/tokens/${id}`)));
  }

  async #firstToken(signal: AbortSignal): Promise<string | undefined> {
    const { settings, cluster, context } = this.#session;
    if (!(await isRefused(this.#httpOf(undefined, signal).request('GET', '/v1/status')))) {
      this.#log(
        'warning: this cluster asks for no token, so a tool that can reach it can approve and land its own change; `quorate up` starts one that asks',
      );
      return undefined;
    }
    const created = this.#create(signal);
    if (!(await isRefused(created))) return await created;
    // Only an administrator creates tokens. A machine's own token was meant for all its programs.
    const isOfContext = cluster.tokenFile !== undefined && settings.origins['token'] === undefined && !context.env['QUORATE_TOKEN_FILE'];
    if (!isOfContext || isOperatorToken(settings.token)) return undefined;
    // A node checks the scope `approve` before the body, and an empty body lands nothing.
    const landing = this.#httpOf(settings.token, signal).request('POST', '/v1/landings', { body: {} });
    return (await statusOf(landing)) === 403 ? settings.token : undefined;
  }

  async #create(signal: AbortSignal): Promise<string> {
    const id = commandTokenId(randomBytes(6).toString('hex'));
    const atMs = Date.now();
    const body = { id, scopes, ttlMs: lifeMs };
    const { token } = createdSchema.parse(await this.#httpOf(this.#session.settings.token, signal).request('POST', '/v1/tokens', { body }));
    this.#created = [...this.#created.filter((each) => atMs - each.atMs < lifeMs), { id, atMs }];
    return token;
  }

  /** Commands fail over to the voters that the worker has learned, and send no token to a node that has left. */
  #passVoters(): void {
    const { settings, cluster } = this.#session;
    const learned = settings.memory?.read();
    if (learned !== undefined) voterMemoryOf({ ...cluster, endpoints: settings.endpoints }, this.env)?.write(learned);
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const ageMs = Date.now() - (this.#created.at(-1)?.atMs ?? Infinity);
    const before = this.#token;
    try {
      if (ageMs >= lifeMs / 2) this.#token = await this.#create(signal);
    } catch (error) {
      const why = `the token of the commands can't be renewed yet: ${messageOf(error)}`;
      if (ageMs >= lifeMs) throw new Error(why, { cause: error });
      this.#log(why);
    }
    if (this.#token !== before || !this.#files.every((path) => existsSync(path))) await this.#store();
  }

  /** A command that doesn't ask the cluster needs no disk. */
  async #store(): Promise<void> {
    await this.#write(this.#token).catch((error: unknown) => this.#log(`warning: commands can't find the cluster: ${messageOf(error)}`));
    this.#passVoters();
  }

  async #write(token: string | undefined): Promise<void> {
    const { settings, cluster } = this.#session;
    await mkdir(this.#folder, { mode: 0o700 }).catch(() => {});
    const tokenFile = await this.#keep('token', token ?? '');
    // Copies, because the originals lie beside the user's token.
    const genesis = cluster.genesis && (await readIfThere(cluster.genesis));
    const files = { tokenFile, ca: await this.#keep('ca.pem', settings.tls?.ca), genesis: await this.#keep('genesis.json', genesis) };
    // An entry of MCP may name the user's context.
    const name = cluster.context ?? 'worker';
    const own = { endpoints: settings.endpoints, cert: cluster.cert, key: cluster.key, ...files };
    await writeClusters(this.env, { current: name, clusters: { [name]: own } });
    this.#files = [contextsPath(this.env), ...Object.values(files)].filter((path) => path !== undefined);
  }

  /** Writes a file, and returns its path. */
  async #keep(name: string, text: string | undefined): Promise<string | undefined> {
    if (text === undefined) return undefined;
    await writeDurably(join(this.#folder, name), text);
    return join(this.#folder, name);
  }

  #httpOf(token: string | undefined, signal: AbortSignal): CliHttp {
    const { settings, voters } = this.#session;
    const { endpoints, tls, timeoutMs } = settings;
    return new CliHttp({ endpoints, voters, token, tls, timeoutMs, signal });
  }
}

/** The status of a final answer. @throws ApiError if the request is worth a retry. */
async function statusOf(request: Promise<unknown>): Promise<number> {
  try {
    await request;
    return 200;
  } catch (error) {
    if (error instanceof ApiError && error.status >= 400 && error.status < 500 && error.status !== 429) return error.status;
    throw error;
  }
}

const isRefused = async (request: Promise<unknown>): Promise<boolean> => (await statusOf(request)) !== 200;

/** The files and folders in which this user's tokens and keys lie. */
export function secretsOf({ cluster, context: { env } }: Session, dataDir: string | undefined): string[] {
  const contexts = contextsPath(env);
  const stored = contexts === undefined ? [] : [dirname(contexts), ...(env['HOME'] ? [homeIn(env)] : [])];
  const files = [cluster, ...Object.values(readClusters(env).clusters)].flatMap(({ tokenFile, key }) => [tokenFile, key]);
  const named = ['TOKEN_FILE', 'JOIN_TOKEN_FILE', 'CLIENT_KEY', 'DATA_DIR'].map((name) => env[`QUORATE_${name}`]);
  return [...stored, ...files, ...named, dataDir].filter((path) => path !== undefined);
}
