import type { Command } from 'commander';
import { messageOf } from '../../../src/core/errors.ts';
import { isThere } from '../../../src/storage/files.ts';
import type { PromotionRequest } from '../../../src/verify/promotion.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { factLines } from '../../cli/facts.ts';
import { alreadyExists } from '../../cli/files.ts';
import { openSession, printerOf } from '../../cli/session.ts';
import { addCheck } from './check.ts';
import { addDrill } from './drill.ts';
import { asPromote } from './promote.ts';
import { addSwitchover } from './switchover.ts';

/** `dr …`. */
export function addRecoveryCommands(program: Command, context: Context): void {
  const dr = program.command('dr').description('prepare for a disaster, move to another region, recover from a lost majority');
  addCheck(dr, context);
  addSwitchover(dr, context);
  const promote = 'recover from the loss of a majority: make a stopped node the only voter of a new cluster';
  asPromote(
    dr
      .command('promote')
      .description(promote)
      .addHelpText('after', example('quorate dr promote --data-dir /var/lib/quorate --request promotion.json')),
    context,
  );
  addDrill(dr, context);
  addKeyCommands(dr, context);
  addVerify(dr, context);
}

function addKeyCommands(dr: Command, context: Context): void {
  dr.command('keygen')
    .description("create a person's recovery key, and print its id for `cluster init --recovery-keys`")
    .argument('<file>')
    .addHelpText('after', example('quorate dr keygen ann.key'))
    .action(async (file: string, _flags: unknown, command: Command) => {
      const printer = printerOf(command, context);
      if (await isThere(file)) throw alreadyExists(file);
      const { createKey } = await import('../../node/genesis.ts');
      const key = await createKey(file).catch((error: unknown) => {
        throw new CliError(exitCodes.error, `${file} can't be written: ${messageOf(error)}`, 'name a file that this user may write');
      });
      printer.value({ key, file }, () => key);
      if (printer.format === 'table') printer.note(`Keep ${file} away from the cluster's machines, and give others only this id`);
    });

  dr.command('sign')
    .description('add the signature of a recovery key to a request of `dr promote --request`; needs no cluster')
    .argument('<file>', 'the request')
    .requiredOption('--key <file>', 'key of `dr keygen`')
    .option('--force', 'sign although this key has signed another promotion from the same cluster')
    .addHelpText('after', example('quorate dr sign promotion.json --key ann.key'))
    .action(async (file: string, { key, force = false }: { readonly key: string; readonly force?: boolean }, command: Command) => {
      const printer = printerOf(command, context);
      const { signRequest } = await import('../../node/recovery-keys.ts');
      const signed = await signRequest(file, key, force);
      printer.value(signed, () => [`signed ${file}`, ...linesOf(signed)].join('\n'));
    });
}

function addVerify(dr: Command, context: Context): void {
  dr.command('verify')
    .description('check offline that the recovery keys of a cluster signed a new one; exit 0 if they did, 7 if not')
    .argument('<file>', 'the genesis of the new cluster')
    .option('--genesis <file>', "the old cluster's genesis.json, from a source you trust (default: that of the context in use)")
    .addHelpText('after', example('quorate dr verify new-genesis.json --genesis genesis.json'))
    .action(async (file: string, flags: { readonly genesis?: string }, command: Command) => {
      const session = openSession(command, context);
      const { genesisFile, readInput, withGenesis } = await import('../vote/vote-verify.ts');
      const { verifyPromotion } = await import('../../../src/verify/index.ts');
      const trusted = genesisFile(flags.genesis, session);
      const promoted = await readInput(file, context);
      const genesis = await readInput(trusted, context);
      const verdict = withGenesis(trusted, () => verifyPromotion(promoted, genesis));
      session.printer.value(verdict, () =>
        (verdict.valid ? ['valid', ...verdict.promotions.flatMap(linesOf)] : ['invalid', `  ${verdict.detail}`]).join('\n'),
      );
      if (!verdict.valid)
        throw new CliError(
          exitCodes.denied,
          `${file} does not follow from ${trusted}`,
          'trust it only if you have it from a source you trust',
        );
    });
}

const linesOf = ({ oldCluster, epoch, nodeId, http, term, index, newCluster, notAfterMs, signatures }: PromotionRequest): string[] =>
  factLines([
    ['old cluster', `${oldCluster}, epoch ${epoch}`],
    ['node', `${nodeId} at ${http}`],
    ['log', `ends in term ${term} at index ${index}`],
    ['new cluster', newCluster],
    ['until', new Date(notAfterMs).toISOString()],
    ['signers', signatures.map(({ key }) => key).join(', ')],
  ]);
