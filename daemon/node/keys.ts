import * as z from 'zod';
import { bytesIn, quantityIn, shareIn, truthIn, wholeIn } from '../../src/core/quantities.ts';
import { dayMs } from '../../src/core/time.ts';
import { durationMs, durationText, keyword, list } from '../cli/arguments.ts';

/** Accepts 500ms, 5s, 2m or a plain number of milliseconds, in files, variables and flags. */
function duration(leastMs: number, mostMs: number) {
  const error = `must be a duration from ${durationText(leastMs)} to ${durationText(mostMs)}`;
  return z.preprocess(
    (value) => (typeof value === 'string' ? (durationMs(value) ?? value) : value),
    z.int(error).min(leastMs, error).max(mostMs, error),
  );
}

/** Variables and flags are text. */
function whole(least: number, most = Number.MAX_SAFE_INTEGER, read = quantityIn) {
  const error = `must be a whole number from ${least}${most === Number.MAX_SAFE_INTEGER ? '' : ` to ${most}`}`;
  return z.preprocess(
    (value) => (typeof value === 'string' ? (wholeIn(value, read) ?? value) : value),
    z.int(error).min(least, error).max(most, error),
  );
}

const flag = z.preprocess((value) => (typeof value === 'string' ? (truthIn(value) ?? value) : value), z.boolean());

const choice = <const Names extends readonly string[]>(names: Names, error?: string) =>
  z.preprocess((value) => (typeof value === 'string' ? keyword(value) : value), z.enum(names, error));

const text = z.string().min(1);
const port = whole(0, 65_535);
const maxLabel = 1024;

export const isHttpUrl = (url: string): boolean => URL.canParse(url) && /^https?:$/.test(new URL(url).protocol);

const usualShares = { failed: 1, retried: 1, slow: 1, decision: 1, task: 0.1, key: 0 };
const sharePattern = new RegExp(`^(${Object.keys(usualShares).join('|')}) *= *(0?\\.\\d+|0|1|1\\.0+|(?:\\d\\d?(?:\\.\\d+)?|100) ?%)$`);

/** The shares of a valid `trace-sample`. Classes that it leaves out keep their defaults. */
export const sharesIn = (sample: string): typeof usualShares => ({
  ...usualShares,
  ...Object.fromEntries(list(sample).map((pair) => [sharePattern.exec(pair)?.[1], shareIn(pair.replace(/.*=/, ''))])),
});

/**
 * The keys of node.toml, the flags of `start` (with `--`) and, in capitals, the environment variables (with
 * `QUORATE_`).
 */
export const nodeKeys = z.strictObject({
  name: text,
  genesis: text,
  'http-host': text,
  'http-port': port,
  /** Comma-separated names. */
  'http-allowed-hosts': z.string().refine((hosts) => list(hosts).every((host) => /^[^\s/:]+$/.test(host)), {
    error: 'must be host names like node.example, without a port',
  }),
  /** Comma-separated origins. */
  'http-allowed-origins': z
    .string()
    .refine((origins) => list(origins).every((origin) => URL.canParse(origin) && new URL(origin).origin === origin), {
      error: 'must be origins like https://dashboard.example, without a path',
    }),
  'http-tls-cert': text.optional(),
  'http-tls-key': text.optional(),
  'http-tls-client-ca': text.optional(),
  'http-tls-authority': text.optional(),
  auth: choice(['none', 'token']),
  'insecure-open': flag,
  'metrics-open': flag,
  'operator-admin': flag,
  ui: choice(['on', 'read-only', 'off'], 'must be on, read-only or off'),
  'peer-host': text,
  'peer-port': port,
  'advertise-http': z.url({ protocol: /^https?$/, error: 'must be a URL such as http://10.0.0.4:7401' }).optional(),
  'advertise-peer': z
    .string()
    .regex(/^[^\s/]+:\d{1,5}$/, 'must be host:port')
    .optional(),
  region: z.string().max(maxLabel),
  zone: z.string().max(maxLabel),
  machine: z.string().max(maxLabel),
  lead: choice(['normal', 'last'], 'must be normal or last'),
  role: choice(['voter', 'spare', 'learner', 'auto']),
  heartbeat: duration(10, 60_000),
  'election-timeout': duration(50, 600_000),
  'request-timeout': duration(100, 600_000),
  'history-bytes': whole(67_108_864, Number.MAX_SAFE_INTEGER, bytesIn),
  'snapshot-bytes': whole(65_536, Number.MAX_SAFE_INTEGER, bytesIn),
  'store-check': duration(1_000, 24 * dayMs),
  'read-mode': choice(['safe', 'lease']),
  'gossip-carrier': choice(['auto', 'mesh', 'gossipsub']),
  'gossip-fanout': whole(1, 128).optional(),
  'gossip-hops': whole(1, 32).optional(),
  'gossip-flush': duration(5, 50),
  'votes-auto-approve': z.string(),
  'hold-upgrade': flag,
  'count-pauses': flag,
  'trace-sample': z.string().refine((sample) => list(sample).every((pair) => sharePattern.test(pair)), {
    error: `must be shares from 0 to 1 like failed=1,task=0.1; the classes are ${Object.keys(usualShares).join(', ')}`,
  }),
  'trace-slow': duration(1, 365 * dayMs),
  'notify-url': z.string().refine(isHttpUrl, { error: 'must be a URL such as https://hooks.example/quorate' }).optional(),
  'notify-secret-file': text.optional(),
  'allow-chaos': flag,
  'log-level': choice(['debug', 'info', 'warn', 'error']),
  toy: flag,
});

