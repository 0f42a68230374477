import { stat } from 'node:fs/promises';
import type { Command } from 'commander';
import type { Genesis, SnapshotContents } from '../../src/index.ts';
import { port } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { alreadyExists, isThere } from '../cli/files.ts';
import { ApiError } from '../cli/http.ts';
import { openSession } from '../cli/session.ts';
import { wayBack } from '../node/moved-aside.ts';
import type { LogEnd, RestorePlan } from '../node/new-cluster.ts';

// Imported on demand, because they load a whole node, which other commands don't need.
const files = () => import('../node/snapshot-file.ts');
const clusters = () => import('../node/new-cluster.ts');

/** `snapshot …` and `recover`: save and restore the state, and recover from the loss of a majority. */
export function addSnapshotCommands(program: Command, context: Context): void {
  const snapshot = program.command('snapshot').description('save, check and restore the state of a cluster');

  snapshot
    .command('save')
    .description('save the state of a running cluster to a file')
    .argument('<file>')
    .action(async (file: string, _flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const { saveSnapshot } = await files();
      if (await isThere(file)) throw alreadyExists(file);
      const contents = await saveSnapshot(file, await http.download('/v1/snapshot', settings.givenTimeoutMs).catch(failSave));
      const description = await describe(file, contents);
      printer.value(description, () => `saved ${file}\n${textOf(description)}`);
    });

  snapshot
    .command('inspect')
    .description('check a snapshot file and show what it contains')
    .argument('<file>')
    .action(async (file: string, _flags: unknown, command: Command) => {
      const { printer } = openSession(command, context);
      const { inspectFile } = await files();
      const description = await describe(file, await inspectFile(file));
      printer.value(description, () => textOf(description));
    });

  snapshot
    .command('restore')
    .description('create a NEW cluster of one node from a snapshot file')
    .argument('<file>')
    .requiredOption('--data-dir <dir>', 'new or empty directory')
    .option('--name <name>', "the node's name", 'node-1')
    .option('--http-host <host>', 'client address of the node', '127.0.0.1')
    .option('--http-port <port>', 'client address of the node', port, 7401)
    .option('--peer-host <host>', 'peer address of the node', '127.0.0.1')
    .option('--peer-port <port>', 'peer address of the node', port, 7501)
    .option(
      '--guard-membership',
      'require a certificate to change voters once there are 4 or more (default if the saved cluster had 4 or more)',
    )
    .option('--no-guard-membership', 'let voters change without a certificate')
    .action(async (file: string, flags: Omit<RestorePlan, 'file'>, command: Command) => {
      const { printer } = openSession(command, context);
      const { restoreCluster } = await clusters();
      const { genesis, leftOut } = await restoreCluster({ ...flags, file });
      const answer = { clusterId: genesis.clusterId, dataDir: flags.dataDir, leftOut, guardMembership: isGuarded(genesis) };
      printer.value(answer, () => `cluster ${genesis.clusterId} is in ${flags.dataDir}`);
      if (printer.format !== 'table') return;
      printer.note(guardText(genesis));
      if (leftOut.length > 0) printer.note(`Not in the file: ${leftOut.join(', ')}. Store them again with \`quorate secret put\``);
      printer.note(`Next: quorate start --data-dir ${flags.dataDir}`);
    });

  addRecoverCommand(program, context);
}

/** Replaces the usual advice to read locally, which a snapshot can't. */
function failSave(error: unknown): never {
  if (!(error instanceof ApiError) || (error.code !== 'no_quorum' && error.code !== 'no_leader')) throw error;
  throw new ApiError(
    error.code,
    'a snapshot needs a leader and a majority of the voters, and no node that was asked reaches them',
    error.status,
    {
      next: 'see `quorate status`; to keep what a node has without them, stop it and copy its data directory (docs/backup.md)',
      cause: error,
    },
  );
}

const sentence = 'I accept that acknowledged work may be lost';

const warning = `This makes the stopped node in the given directory the only voter of a NEW cluster.

Use it only if a majority of the nodes is permanently lost.
- Writes that the lost majority acknowledged and this node never received are lost.
- Writes that this node received but that were never acknowledged may take effect.
- The other nodes of the old cluster can't connect to the new one. Never start them again
  as they are: empty their directories and let them join again.
- Secrets are lost: store them again. So are the tokens of clients. If changes of 4 or more voters needed a certificate, they still do.
If several nodes are left, recover the one whose log ends last: compare them with --dry-run.
`;

const isGuarded = ({ votes }: Genesis): boolean => votes?.guardMembership === true;

const guardText = (genesis: Genesis): string =>
  `With 4 or more voters, changes of the voters need ${isGuarded(genesis) ? 'a certificate' : 'no certificate'}`;

