import { parse as parseToml, TomlError } from 'smol-toml';
import type { Environment } from '../../src/core/environment.ts';
import { messageOf } from '../../src/core/errors.ts';
import { nearest } from '../../src/core/text.ts';
import type { GossipSettings, NodeConfig } from '../../src/index.ts';
import { list, unitRemarks } from '../cli/arguments.ts';
import { usageError } from '../cli/errors.ts';
import { clientVariables } from '../cli/settings.ts';
import { tomlSlipIn } from '../cli/slips.ts';
import { isNodeKey, keyHelp, nodeDefaults, type NodeKeys, nodeKeys } from './keys.ts';
import { storedKeys } from './stored-settings.ts';

/** Settings of one node. Names and ports are checked; paths are as written. */
export interface NodeSettings {
  readonly name: string;
  /** Path of the genesis, relative to the data directory. */
  readonly genesis: string;
  readonly httpHost: string;
  readonly httpPort: number;
  /** Names, besides its own, under which clients may reach this node. */
  readonly httpAllowedHosts: readonly string[];
  /** Origins whose pages may use this node. */
  readonly httpAllowedOrigins: readonly string[];
  /** Files for TLS at the client port, relative to the data directory. */
  readonly httpTls:
    | { readonly cert: string; readonly key: string; readonly clientCa: string | undefined }
    | { readonly authority: string; readonly clientCa?: undefined }
    | undefined;
  /** Whether clients need a token. */
  readonly asksTokens: boolean;
  /** Whether `/metrics` needs no token. */
  readonly hasOpenMetrics: boolean;
  readonly isOperatorAdmin: boolean;
  readonly ui: NodeKeys['ui'];
  /** Lets everybody in without a token, and not only the node's own user. */
  readonly isOpen: boolean;
  readonly peerHost: string;
  readonly peerPort: number;
  /** Addresses for other nodes, if they differ from the listening addresses (`addresses.ts`). */
  readonly advertiseHttp: string | undefined;
  readonly advertisePeer: string | undefined;
  /** Stored in the cluster when this node joins, and when it starts as a voter. */
  readonly labels: NonNullable<NodeConfig['labels']>;
  readonly role: NodeKeys['role'];
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly snapshotBytes: number;
  readonly historyBytes: number;
  readonly storeCheckMs: number;
  readonly readMode: 'safe' | 'lease';
  readonly gossip: GossipSettings;
  /** Kinds of votes that this node approves automatically; `*` stands for all. */
  readonly votesAutoApprove: readonly string[];
  /** Keeps the cluster from finishing an upgrade, so that a downgrade stays possible. */
  readonly holdUpgrade: boolean;
  readonly countPauses: boolean;
  /** Lets administrators put faults on this node. */
  readonly allowsChaos: boolean;
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
  /** Lets every administrator act as the node's operator. */
  readonly isToy: boolean;
}

const knownKeys = Object.keys(keyHelp);

/** Variables that aren't keys: those of client commands, of `start`, and those that `agent run` uses. */
const startVariables = ['DATA_DIR', 'JOIN', 'JOIN_TOKEN', 'JOIN_TOKEN_FILE'];
const childVariables = ['FORGE_TOKEN', 'TASK_ID', 'TASK_TYPE', 'ATTEMPT', 'FENCE', 'PORT', 'VOTE_ID', 'VOTE_KIND', 'VOTE_SUBJECT'];
const otherVariables: ReadonlySet<string> = new Set(
  [...clientVariables, ...startVariables, ...childVariables].map((name) => `QUORATE_${name}`),
);

/**
 * Kubernetes sets such variables for services whose names begin with "quorate", also QUORATE_HTTP_PORT=tcp://… for
 * "quorate-http".
 */
const isForeign = (variable: string, text: string): boolean => /_(SERVICE_|PORT_\d)/.test(variable) || /^(tcp|udp|sctp):\/\//.test(text);

interface Layer {
  readonly values: Readonly<Record<string, unknown>>;
  /** The key as the user wrote it. */
  readonly nameOf: (key: string) => string;
}

export interface NodeConfigSources {
  /** Replace the usual defaults. */
  readonly defaults?: Partial<NodeKeys>;
  /** Text and path of node.toml; absent if there is no such file. */
  readonly file?: { readonly text: string; readonly path: string } | undefined;
  readonly env: Environment;
  /** Gets remarks on the values of the file and the environment. */
  readonly err?: (text: string) => void;
  /** Flags as written, by their names without `--`. */
  readonly flags: Readonly<Record<string, string>>;
}

/**
 * Merges defaults, node.toml, environment and flags, in this order, and validates the result.
 *
 * @throws CliError for an unknown key, with the nearest known one, or for an invalid value, with its source.
 */
export const mergedKeys = (sources: NodeConfigSources): NodeKeys => keysWithOrigins(sources).keys;