export type NodeKeys = z.infer<typeof nodeKeys>;
export type NodeKey = keyof NodeKeys;

export const nodeDefaults = {
  genesis: '../genesis.json',
  'http-host': '127.0.0.1',
  'http-port': 7401,
  'http-allowed-hosts': '',
  'http-allowed-origins': '',
  auth: 'none',
  'insecure-open': false,
  'metrics-open': false,
  'operator-admin': false,
  ui: 'on',
  'peer-host': '127.0.0.1',
  'peer-port': 7501,
  region: '',
  zone: '',
  machine: '',
  lead: 'normal',
  role: 'voter',
  heartbeat: 100,
  'election-timeout': 1000,
  'request-timeout': 5000,
  'history-bytes': 2_147_483_648,
  'snapshot-bytes': 67_108_864,
  'store-check': 7 * dayMs,
  'read-mode': 'safe',
  'gossip-carrier': 'auto',
  'gossip-flush': 10,
  'votes-auto-approve': '',
  'hold-upgrade': false,
  'count-pauses': false,
  'trace-sample': 'failed=1,retried=1,slow=1,decision=1,task=0.1,key=0',
  'trace-slow': 60_000,
  'allow-chaos': false,
  'log-level': 'info',
  toy: false,
} as const satisfies Partial<NodeKeys>;

/** Placeholder and description of each key for help texts, in the order of node.toml. */
export const keyHelp: Readonly<Record<NodeKey, readonly [value: string, help: string]>> = {
  name: ['name', "the node's name, unique in the cluster"],
  genesis: ['file', "the cluster's founding record, relative to the data directory"],
  'http-host': ['host', 'address for clients; 0.0.0.0 or :: for all addresses of the machine'],
  'http-port': ['port', 'port for clients'],
  'http-allowed-hosts': ['names', 'comma-separated host names that clients may use for this node, besides localhost and its own'],
  'http-allowed-origins': ['origins', 'comma-separated origins whose web pages may use this node'],
  'http-tls-cert': ['file', 'certificate of the client port (PEM), relative to the data directory; clients then use https'],
  'http-tls-key': ['file', 'private key of that certificate (PEM)'],
  'http-tls-client-ca': ['file', 'certificates (PEM) that must have signed those of clients'],
  'http-tls-authority': [
    'file',
    'certificate and key (PEM) with which the node issues and renews its own certificate, unless it has http-tls-cert',
  ],
  auth: ['kind', "what clients need: token (see `quorate token create`), or none, which admits only the node's own user and root"],
  'insecure-open': ['boolean', 'true lets everybody who reaches http-host use the cluster without a token'],
  'metrics-open': ['boolean', 'true lets everybody who reaches http-host read /metrics without a token'],
  'operator-admin': [
    'boolean',
    'true makes operator.token an administrator at this node, to regain a cluster whose admin tokens are lost or stolen',
  ],
  ui: ['mode', 'the dashboard at /ui: on, read-only (it shows all and changes nothing) or off'],
  'peer-host': ['host', 'address for other nodes; 0.0.0.0 or :: for all addresses of the machine'],
  'peer-port': ['port', 'port for other nodes'],
  'advertise-http': ['url', 'URL of the client port for other nodes (default: from http-host and http-port)'],
  'advertise-peer': ['address', 'host:port of the peer port for other nodes (default: from peer-host and peer-port)'],
  region: ['name', 'region of this node, stored when it joins, and when it starts as a voter'],
  zone: ['name', 'zone of this node within its region, stored in the same way'],
  machine: ['name', 'machine of this node, stored in the same way; without it, nodes at one address count as one machine'],
  lead: ['when', 'normal, or last: it stands last in elections, and hands over as soon as another voter has caught up'],
  role: ['role', 'role to join with: voter, learner, spare (may replace a lost voter), or auto (votes if that makes the cluster stronger)'],
  heartbeat: ['duration', "interval of the leader's heartbeats, at most 2 s; shorter detects a lost leader sooner and costs traffic"],
  'election-timeout': ['duration', 'time without a heartbeat until an election; at least 5 heartbeats, the same on all nodes'],
  'request-timeout': ['duration', 'time limit of a request of a client'],
  'history-bytes': ['n', 'disk space for the history of tasks, at least 64MiB; beyond it the oldest records go'],
  'snapshot-bytes': ['n', 'size of the log that triggers a snapshot; larger means fewer snapshots and slower restarts'],
  'store-check': ['duration', 'interval of the checks for damage on the disk, which read the whole store at 1 MB a second'],
  'read-mode': ['mode', "how linearizable reads are confirmed: safe (by a majority) or lease (faster, relies on the nodes' clocks)"],
  'gossip-carrier': ['kind', 'transport of gossip: mesh (direct links), gossipsub, or auto (mesh up to 64 members)'],
  'gossip-fanout': ['n', 'peers to which a node forwards gossip, with mesh (default: from the number of members)'],
  'gossip-hops': ['n', 'maximum hops of gossip, with mesh (default: from the number of members)'],
  'gossip-flush': ['duration', 'minimum interval between two batches of gossip, 5ms to 50ms'],
  'votes-auto-approve': [
    'kinds',
    'comma-separated kinds of votes to approve automatically; * for all but guarded ones; autopilot for its exchanges; voter:ID to add it',
  ],
  'hold-upgrade': ['boolean', 'true keeps the cluster from finishing an upgrade, so that a downgrade stays possible'],
  'count-pauses': ['boolean', 'true counts the time in which the whole cluster sleeps towards --attempt-timeout; the same on all nodes'],
  'trace-sample': ['shares', 'share of the traces of each class that is sent to OTEL_EXPORTER_OTLP_ENDPOINT; the same on all nodes'],
  'trace-slow': ['duration', 'time from submission to end beyond which the trace of a task is of the class slow'],
  'notify-url': ['url', 'gets a signed POST for each new item that waits for a person; the same on all nodes'],
  'notify-secret-file': ['file', "secret for a second signature of those requests besides the node's, relative to the data directory"],
  'allow-chaos': ['boolean', 'true lets administrators kill, pause and otherwise disturb this node with `quorate chaos`'],
  'log-level': ['level', 'debug, info, warn or error'],
  toy: ['boolean', "true lets every administrator act as the node's operator, for example cast its ballots; only for development"],
};

