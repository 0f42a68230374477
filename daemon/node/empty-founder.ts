import { join } from 'node:path';
import { isLoopback } from '../../src/core/hosts.ts';
import { type Logger, type Node, type NodeConfig, readIfThere, writeDurably } from '../../src/index.ts';
import { isThere } from '../../src/storage/files.ts';
import { pause } from '../cli/http.ts';
import { awaitMembersFile, unusedFile } from './founding-files.ts';
import type { AskRoster } from './roster.ts';

/** Members dial a node that is down at least once a second, and one of those dials may be lost. */
const listenMs = 3000;
const lookMs = 1000;
/** The warning is repeated, because the refused dials of the members fill the log. */
const warnEveryMs = 30_000;

interface FounderPlace {
  readonly dataDir: string;
  readonly peerHost: string;
  /** The URL of `--join`. */
  readonly joinUrl: string | undefined;
}

type Founding = Pick<NodeConfig, 'mayHaveRun' | 'foundingTerms'>;

const adviceFor = (dataDir: string): string =>
  `to have it repaired, start it with --join and the URL of a member; only if no member has the data, stop them all, create the file ${join(dataDir, unusedFile)}, and restart this node`;

/** Reads from the data directory and the flags whether this node may found its cluster, in case it has no log. */
export async function readFounding({ dataDir, peerHost, joinUrl }: FounderPlace): Promise<Founding> {
  if (joinUrl === undefined && (await isThere(join(dataDir, unusedFile)))) {
    // On a server, a provisioning tool may have put a copy of the first directory on a later disk.
    return isLoopback(peerHost) ? {} : { foundingTerms: { objection: undefined, listenMs } };
  }
  return { mayHaveRun: true, foundingTerms: { objection: await objectionIn(dataDir, joinUrl), listenMs } };
}

async function objectionIn(dataDir: string, joinUrl: string | undefined): Promise<string | undefined> {
  const advice = (await readIfThere(join(dataDir, awaitMembersFile)))?.trim();
  if (advice !== undefined && advice !== '') return advice;
  if (joinUrl !== undefined) return `it was started with --join, and waits for a member at ${joinUrl}`;
  return advice === undefined ? undefined : `other members may have the log; ${adviceFor(dataDir)}`;
}

export interface RepairParts extends Omit<FounderPlace, 'peerHost'> {
  readonly node: Pick<Node, 'service' | 'peers' | 'foundingObjection'>;
  readonly ask: AskRoster;
  readonly logger: Logger;
}

/**
 * While a founder has no log and may not found, says so, and asks the URL of `--join` for the members. Ends once the
 * node has a leader, or with the signal.
 */
export async function awaitRepair({ node, dataDir, joinUrl, ask, logger }: RepairParts, signal: AbortSignal): Promise<void> {
  const note = join(dataDir, awaitMembersFile);
  // Often another founder repairs the node at once, and the warning's advice would only tempt.
  let warnAtMs = performance.now() + listenMs;
  for (; !signal.aborted && node.service.leader === undefined; await pause(lookMs, signal)) {
    const objection = node.foundingObjection;
    if (objection === undefined) continue;
    const wasDialled = objection.from === 'dial';
    // At the next start, that member may be down.
    if (wasDialled && !(await isThere(note))) await writeDurably(note, '').catch(() => {});
    if (performance.now() >= warnAtMs) {
      warnAtMs = performance.now() + warnEveryMs;
      logger.warn({}, `this node has no log and founds no cluster: ${objection.reason}${wasDialled ? `; ${adviceFor(dataDir)}` : ''}`);
    }
    const found = joinUrl === undefined ? undefined : await ask(joinUrl, signal);
    // Another empty founder answers with the index 0.
    if (found !== undefined && found.roster.index > 0 && node.foundingObjection !== undefined) node.peers.adopt(found.roster);
  }
}
