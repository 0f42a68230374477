import { type Command, Option } from 'commander';
import type { Genesis } from '../../../src/index.ts';
import { durationFrom } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { writeNewFile } from '../../cli/files.ts';
import type { Printer } from '../../cli/output.ts';
import { earlierRecoveriesOption } from '../../cli/recovery-keys.ts';
import { printerOf } from '../../cli/session.ts';
import { wayBack } from '../../node/moved-aside.ts';
import type { LogEnd, Recovery } from '../../node/promote.ts';
import { guardText, isGuarded } from '../snapshot.ts';

interface PromoteFlags {
  readonly dataDir: string;
  readonly dryRun?: boolean;
  readonly request?: string;
  readonly validFor?: number;
  readonly signed?: readonly string[];
  readonly force?: boolean;
  readonly earlierRecoveries?: number;
  readonly iAcceptThatAcknowledgedWorkMayBeLost?: boolean;
}

/** Gives a command the options and the action of `dr promote`. */
export function asPromote(promote: Command, context: Context): void {
  promote
    .requiredOption('--data-dir <dir>', 'data directory of the stopped node')
    .option('--dry-run', 'only show where the logs of this node and of running ones end; promote the highest term, then the highest index')
    .addOption(new Option('--request <file>', 'only write the request, which persons sign with `dr sign`').conflicts(['signed', 'dryRun']))
    .option('--valid-for <duration>', 'time limit of the request (default 1h)', durationFrom('1s', '24h'))
    .option('--signed <files...>', 'the signed request, or several copies with different signatures')
    .option('--force', 'promote this node although the log of another ends later')
    .addOption(earlierRecoveriesOption())
    .option('--i-accept-that-acknowledged-work-may-be-lost', 'without signatures: skip the question')
    .action(async (flags: PromoteFlags, command: Command) => {
      const printer = printerOf(command, context);
      // Imported on demand, because they load a whole node.
      const { checkLost, endOfLog, promoteNode, requestPromotion } = await import('../../node/promote.ts');
      const { readSigned, requestText } = await import('../../node/recovery-keys.ts');
      const { readNode } = await import('../../node/new-cluster.ts');
      const { genesis, asksTokens } = await readNode(flags.dataDir);
      const plan = {
        dataDir: flags.dataDir,
        force: flags.force === true,
        earlierRecoveries: flags.earlierRecoveries,
        signal: context.interrupt,
      };
      if (flags.dryRun === true) {
        const end = await endOfLog(plan);
        const others = (end.others ?? []).map(
          ({ name, term, index }) => `${name} runs, and its log ends in term ${term} at index ${index}`,
        );
        return printer.value(end, () => [endText(end), ...others].join('\n'));
      }
      if (flags.request !== undefined) {
        const { request, end, lastWriteMs } = await requestPromotion(plan, flags.validFor ?? 3_600_000);
        await writeNewFile(flags.request, requestText(request));
        printer.value(request, () => `wrote ${flags.request}: ${endText(end)}\n${missingText(lastWriteMs)}`);
        const steps = `\`quorate dr sign ${flags.request} --key KEY\`, with ${genesis.recovery?.quorum} of the keys; leave this node stopped`;
        const again = `${plan.force ? ' --force' : ''}${plan.earlierRecoveries ? ` --earlier-recoveries ${plan.earlierRecoveries}` : ''}`;
        return printer.note(`Next: ${steps}\nThen: quorate dr promote --data-dir ${flags.dataDir} --signed ${flags.request}${again}`);
      }
      const signed = flags.signed && (await readSigned(flags.signed));
      if (signed === undefined && flags.iAcceptThatAcknowledgedWorkMayBeLost !== true) {
        await checkLost(plan);
        await agree(genesis, context);
      }
      return show(await promoteNode(plan, signed), flags.dataDir, asksTokens, printer);
    });
}

function show({ genesis, kept, end, lastWriteMs }: Recovery, dataDir: string, asksTokens: boolean, printer: Printer): void {
  const { clusterId, members, promotions = [] } = genesis;
  const node = members[0]?.name;
  const signers = promotions.at(-1)?.signatures.map(({ key }) => key) ?? [];
  const missing = lastWriteMs === undefined ? {} : { missingSeconds: secondsSince(lastWriteMs) };
  const answer = { clusterId, node, dataDir, kept, ...end, ...missing, signers, guardMembership: isGuarded(genesis) };
  printer.value(answer, () =>
    [
      `${node} is the only voter of the new cluster ${clusterId}; the old store is kept in ${kept}`,
      ...(lastWriteMs === undefined ? [] : [missingText(lastWriteMs)]),
    ].join('\n'),
  );
  if (printer.format !== 'table') return;
  if (end !== undefined) printer.note(`It continues from the state of the node: ${endText(end)}`);
  printer.note(
    signers.length === 0
      ? 'No one signed: stop the other nodes of the old cluster by hand, and never start them again'
      : `Signed by ${signers.length} of the recovery keys: old members stop serving once the new cluster reaches them`,
  );
  printer.note(guardText(genesis));
  if (asksTokens)
    printer.note(`The tokens of clients are lost. Once the node runs: quorate token create --can admin --ttl 30d --data-dir ${dataDir}`);
  printer.note(`Next: quorate start --data-dir ${dataDir}\nOthers join with empty directories: quorate member token, quorate start --join`);
}

const secondsSince = (ms: number): number => Math.max(0, Math.ceil((Date.now() - ms) / 1000));

/** An upper bound: this node can't know for how long the lost majority went on. */
const missingText = (lastWriteMs: number): string =>
  lastWriteMs === 0
    ? 'any write may be missing: this log has none'
    : `up to ${secondsSince(lastWriteMs)} seconds of writes may be missing: those after its last one, at ${new Date(lastWriteMs).toISOString()}`;

const endText = ({ term, index, isIncomplete, damage, isSnapshotOnly, aside = [] }: LogEnd): string =>
  [
    `the log ends in term ${term} at index ${index}`,
    ...(isIncomplete ? ['the node had lost its disk and had not received the rest yet'] : []),
    ...(damage === undefined ? [] : [`${damage.replace(/\.$/, '')}, and this is its intact part`]),
    ...(isSnapshotOnly === true ? ['only its snapshot can be used, whose term may be higher'] : []),
    ...(aside.length === 0 ? [] : [`${aside.join(' or ')} may have more: ${wayBack(aside)}, and look again`]),
  ].join('; ');

const sentence = 'I accept that acknowledged work may be lost';

const warning = `This makes the stopped node in the given directory the only voter of a NEW cluster.

Use it only if a majority of the nodes is permanently lost.
- Writes that the lost majority acknowledged and this node never received are lost.
- Writes that this node received but that were never acknowledged may take effect.
- The other nodes of the old cluster can't connect to the new one. Never start them again
  as they are: empty their directories and let them join again.
- Secrets are lost: store them again. So are the tokens of clients. If changes of 4 or more voters needed a certificate, they still do.
If several nodes are left, promote the one whose log ends last: compare them with --dry-run.
`;

const unsigned = `This cluster has recovery keys. Without their signatures nothing stops old members that are alive, and
\`quorate dr verify\` says that no one signed. Unless too few keys are left, use --request.
`;

/** @throws CliError unless the user types the sentence exactly. */
async function agree({ recovery }: Genesis, context: Context): Promise<void> {
  context.err(`${warning}${recovery === undefined ? '' : unsigned}\nType this sentence to continue: ${sentence}\n> `);
  if ((await context.readLine()).trim() !== sentence)
    throw new CliError(exitCodes.denied, 'the sentence does not match; nothing was changed', 'run the command again when you are sure');
}
