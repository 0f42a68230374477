import { isIP } from 'node:net';
import { type Command, InvalidArgumentError } from 'commander';
import { machineName } from '../../../src/contract/requests/machines.ts';
import { port } from '../../cli/arguments.ts';

function name(text: string): string {
  const { error } = machineName.safeParse(text);
  if (error !== undefined) throw new InvalidArgumentError(`A name ${error.issues[0]?.message}.`);
  return text;
}

function host(text: string): string {
  const isHost = isIP(text) === 0 ? /^\w[\w.-]*$/.test(text) && URL.canParse(`https://${text}`) : !/^(0\.0\.0\.0|::)$|%/.test(text);
  if (!isHost) throw new InvalidArgumentError('Expected a host name or an IP address of this machine, without a port.');
  return text.toLowerCase();
}

/** The flags of `NodeChoices`. */
export const withNodeChoices = (command: Command): Command =>
  command
    .option('--name <name>', 'name of this machine in the cluster (default: its host name)', name)
    .option('--http-port <port>', "the node's port for clients (default 7400, or the next free one below)", port)
    .option('--peer-port <port>', "the node's port for other nodes (default 7500, or the next free one below)", port);

export const withAddress = (command: Command): Command =>
  command.option('--address <host>', 'host name or IP address at which other machines reach this one (default: the node finds it)', host);

export const certificateFlag = [
  '--cert <file>',
  "certificate that approves the removal of a voter, if the cluster's voters are guarded",
] as const;