export const isNodeKey = (key: string): key is NodeKey => Object.hasOwn(keyHelp, key);

interface KeyText {
  readonly key: NodeKey;
  readonly argument: string;
  readonly help: string;
  /** Default value as written in node.toml, if there is one. */
  readonly value: string | undefined;
}

/** All keys of node.toml in order. */
export function keyTexts(given: Partial<NodeKeys>): KeyText[] {
  const values: Partial<NodeKeys> = { ...nodeDefaults, ...given };
  return Object.entries(keyHelp).flatMap(([key, [argument, help]]) => {
    if (!isNodeKey(key)) return [];
    return [{ key, argument, help, value: JSON.stringify(written(key, values[key])) }];
  });
}

/** Returns the value as node.toml has it: durations are text. */
export const written = <T>(key: NodeKey, value: T): T | string =>
  typeof value === 'number' && keyHelp[key][0] === 'duration' ? durationText(value) : value;

/** The keys for others to see. The URL of a chat's webhook is a secret. */
export const shownKeys = (keys: NodeKeys): NodeKeys => (keys['notify-url'] === undefined ? keys : { ...keys, 'notify-url': '(set)' });

const lineOf = ({ key, value }: KeyText): string => (value === undefined ? `# ${key} =` : `${key} = ${value}`);

/** Content of a new node.toml: every key with its description. */
export const nodeToml = (given: Partial<NodeKeys>): string =>
  [
    '# Settings of this node. Flags of `quorate start` and QUORATE_* variables override them.',
    ...keyTexts(given).map((one) => `\n# ${one.help}\n${lineOf(one)}`),
    '',
  ].join('\n');

/** The text of a node.toml with other values for these keys. An undefined value unsets its key. */
export const withKeys = (toml: string, keys: Partial<NodeKeys>): string =>
  keyTexts(keys)
    .filter(({ key }) => key in keys)
    .reduce((edited, changed) => {
      const place = ['[ \\t]*', '# '].map((start) => new RegExp(`^${start}${changed.key}\\s*=.*$`, 'm')).find((line) => line.test(edited));
      return place === undefined ? `${lineOf(changed)}\n${edited}` : edited.replace(place, () => lineOf(changed));
    }, toml);
