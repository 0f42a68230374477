import type { Command } from 'commander';
import type { Status } from '../../cli/answers/status.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError, withStep } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { readClusters } from '../../cli/known-clusters.ts';
import { printerOf } from '../../cli/session.ts';
import { printOutcome } from '../../machine/departure.ts';
import { inTurn, readMembership } from '../../machine/home.ts';
import { readInvitation } from '../../machine/invitation.ts';
import { acceptInvitation, type JoinChoices } from '../../machine/joining.ts';
import { OwnNode } from '../../machine/own-node.ts';
import { withAddress, withNodeChoices } from './node-flags.ts';
import { connectMachine } from './standing.ts';

const maxInputBytes = 16_384;

/** `join`. */
export function addJoinCommand(program: Command, context: Context): void {
  withAddress(withNodeChoices(program.command('join')))
    .description('add this machine to a cluster')
    .argument('<invitation...>', 'what `quorate invite` has printed; - reads it from stdin, where other users cannot see it')
    .addHelpText('after', example('quorate join - < invitation.txt'))
    .action(async (words: readonly string[], choices: JoinChoices, command: Command) => {
      const printer = printerOf(command, context);
      const invitation = readInvitation(words[0] === '-' ? await pasted(context) : words.join(' '));
      if (invitation.kind !== 'node' && (choices.address ?? choices.httpPort ?? choices.peerPort) !== undefined)
        throw usageError(`this invitation is for a ${invitation.kind}, which has no address and no ports`, 'leave out those flags');
      const { facts, summary, remarks, tolerance, fault, name } = await inTurn(context, async () => {
        await checkFree(context);
        const membership = await acceptInvitation(invitation, choices, context);
        const status = membership.kind === 'node' ? await startJoined(context) : undefined;
        return { ...(await connectMachine(membership, status, context)), name: membership.name };
      });
      printOutcome(printer, facts, `${name} has joined: ${summary}`, tolerance);
      for (const remark of remarks) printer.note(remark);
      if (fault !== undefined) throw fault;
      if (printer.format === 'table') printer.note(`Next: ${invitation.kind === 'viewer' ? 'quorate ui' : 'quorate agent run --detach …'}`);
    });
}

/** An invitation is ASCII, so without its zero bytes a file in UTF-16 has the same. */
const pasted = async ({ stdinIsTerminal, readLine, readStdin }: Context): Promise<string> =>
  stdinIsTerminal ? await readLine() : String(await readStdin(maxInputBytes)).replaceAll('\0', '');

/** @throws CliError if this machine is in a cluster, or couldn't store another context. */
async function checkFree({ env }: Context): Promise<void> {
  readClusters(env);
  const known = await readMembership(env);
  if (known !== undefined)
    throw new CliError(
      exitCodes.conflict,
      `this machine is already in a cluster, as ${known.name}`,
      'run `quorate up` to use that one, or `quorate leave` first',
    );
}

async function startJoined(context: Context): Promise<Status> {
  const node = new OwnNode(context);
  await node.start().catch((error: unknown) => {
    throw error instanceof CliError ? withStep(error, 'run `quorate up`, because this machine has joined') : error;
  });
  return await node.until(({ leader, isCatchingUp, appliedIndex }) => leader !== null && appliedIndex > 0 && isCatchingUp !== true);
}
