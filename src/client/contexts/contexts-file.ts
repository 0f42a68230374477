import { join } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { codeOf, messageOf } from '../../core/errors.ts';
import { isObject } from '../../core/object-of.ts';
import { nearest } from '../../core/text.ts';
import { SettingsError, settingsText } from './settings-file.ts';

/** Name of the cluster of `dev up` in the working directory. It is always known. */
export const devName = 'dev';

/** A context: the nodes of a cluster, and the paths of the files that a client needs for them. */
export interface KnownCluster {
  readonly endpoints: readonly string[];
  /** File with a token of the cluster. */
  readonly tokenFile?: string | undefined;
  /** The cluster's genesis.json, from a source that the user trusts. */
  readonly genesis?: string | undefined;
  /** File with the certificates to trust, in PEM. */
  readonly ca?: string | undefined;
  /** Files with the client's own certificate and key, for nodes that ask for them. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export interface KnownClusters {
  /** Name of the default context. */
  readonly current: string;
  readonly clusters: Readonly<Record<string, KnownCluster>>;
}

const pathFields: readonly string[] = ['tokenFile', 'genesis', 'ca', 'cert', 'key'] satisfies (keyof KnownCluster)[];

/** Path of the user's contexts; undefined if the environment names no home. */
export function contextsPath(env: Environment): string | undefined {
  if (env['QUORATE_USER_DIR']) return join(env['QUORATE_USER_DIR'], 'contexts.json');
  const home = env['HOME'] ?? '';
  const directory = env['XDG_CONFIG_HOME'] || env['APPDATA'] || (home === '' ? undefined : join(home, '.config'));
  return directory === undefined ? undefined : join(directory, 'quorate', 'contexts.json');
}

/** Reads the named clusters and the name of the default one. @throws SettingsError if the file is invalid. */
export function readContexts(env: Environment): KnownClusters {
  const path = contextsPath(env);
  const none = { current: devName, clusters: {} };
  try {
    return path === undefined ? none : checkedContexts(JSON.parse(settingsText(path)));
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return none;
    throw new SettingsError('invalid_argument', `${path} is not valid: ${messageOf(error)}`, 'correct or remove the file', error);
  }
}

/** Returns undefined for `dev`. @throws SettingsError if no cluster has this name. */
export function contextNamed(name: string, { clusters }: KnownClusters): KnownCluster | undefined {
  if (name === devName) return undefined;
  if (Object.hasOwn(clusters, name)) return clusters[name];
  const near = nearest(name, [devName, ...Object.keys(clusters)]);
  const next = near === undefined ? '`quorate context list` shows them' : `did you mean ${near}?`;
  throw new SettingsError('not_found', `there is no context ${name}`, next);
}

/** Reads the client URLs of the members from a genesis file. @throws if it isn't a genesis. */
export function endpointsIn(genesis: string): readonly string[] {
  const { members } = objectAt('the file', JSON.parse(settingsText(genesis)));
  return urlsAt('members', Array.isArray(members) ? members.map((member) => objectAt('members', member)['http']) : members);
}

function checkedContexts(file: unknown): KnownClusters {
  const { current, clusters, ...others } = objectAt('the file', file);
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw new Error(`${unknown}: unknown field`);
  if (typeof current !== 'string') throw new Error('current: expected the name of a context');
  const named = Object.entries(objectAt('clusters', clusters));
  return { current, clusters: Object.fromEntries(named.map(([name, one]) => [name, checkedCluster(`clusters.${name}`, one)])) };
}

function checkedCluster(place: string, cluster: unknown): KnownCluster {
  const { endpoints, ...paths } = objectAt(place, cluster);
  for (const [field, path] of Object.entries(paths)) {
    if (!pathFields.includes(field)) throw new Error(`${place}.${field}: unknown field`);
    if (typeof path !== 'string') throw new Error(`${place}.${field}: expected the path of a file`);
  }
  return { endpoints: urlsAt(`${place}.endpoints`, endpoints), ...paths };
}

function objectAt(place: string, value: unknown): Readonly<Record<string, unknown>> {
  if (!isObject(value)) throw new Error(`${place}: expected an object`);
  return value;
}

function urlsAt(place: string, value: unknown): readonly string[] {
  if (Array.isArray(value) && value.length > 0 && value.every((url) => typeof url === 'string')) return value;
  throw new Error(`${place}: expected at least one URL`);
}
