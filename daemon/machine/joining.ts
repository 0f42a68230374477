import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type * as z from 'zod';
import { whyClosed } from '../../src/api/port/closed-port.ts';
import { admissionAnswer } from '../../src/contract/answers/machines.ts';
import { rosterAnswer } from '../../src/contract/answers/members.ts';
import { lenient } from '../../src/contract/lenient.ts';
import { defined } from '../../src/core/assert.ts';
import { readIfThere, writeDurably } from '../../src/storage/files.ts';
import { spanText } from '../../src/tasks/gates/gate.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, withStep } from '../cli/errors.ts';
import { makeDirectory } from '../cli/files.ts';
import { ApiError, CliHttp } from '../cli/http.ts';
import { isOfThisMachine } from '../cli/operator-token.ts';
import { noteTo } from '../cli/output.ts';
import { bareHostOf } from '../node/addresses.ts';
import { authorityFile } from '../node/authority-files.ts';
import { nodeToml } from '../node/keys.ts';
import { answerMs, type Contact, findContact } from './first-contact.ts';
import { clusterFiles, type ClusterFiles, commitDraft, type Membership } from './home.ts';
import type { Invitation } from './invitation.ts';
import { advertisingKeys, choosePorts, defaultMachineName, machineKeys, type NodeChoices, openKeys } from './node-plan.ts';

export interface JoinChoices extends NodeChoices {
  /** The address by which the others reach this machine's node. */
  readonly address?: string;
}

type Admission = z.infer<typeof admissionAnswer>;

interface Joiner {
  readonly invitation: Invitation;
  readonly choices: JoinChoices;
  readonly contact: Contact;
  readonly http: CliHttp;
  readonly draft: ClusterFiles;
}

/**
 * Makes this machine a part of the inviting cluster. All that can be checked is checked while the invitation is unused.
 * If the command is interrupted after that, its draft stays, and the same line completes it.
 *
 * @throws CliError
 */
export async function acceptInvitation(invitation: Invitation, choices: JoinChoices, context: Context): Promise<Membership> {
  const contact = await findContact(invitation);
  const http = new CliHttp({ endpoints: [contact.url], tls: { ca: contact.ca }, timeoutMs: answerMs, signal: context.interrupt });
  const warning = await checkClock(http, invitation);
  if (warning !== undefined) noteTo(context, warning);
  const draft = clusterFiles(context.env, `draft-${hash('sha256', invitation.secret).slice(0, 12)}`);
  const joiner = { invitation, choices, contact, http, draft };
  const { name, token, genesis } = await (invitation.kind === 'node' ? joinWithNode(joiner, context) : admission(joiner));
  await writeDurably(draft.token, `${token}\n`);
  await writeDurably(draft.ca, contact.ca, 0o644);
  await writeDurably(draft.genesis, `${genesis}\n`);
  const membership = { name, kind: invitation.kind, via: contact.url };
  await commitDraft(draft, membership, context.env);
  return membership;
}

async function joinWithNode(joiner: Joiner, context: Context): Promise<Admission> {
  const { choices, contact, draft } = joiner;
  const { address: host = contact.ownAddress } = choices;
  await checkPeerPort(joiner);
  const ports = await choosePorts(choices);
  const listens = { host, ports: Object.values(ports) };
  const admitted = await whileListening(listens.ports, () => admission(joiner, listens));
  const { joinToken, authority } = defined(admitted.node, 'a node is admitted with a join token');
  // The node of a second user on the inviting machine adds no machine.
  const keys = { ...machineKeys(admitted.name, ports), ...openKeys(host), ...(isOfThisMachine(contact.url) && { machine: '' }) };
  const advertising = { ...keys, ...advertisingKeys(host, ports) };
  await makeDirectory(draft.node, 0o700);
  await writeDurably(join(draft.node, authorityFile), authority);
  // An address that the user has not chosen may change, and the node then finds the new one.
  await writeDurably(join(draft.node, 'node.toml'), nodeToml(choices.address === undefined ? keys : advertising), 0o644);
  const { joinCluster } = await import('../node/join.ts');
  await joinCluster(draft.node, { url: contact.url, token: joinToken, tls: { ca: contact.ca } }, advertising, context).catch(unfinished);
  return admitted;
}

