import { X509Certificate } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { type Command, Option } from 'commander';
import { keyFingerprintOf } from '../../../src/api/port/authority.ts';
import { invitationAnswer } from '../../../src/contract/answers/machines.ts';
import { isLoopback } from '../../../src/core/hosts.ts';
import { type Scope, scopes } from '../../../src/state/tokens.ts';
import { membersSchema } from '../../cli/answers/status.ts';
import { durationFrom, durationText, someOf } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { readSettings } from '../../cli/user-file.ts';
import { clusterFiles, inTurn, readMembership } from '../../machine/home.ts';
import { invitationText } from '../../machine/invitation.ts';
import { OwnNode } from '../../machine/own-node.ts';
import { bareHostOf, hostPort } from '../../node/addresses.ts';
import { machineAddresses } from '../../node/machine-addresses.ts';
import { withAddress } from './node-flags.ts';

interface InviteFlags {
  readonly worker?: boolean;
  readonly viewer?: boolean;
  readonly can?: readonly Scope[];
  readonly ttl?: number;
  readonly address?: string;
}

/** More would make the line too long to paste. */
const maxAddresses = 8;

/** `invite`. */
export function addInviteCommand(program: Command, context: Context): void {
  const invite = program
    .command('invite')
    .description('print the line with which one more machine joins: it runs a node, and its user may submit and work')
    .addOption(new Option('--worker', 'the machine runs no node, and may only read and work').conflicts('viewer'))
    .option('--viewer', 'the machine runs no node, and may only read')
    .addOption(
      new Option('--can <scopes>', `comma-separated rights of its user, in place of the usual ones: ${scopes.join(', ')}`)
        .argParser(someOf(scopes))
        .conflicts('viewer'),
    )
    .option('--ttl <duration>', 'how long the invitation works (default 1h)', durationFrom('1s', '30d'))
    .addHelpText('after', example('quorate invite --worker'));
  withAddress(invite).action(async ({ worker, viewer, can, ttl: ttlMs = 3_600_000, address }: InviteFlags, command: Command) => {
    const session = openSession(command, context);
    const { http, printer } = session;
    const kind = worker === true ? 'worker' : viewer === true ? 'viewer' : 'node';
    // First, so that only an administrator opens the node.
    const granted = invitationAnswer.parse(await http.request('POST', '/v1/invitations', { body: { kind, ttlMs, scopes: can } }));
    const isOwn = await hasNodeOf(granted.fingerprint, context);
    if (!isOwn && address !== undefined) throw usageError('--address is for a machine that runs a node of this cluster', 'leave it out');
    const own = isOwn ? await inTurn(context, () => openOwnNode(address, session)) : [];
    const voters = membersSchema
      .parse(await http.awaited('/v1/members', {}))
      .items.flatMap((member) => (member.voter ? new URL(member.http).host : []));
    const addresses = [...new Set([...own.slice(0, 1), ...voters, ...own])].slice(0, maxAddresses);
    const invitation = invitationText({ ...granted, addresses });
    const line = `quorate join ${invitation}`;
    printer.value({ invitation, command: line, kind, expires: granted.expires, addresses }, () => line);
    if (printer.format === 'table')
      printer.note(`Run this line on the other machine. It works once, and for ${durationText(ttlMs)}. Keep it secret.`);
  });
}

const hasNodeOf = async (fingerprint: string, { env }: Context): Promise<boolean> =>
  (await readMembership(env))?.kind === 'node' &&
  keyFingerprintOf(new X509Certificate(await readSettings(clusterFiles(env).ca))) === fingerprint;

/** Lets this machine's node listen beyond loopback. Returns its addresses, beginning with the one that it announces. */
async function openOwnNode(address: string | undefined, { context, printer }: Session): Promise<readonly string[]> {
  const node = new OwnNode(context);
  const { name, 'http-host': host, 'http-port': httpPort, 'peer-port': peerPort } = await node.keys();
  if (isLoopback(host) || address !== undefined) await node.move({ opening: { address } });
  if (isLoopback(host)) printer.note(`${name} now accepts connections from other machines, on the TCP ports ${httpPort} and ${peerPort}.`);
  if ((await node.process.pid()) === undefined) return [];
  const found = machineAddresses().filter((each) => isIPv4(each));
  const isOffline = address === undefined && found.length === 0;
  if (isOffline) printer.note('This machine has no IPv4 address but loopback. Connect it to a network, or set --address.');
  const { 'advertise-http': advertised } = await node.keys();
  const isFinal = (url: string): boolean =>
    advertised === undefined ? isOffline || !isLoopback(bareHostOf(url)) : url === new URL(advertised).origin;
  const { members } = await node.until((status) => status.members.some((member) => member.name === name && isFinal(member.http)));
  const announced = members.flatMap((member) => (member.name === name ? new URL(member.http).host : []));
  return [...announced, ...found.map((each) => hostPort(each, httpPort))];
}