const endText = ({ term, index, isIncomplete, damage, isSnapshotOnly, aside = [] }: LogEnd): string =>
  [
    `the log ends in term ${term} at index ${index}`,
    ...(isIncomplete ? ['the node had lost its disk and had not received the rest yet'] : []),
    ...(damage === undefined ? [] : [`${damage.replace(/\.$/, '')}, and this is its intact part`]),
    ...(isSnapshotOnly === true ? ['only its snapshot can be used, whose term may be higher'] : []),
    ...(aside.length === 0 ? [] : [`${aside.join(' or ')} may have more: ${wayBack(aside)}, and look again`]),
  ].join('; ');

function addRecoverCommand(program: Command, context: Context): void {
  program
    .command('recover')
    .description('recover from the loss of a majority: make a stopped node the only voter of a new cluster')
    .requiredOption('--data-dir <dir>', 'data directory of the stopped node')
    .option('--i-accept-that-acknowledged-work-may-be-lost', 'skip the question')
    .option('--dry-run', 'only show where the log of this node ends; recover the node with the highest term, then the highest index')
    .action(async (flags: RecoverFlags, command: Command) => {
      const { printer } = openSession(command, context);
      const { endOfLog, readNode, recoverCluster } = await clusters();
      const { asksTokens } = await readNode(flags.dataDir);
      if (flags.dryRun === true) {
        const end = await endOfLog(flags.dataDir);
        return printer.value(end, () => endText(end));
      }
      if (flags.iAcceptThatAcknowledgedWorkMayBeLost !== true) await agree(context);
      const { genesis, kept, end } = await recoverCluster(flags.dataDir);
      const [member] = genesis.members;
      const { clusterId } = genesis;
      const answer = { clusterId, node: member?.name, dataDir: flags.dataDir, kept, ...end, guardMembership: isGuarded(genesis) };
      printer.value(answer, () => `${member?.name} is the only voter of the new cluster ${clusterId}; the old store is kept in ${kept}`);
      if (printer.format !== 'table') return;
      if (end !== undefined) printer.note(`It continues from the state of the node: ${endText(end)}`);
      printer.note(guardText(genesis));
      if (asksTokens)
        printer.note(
          `The tokens of clients are lost. Once the node runs: quorate token create --can admin --token "$(cat ${flags.dataDir}/operator.token)"`,
        );
      printer.note(
        `Next: quorate start --data-dir ${flags.dataDir}\nOthers join with empty directories: quorate member token, quorate start --join`,
      );
    });
}

interface RecoverFlags {
  readonly dataDir: string;
  readonly iAcceptThatAcknowledgedWorkMayBeLost?: boolean;
  readonly dryRun?: boolean;
}

/** @throws CliError unless the user types the sentence exactly. */
async function agree(context: Context): Promise<void> {
  context.err(`${warning}\nType this sentence to continue: ${sentence}\n> `);
  if ((await context.readLine()).trim() !== sentence)
    throw new CliError(exitCodes.denied, 'the sentence does not match; nothing was changed', 'run the command again when you are sure');
}

interface Description extends Pick<SnapshotContents['header'], 'clusterId' | 'index' | 'term'> {
  readonly file: string;
  readonly bytes: number;
  readonly version: string;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly counts: SnapshotContents['counts'];
  readonly leftOut: readonly string[];
  readonly stateHash: string;
  readonly checksum: 'ok';
}

/** Describes a snapshot file whose checksum is correct. */
async function describe(file: string, { header, counts, stateHash }: SnapshotContents): Promise<Description> {
  const { clusterId, index, term, version, configuration, leftOut = [] } = header;
  const { size } = await stat(file);
  const { voters, learners } = configuration;
  return { file, bytes: size, clusterId, index, term, version, voters, learners, counts, leftOut, stateHash, checksum: 'ok' };
}

function textOf({ bytes, clusterId, index, term, voters, learners, counts, leftOut, stateHash, checksum }: Description): string {
  const lines: readonly (readonly [string, unknown])[] = [
    ['cluster', clusterId],
    ['index', index],
    ['term', term],
    ['voters', voters.join(', ')],
    ...(learners.length === 0 ? [] : [['learners', learners.join(', ')] as const]),
    ...Object.entries(counts).map(([kind, count]) => [`records: ${kind}`, count] as const),
    ...(leftOut.length === 0 ? [] : [['left out', leftOut.join(', ')] as const]),
    ['bytes', bytes],
    ['state', stateHash],
    ['checksum', checksum],
  ];
  const width = Math.max(...lines.map(([name]) => name.length)) + 2;
  return lines.map(([name, value]) => `${name.padEnd(width)}${String(value)}`).join('\n');
}