/** Also returns the source of each value that isn't a default. @throws CliError as `mergedKeys` does. */
export function keysWithOrigins(sources: NodeConfigSources): { readonly keys: NodeKeys; readonly origins: ReadonlyMap<string, string> } {
  const file = sources.file === undefined ? undefined : fileLayer(sources.file);
  const layers: Layer[] = [
    ...(file === undefined ? [] : [file]),
    environmentLayer(sources.env),
    { values: sources.flags, nameOf: (key) => `--${key}` },
  ];
  const merged: Record<string, unknown> = { ...nodeDefaults, ...sources.defaults };
  const origins = new Map<string, string>();
  for (const { values, nameOf } of layers) {
    for (const [written, value] of Object.entries(values)) {
      const key = values === file?.values ? (storedKeys.get(written) ?? written) : written;
      if (!isNodeKey(key)) throw unknownKey(nameOf(written), nearest(written, knownKeys), nameOf);
      const isDuration = key === written && keyHelp[key][0] === 'duration';
      if (isDuration && values !== sources.flags)
        for (const remark of unitRemarks(String(value))) sources.err?.(`${nameOf(key)}: ${remark}\n`);
      merged[key] = value;
      origins.set(key, nameOf(written));
    }
  }
  const parsed = nodeKeys.safeParse(merged);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const key = String(issue?.path[0] ?? '');
    if (merged[key] === undefined) throw usageError(`${sources.file?.path ?? 'the configuration'} has no ${key}`, `add ${key} = …`);
    throw usageError(`${origins.get(key) ?? key}: ${issue?.message ?? 'not valid'}`, 'correct the value');
  }
  const { heartbeat, 'election-timeout': electionTimeout } = parsed.data;
  if (electionTimeout < 5 * heartbeat) {
    throw usageError(
      `election-timeout (${electionTimeout} ms) must be at least 5 times heartbeat (${heartbeat} ms)`,
      'raise the one or lower the other',
    );
  }
  const { 'http-tls-cert': cert, 'http-tls-key': key, 'http-tls-client-ca': clientCa } = parsed.data;
  if ((cert === undefined) !== (key === undefined) || (clientCa !== undefined && cert === undefined))
    throw usageError('TLS needs both http-tls-cert and http-tls-key', 'set both, or none of the http-tls keys');
  return { keys: parsed.data, origins };
}

/** @throws CliError as `mergedKeys` does. */
export const nodeSettings = (sources: NodeConfigSources): NodeSettings => settingsOf(mergedKeys(sources));

export function settingsOf(keys: NodeKeys): NodeSettings {
  const { region, zone, machine, lead, role } = keys;
  return Object.freeze({
    name: keys.name,
    genesis: keys.genesis,
    httpHost: keys['http-host'],
    httpPort: keys['http-port'],
    httpAllowedHosts: list(keys['http-allowed-hosts']),
    httpAllowedOrigins: list(keys['http-allowed-origins']),
    httpTls: tlsFilesOf(keys),
    asksTokens: keys.auth === 'token',
    isOpen: keys['insecure-open'],
    hasOpenMetrics: keys['metrics-open'],
    isOperatorAdmin: keys['operator-admin'],
    ui: keys.ui,
    peerHost: keys['peer-host'],
    peerPort: keys['peer-port'],
    advertiseHttp: keys['advertise-http'],
    advertisePeer: keys['advertise-peer'],
    labels: {
      ...(region !== '' && { region }),
      ...(zone !== '' && { zone }),
      ...(machine !== '' && { machine }),
      ...(lead === 'last' && { lead }),
      ...(role === 'auto' && { voting: role }),
    },
    role,
    heartbeatMs: keys.heartbeat,
    electionTimeoutMs: keys['election-timeout'],
    requestTimeoutMs: keys['request-timeout'],
    snapshotBytes: keys['snapshot-bytes'],
    historyBytes: keys['history-bytes'],
    storeCheckMs: keys['store-check'],
    readMode: keys['read-mode'],
    gossip: {
      carrier: keys['gossip-carrier'],
      fanout: keys['gossip-fanout'],
      ttl: keys['gossip-hops'],
      flushMs: keys['gossip-flush'],
    },
    votesAutoApprove: list(keys['votes-auto-approve']),
    holdUpgrade: keys['hold-upgrade'],
    countPauses: keys['count-pauses'],
    allowsChaos: keys['allow-chaos'],
    logLevel: keys['log-level'],
    isToy: keys.toy,
  });
}

function tlsFilesOf(keys: NodeKeys): NodeSettings['httpTls'] {
  const { 'http-tls-cert': cert, 'http-tls-key': key, 'http-tls-client-ca': clientCa, 'http-tls-authority': authority } = keys;
  if (cert !== undefined && key !== undefined) return { cert, key, clientCa };
  return authority === undefined ? undefined : { authority };
}

function unknownKey(written: string, near: string | undefined, nameOf: Layer['nameOf']): Error {
  return usageError(`unknown key ${written}`, near === undefined ? `known keys: ${knownKeys.join(', ')}` : `did you mean ${nameOf(near)}?`);
}

function fileLayer({ text, path }: { readonly text: string; readonly path: string }): Layer {
  try {
    return { values: parseToml(text), nameOf: (key) => `${key} in ${path}` };
  } catch (error) {
    const slip = tomlSlipIn(text);
    const next = error instanceof TomlError ? `correct line ${error.line}` : 'correct the file';
    throw usageError(`${path} is not valid TOML: ${messageOf(error).split('\n')[0] ?? ''}`, slip === undefined ? next : `${next}: ${slip}`);
  }
}

function environmentLayer(env: Environment): Layer {
  const values: Record<string, unknown> = {};
  for (const [variable, text] of Object.entries(env)) {
    if (!variable.startsWith('QUORATE_') || text === undefined || otherVariables.has(variable)) continue;
    const key = variable.slice('QUORATE_'.length).toLowerCase().replaceAll('_', '-');
    if (!isForeign(variable, text)) values[key] = text;
  }
  return { values, nameOf: (key) => `QUORATE_${key.toUpperCase().replaceAll('-', '_')}` };
}
