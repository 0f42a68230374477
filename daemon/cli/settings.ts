import { endpointOf } from '../../src/client/link/endpoints.ts';
import type { VoterMemory } from '../../src/client/link/voter-list.ts';
import type { ClientOptions, ClientTls } from '../../src/client/types.ts';
import type { Environment } from '../../src/core/environment.ts';
import { editDistance, nearest } from '../../src/core/text.ts';
import { choiceIn, durationMs } from './arguments.ts';
import { usageError } from './errors.ts';

/** Timeout of a request, unless `--timeout` names one. */
export const usualTimeoutMs = 10_000;

const consistencies = ['linearizable', 'leader', 'local'] as const;
const formats = ['table', 'json', 'ndjson'] as const;
export type Format = (typeof formats)[number];

/** Settings of client commands. */
export interface ClientSettings {
  readonly endpoints: readonly string[];
  readonly token: string | undefined;
  /** Certificates for `https` endpoints. */
  readonly tls?: ClientTls | undefined;
  /** The name of the context that has the endpoints, and its stored voters. */
  readonly context?: string | undefined;
  readonly memory?: VoterMemory | undefined;
  /** False keeps clients to the endpoints. */
  readonly learnVoters?: boolean;
  /** Time limit of one request. */
  readonly timeoutMs: number;
  /** The time limit that the user gave. Commands that wait have no other limit. */
  readonly givenTimeoutMs: number | undefined;
  readonly consistency: (typeof consistencies)[number] | undefined;
  /** Bound on the age of local reads. */
  readonly maxAgeMs?: number | undefined;
  readonly format: Format;
  /** Source of each value that isn't a default: a flag, a variable, or a context. */
  readonly origins: Readonly<Record<string, string>>;
}

/** Global flags as parsed by commander. */
export interface GlobalFlags {
  readonly context?: string;
  readonly cell?: number;
  readonly endpoints?: string;
  readonly token?: string;
  readonly ca?: string;
  readonly learnVoters?: boolean;
  readonly timeout?: string;
  readonly consistency?: string;
  readonly maxAge?: string;
  readonly output?: string;
}

/** Nodes to ask, and the source of their URLs. */
export interface Nodes {
  readonly endpoints: readonly string[];
  readonly from: string;
}

/** @throws CliError for an invalid flag or variable, with its name. */
export function clientSettings(flags: GlobalFlags, env: Environment, nodes: Nodes = { endpoints: [], from: '' }): ClientSettings {
  const origins: Record<string, string> = { endpoints: nodes.from };
  const pick = (
    flag: Exclude<keyof GlobalFlags, 'context' | 'cell' | 'endpoints' | 'ca' | 'learnVoters' | 'maxAge'>,
  ): { readonly text: string; readonly from: string } | undefined => {
    const variable = `QUORATE_${flag.toUpperCase()}`;
    const [text = '', from] = flags[flag] === undefined ? [env[variable], variable] : [flags[flag], `--${flag}`];
    if (text === '') return undefined;
    origins[flag] = from;
    return { text, from };
  };
  const timeout = pick('timeout');
  const givenTimeoutMs = timeout === undefined ? undefined : durationMs(timeout.text);
  if (timeout !== undefined && givenTimeoutMs === undefined)
    throw usageError(`${timeout.from}: ${timeout.text} is not a duration`, 'write it like 500ms, 5s or 2m');
  return Object.freeze({
    endpoints: nodes.endpoints.map((text) => checkedEndpoint(text, nodes.from)),
    token: pick('token')?.text,
    timeoutMs: givenTimeoutMs ?? usualTimeoutMs,
    givenTimeoutMs,
    consistency: oneOf(consistencies, pick('consistency')),
    ...agedReads(flags),
    format: oneOf(formats, pick('output')) ?? 'table',
    origins,
  });
}

/** The options with which another process reaches the same cluster. By the context, it finds the learned voters too. */
export const reachOf = ({ endpoints, context, token, tls, learnVoters }: ClientSettings): ClientOptions => ({
  ...(context === undefined ? { endpoints } : { context }),
  token,
  tls,
  learnVoters,
});

export const clientVariables = [
  'CONTEXT',
  'ENDPOINTS',
  'TOKEN',
  'TOKEN_FILE',
  'CA',
  'CLIENT_CERT',
  'CLIENT_KEY',
  'LEARN_VOTERS',
  'TIMEOUT',
  'CONSISTENCY',
  'OUTPUT',
  'USER_DIR',
];

/** Warnings of variables that are one letter off. Other unknown ones may be meant for a node in the same shell. */
export function misspelledVariables(env: Environment): readonly string[] {
  return Object.keys(env).flatMap((given) => {
    if (!given.startsWith('QUORATE_')) return [];
    const meant = clientVariables.find((name) => editDistance(given, `QUORATE_${name}`) === 1);
    return meant === undefined ? [] : `${given} is ignored: did you mean QUORATE_${meant}?`;
  });
}

/** `--max-age` makes reads local. */
function agedReads({ maxAge, consistency = 'local' }: GlobalFlags): Partial<ClientSettings> {
  if (maxAge === undefined) return {};
  const maxAgeMs = durationMs(maxAge);
  if (maxAgeMs === undefined) throw usageError(`--max-age: ${maxAge} is not a duration`, 'write it like 500ms, 5s or 2m');
  if (consistency !== 'local') throw usageError(`--max-age is for local reads, not for ${consistency} ones`, 'leave out --consistency');
  return { consistency, maxAgeMs };
}

/** @throws CliError if it isn't a URL. `from` names its source in the message. */
export function checkedEndpoint(text: string, from: string): string {
  try {
    return endpointOf(text.trim());
  } catch {
    throw usageError(`${from}: ${text} is not a URL`, 'write it like http://127.0.0.1:7401');
  }
}

function oneOf<T extends string>(known: readonly T[], given: { readonly text: string; readonly from: string } | undefined): T | undefined {
  if (given === undefined) return undefined;
  const found = choiceIn(given.text, known);
  if (found === undefined)
    throw usageError(
      `${given.from}: ${given.text} is not one of ${known.join(', ')}`,
      `try ${nearest(given.text, known) ?? known[0] ?? ''}`,
    );
  return found;
}

/**
 * Removes settings from the environment. With a port among them, all nodes would use the same one.
 * `QUORATE_USER_DIR` stays, because it stands for the home folder.
 */
export const withoutSettings = (env: Environment): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('QUORATE_') || name === 'QUORATE_USER_DIR'));
