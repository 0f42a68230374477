import { rm, stat } from 'node:fs/promises';
import type { Command } from 'commander';
import type { Genesis, HistoryContents, SnapshotContents } from '../../src/index.ts';
import { floorVersion } from '../../src/state/versions.ts';
import { isThere } from '../../src/storage/files.ts';
import { port } from '../cli/arguments.ts';
import { askedCell } from '../cli/cells.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { alreadyExists } from '../cli/files.ts';
import { ApiError } from '../cli/http.ts';
import { earlierRecoveriesOption, type RecoveryFlags, recoveryOf, withRecoveryOptions } from '../cli/recovery-keys.ts';
import { openSession, printerOf, type Session } from '../cli/session.ts';
import { report } from '../dr/reports.ts';
import type { RestorePlan } from '../node/new-cluster.ts';

// Imported on demand, because they load a whole node, which other commands don't need.
const files = () => import('../node/snapshot-file.ts');
const clusters = () => import('../node/new-cluster.ts');

const historyParts = 'the output, diffs, transcripts, files and reviews of tasks, and older ended tasks';

/** `snapshot …`: save and restore the state. */
export function addSnapshotCommands(program: Command, context: Context): void {
  const snapshot = program.command('snapshot').description('save, check and restore the state of a cluster');

  snapshot
    .command('save')
    .description('back up a running cluster to a file, with the results, output and files of its tasks')
    .argument('<file>')
    .option('--history', 'write the history to a file of its own, FILE.history')
    .option('--no-history', `leave out the history: ${historyParts}`)
    .addHelpText('after', example('quorate snapshot save state.snap --timeout 5m'))
    .action(async (file: string, flags: { readonly history?: boolean }, command: Command) => {
      const session = openSession(command, context);
      const { http, printer, settings } = session;
      const { saveSnapshot, saveHistory, historyBeside } = await files();
      // A restore would refuse the history of an earlier snapshot.
      for (const path of [file, historyBeside(file)]) if (await isThere(path)) throw alreadyExists(path);
      const cell = http.cell === undefined ? await askedCell(session) : undefined;
      if (cell !== undefined)
        throw usageError(`the cluster has ${cell.of} cells, and a backup holds one`, `save each with --cell, from 0 to ${cell.of - 1}`);
      const body = flags.history === undefined ? http.download('/v1/snapshot', settings.givenTimeoutMs) : downloadState(session);
      const contents = await saveSnapshot(file, await body.catch(failSave));
      const owner = { ...contents.header, to: contents.historyTo };
      const download = async (): Promise<HistoryContents> =>
        saveHistory(
          historyBeside(file),
          await http.download(`/v1/history/file?index=${owner.index}&to=${owner.to}`, settings.givenTimeoutMs),
          owner,
        );
      const undo = async (error: unknown): Promise<never> => {
        await rm(file);
        throw error;
      };
      // A node of 1.4.0 sends only the state.
      const isBeside = flags.history ?? (contents.history === undefined && contents.historyTo > 0);
      const description = await describe(file, contents, isBeside ? await download().catch(undo) : contents.history);
      printer.value(description, () => `saved ${file}\n${textOf(description)}`);
      if (isBeside) printer.note(`The history is in ${historyBeside(file)}. Keep the two files together`);
      // Below the floor, the log takes no report.
      if (contents.stateVersion >= floorVersion)
        await report(session, { kind: 'copy', index: description.index, stateHash: description.stateHash });
    });

  snapshot
    .command('inspect')
    .description('check a snapshot file and show what it contains')
    .argument('<file>')
    .addHelpText('after', example('quorate snapshot inspect state.snap'))
    .action(async (file: string, _flags: unknown, command: Command) => {
      const printer = printerOf(command, context);
      const { inspectFile, inspectHistory, historyBeside } = await files();
      const contents = await inspectFile(file);
      const beside = historyBeside(file);
      const history =
        contents.history ??
        ((await isThere(beside)) ? await inspectHistory(beside, { ...contents.header, to: contents.historyTo }) : undefined);
      const description = await describe(file, contents, history);
      printer.value(description, () => textOf(description));
    });

  addRestore(snapshot, context);
}