/** @throws CliError unless this machine can connect to the port for nodes of its contact. */
async function checkPeerPort({ http, contact }: Joiner): Promise<void> {
  const query = { nonce: randomBytes(16).toString('hex') };
  const { by, roster } = lenient(rosterAnswer).parse(await http.request('GET', '/v1/members/roster', { query }));
  const member = roster.members.find(({ nodeId }) => nodeId === by);
  if (member === undefined) throw new CliError(exitCodes.conflict, `the node at ${contact.url} has left its cluster`, askAgain);
  const host = bareHostOf(`tcp://${member.peer}`);
  const port = Number(member.peer.split(':').at(-1));
  const reached = bareHostOf(contact.url);
  const why = await whyClosed(host, port);
  if (why === undefined) return;
  const next =
    host === reached
      ? `open port ${port} on ${member.name}, then repeat this line`
      : `run \`quorate invite --address ${reached}\` on ${member.name}`;
  throw new CliError(exitCodes.unavailable, `${member.name}'s port for nodes, ${member.peer}, can't be reached: ${why}`, next);
}

/** Holds the ports of the future node open, so that the cluster can try them. */
async function whileListening<T>(ports: readonly number[], job: () => Promise<T>): Promise<T> {
  const servers = ports.map((port) => createServer((socket) => socket.destroy()).listen(port));
  try {
    await Promise.all(servers.map((server) => once(server, 'listening')));
    return await job();
  } finally {
    await Promise.all(servers.map((server) => once(server.close(), 'close')));
  }
}

const askAgain = 'ask for a new one: `quorate invite`';

/** The refusals that change nothing, each with the next step. */
const refusals: Readonly<Record<string, string>> = {
  token_refused: askAgain,
  id_conflict: 'choose another --name, or have the old machine removed with `quorate machine revoke NAME`',
  wrong_state: 'open that port here or set --address, then repeat this line; a machine of `quorate invite --worker` needs no open port',
};

/** Uses up the invitation. If the host's name is taken, the machine gets a number after it. */
async function admission({ invitation: { kind, secret, expires }, choices, http, draft }: Joiner, listens?: object): Promise<Admission> {
  const path = join(draft.folder, 'secret');
  const earlier = await readIfThere(path);
  const tokenSecret = earlier ?? randomBytes(32).toString('base64url');
  await makeDirectory(draft.folder, 0o700);
  await writeDurably(path, tokenSecret);
  for (let number = 1; ; number++) {
    const name = choices.name ?? `${defaultMachineName()}${number === 1 ? '' : `-${number}`}`;
    try {
      const body = { name, tokenSecret, kind, secret, expires, listens };
      return admissionAnswer.parse(await http.request('POST', '/v1/invitations/accept', { body }));
    } catch (error) {
      if (!(error instanceof ApiError) || !Object.hasOwn(refusals, error.code)) return unfinished(error);
      if (error.code === 'id_conflict' && choices.name === undefined) continue;
      if (earlier === undefined) await rm(draft.folder, { recursive: true });
      throw new CliError(error.exitCode, error.message, refusals[error.code], { cause: error });
    }
  }
}

function unfinished(error: unknown): never {
  throw error instanceof CliError ? withStep(error, 'repeat this line, which goes on where it has stopped') : error;
}

/** Nodes can't connect if their clocks are an hour apart, because of the dates in the certificates of their links. */
const maxSkewMs = 55 * 60_000;
/** From here on, delays and deadlines are noticeably wrong. */
const notableSkewMs = 60_000;

/**
 * Compares this machine's clock with that of the inviting node. Returns a warning if they differ.
 *
 * @throws CliError if a node here couldn't connect to that one.
 */
async function checkClock(http: CliHttp, { kind }: Invitation): Promise<string | undefined> {
  let aheadMs = Number.NaN;
  await http.request('GET', '/livez', { onAnswer: ({ rawHeaders }) => (aheadMs = Date.parse(String(rawHeaders?.['date'])) - Date.now()) });
  if (!(Math.abs(aheadMs) >= notableSkewMs)) return undefined;
  const span = spanText(Math.abs(aheadMs));
  const skew = `clock of the inviting machine is ${span} ${aheadMs > 0 ? 'ahead of' : 'behind'} the clock here`;
  if (kind !== 'node' || Math.abs(aheadMs) < maxSkewMs) return `The ${skew}. Correct the one that is wrong.`;
  throw new CliError(
    exitCodes.unhealthy,
    `the ${skew}, so their nodes couldn't connect`,
    'correct the clock that is wrong; if it was the inviting one, run `quorate down` and `quorate up` there; then repeat this line',
  );
}