function addRestore(snapshot: Command, context: Context): void {
  const restore = snapshot
    .command('restore')
    .description('create a NEW cluster of one node from a snapshot file')
    .addHelpText('after', example('quorate snapshot restore state.snap --data-dir new/node-1'))
    .argument('<file>')
    .optionsGroup('The new node:')
    .requiredOption('--data-dir <dir>', 'new or empty directory')
    .option('--name <name>', "the node's name", 'node-1')
    .option('--http-host <host>', 'client address of the node', '127.0.0.1')
    .option('--http-port <port>', 'client address of the node', port, 7401)
    .option('--peer-host <host>', 'peer address of the node', '127.0.0.1')
    .option('--peer-port <port>', 'peer address of the node', port, 7501)
    .optionsGroup('Security:')
    .option(
      '--guard-membership',
      'require a certificate to change voters once there are 4 or more (default if the saved cluster had 4 or more)',
    )
    .option('--no-guard-membership', 'let voters change without a certificate')
    .optionsGroup('What is restored:')
    .option('--history', 'fail if the history is neither in the file nor in FILE.history')
    .option('--no-history', 'begin with an empty history')
    .addOption(earlierRecoveriesOption());
  withRecoveryOptions(restore.optionsGroup('Security:')).action(
    async (file: string, flags: Omit<RestorePlan, 'file'> & RecoveryFlags, command: Command) => {
      const printer = printerOf(command, context);
      const { restoreCluster } = await clusters();
      const { genesis, leftOut, history, asksTokens, hasAuthority } = await restoreCluster({
        ...flags,
        file,
        recovery: await recoveryOf(flags),
      });
      const answer = {
        clusterId: genesis.clusterId,
        dataDir: flags.dataDir,
        leftOut,
        guardMembership: isGuarded(genesis),
        history: history && historyOf(history),
      };
      printer.value(answer, () => `cluster ${genesis.clusterId} is in ${flags.dataDir}`);
      if (printer.format !== 'table') return;
      printer.note(guardText(genesis));
      printer.note(
        answer.history === undefined ? `It has no history: it lacks ${historyParts}` : `History: ${historyText(answer.history)}`,
      );
      if (leftOut.length > 0) printer.note(`Not in the file: ${leftOut.join(', ')}. Store them again with \`quorate secret put\``);
      if (genesis.recovery === undefined)
        printer.note('It has no recovery keys, and can get none later. To have some, restore again with --recovery-keys');
      if (hasAuthority) printer.note(`It uses TLS with a new authority. Give clients ${flags.dataDir}/ca.pem`);
      if (asksTokens)
        printer.note(`It asks for new tokens. Once it runs: quorate token create --can admin --ttl 30d --data-dir ${flags.dataDir}`);
      printer.note(`Next: quorate start --data-dir ${flags.dataDir}`);
    },
  );
}

/** Downloads the state without the history. A node of 1.4.0 refuses the query, and sends no history anyway. */
const downloadState = ({ http, settings: { givenTimeoutMs } }: Session): Promise<AsyncIterable<Uint8Array>> =>
  http.download('/v1/snapshot?history=false', givenTimeoutMs).catch((error: unknown) => {
    if (error instanceof ApiError && error.status === 400) return http.download('/v1/snapshot', givenTimeoutMs);
    throw error;
  });

/** Replaces the usual advice to read locally, which a snapshot can't. */
function failSave(error: unknown): never {
  if (!(error instanceof ApiError) || (error.code !== 'no_quorum' && error.code !== 'no_leader')) throw error;
  throw new ApiError(
    error.code,
    'a snapshot needs a leader and a majority of the voters, and no node that was asked reaches them',
    error.status,
    {
      next: 'see `quorate status`; to keep what a node has without them, stop it and copy its data directory (docs/recovery.md)',
      cause: error,
    },
  );
}

export const isGuarded = ({ votes }: Genesis): boolean => votes?.guardMembership === true;

export const guardText = (genesis: Genesis): string =>
  `With 4 or more voters, changes of the voters need ${isGuarded(genesis) ? 'a certificate' : 'no certificate'}`;

interface Description extends Pick<SnapshotContents['header'], 'clusterId' | 'index' | 'term'> {
  readonly file: string;
  readonly bytes: number;
  readonly version: string;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly counts: SnapshotContents['counts'];
  /** As in the file's header, which names only parts of the state. */
  readonly leftOut: readonly string[];
  readonly historyLeftOut: boolean;
  readonly stateHash: string;
  readonly checksum: 'ok';
  readonly history: ReturnType<typeof historyOf> | undefined;
}

const historyOf = ({ records, gaps }: HistoryContents) => ({
  records,
  gaps: gaps.map(({ firstTs, lastTs }) => ({ from: new Date(firstTs).toISOString(), to: new Date(lastTs).toISOString() })),
});

const historyText = ({ records, gaps }: ReturnType<typeof historyOf>): string =>
  [`${records} records`, ...gaps.map(({ from, to }) => `a gap from ${from} to ${to}`)].join(', ');

/** Describes a snapshot file whose checksum is correct. */
async function describe(
  file: string,
  { header, counts, stateHash, historyTo }: SnapshotContents,
  history: HistoryContents | undefined,
): Promise<Description> {
  const { clusterId, index, term, version, configuration, leftOut = [] } = header;
  const { size } = await stat(file);
  const { voters, learners } = configuration;
  return {
    file,
    bytes: size,
    clusterId,
    index,
    term,
    version,
    voters,
    learners,
    counts,
    leftOut,
    historyLeftOut: history === undefined && historyTo > 0,
    stateHash,
    checksum: 'ok',
    history: history && historyOf(history),
  };
}

function textOf(description: Description): string {
  const { bytes, clusterId, index, term, voters, learners, counts, stateHash, checksum, history } = description;
  const leftOut = [...description.leftOut, ...(description.historyLeftOut ? [`history (${historyParts})`] : [])];
  const lines: readonly (readonly [string, unknown])[] = [
    ['cluster', clusterId],
    ['index', index],
    ['term', term],
    ['voters', voters.join(', ')],
    ...(learners.length === 0 ? [] : [['learners', learners.join(', ')] as const]),
    ...Object.entries(counts).map(([kind, count]) => [`records: ${kind}`, count] as const),
    ...(leftOut.length === 0 ? [] : [['left out', leftOut.join(', ')] as const]),
    ['not restored', 'tokens, members'],
    ...(history === undefined ? [] : [['history', historyText(history)] as const]),
    ['bytes', bytes],
    ['state', stateHash],
    ['checksum', checksum],
  ];
  const width = Math.max(...lines.map(([name]) => name.length)) + 2;
  return lines.map(([name, value]) => `${name.padEnd(width)}${String(value)}`).join('\n');
}
