import { resolve } from 'node:path';
import type { Command } from 'commander';
import { canTellOwners } from '../../src/api/port/socket-owners.ts';
import { devDirectory } from '../../src/client/contexts/cluster-choice.ts';
import { counted } from '../../src/core/text.ts';
import { regionOf } from '../../src/placement/layout.ts';
import { duration, port, wholeNumber } from '../cli/arguments.ts';
import { cellsOption } from '../cli/cells.ts';
import type { Context } from '../cli/context.ts';
import { interrupted, usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { adminTokenFile } from '../cli/operator-token.ts';
import { visible } from '../cli/output.ts';
import { type RegionFlags, regionPlanOf, withRegionOptions } from '../cli/regions.ts';
import { openSession, printerOf } from '../cli/session.ts';
import type { DevCluster } from '../dev/dev-cluster.ts';
import { guardMembershipHelp, noGuardMembershipHelp } from './cluster.ts';

interface DirFlags {
  readonly dir: string;
}

interface LogFlags extends DirFlags {
  readonly follow?: boolean;
  readonly lines: number;
}

interface UpFlags extends DirFlags, RegionFlags {
  readonly rtt?: number;
  readonly cells?: number;
  readonly httpPort?: number;
  readonly peerPort?: number;
  readonly heartbeat?: number;
  readonly electionTimeout?: number;
  readonly votesAutoApprove?: string;
  readonly traceSample?: string;
  readonly notifyUrl?: string;
  readonly allowChaos?: boolean;
  readonly detach?: boolean;
}

const nodeArgument = [
  '<node>',
  'number or name of the node: 1 or node-1',
  (text: string): number => wholeNumber(1, 99)(text.replace(/^node-/, '')),
] as const;

const dirOption = ['--dir <dir>', 'directory of the cluster', devDirectory] as const;

function addUp(dev: Command, open: (dir: string) => Promise<DevCluster>, context: Context): void {
  const upCommand = dev
    .command('up')
    .description('start a cluster; Ctrl-C stops it')
    .addHelpText('after', example('quorate dev up --nodes 3 --detach'))
    .optionsGroup('The cluster:')
    .option('--nodes <n>', 'number of nodes (default: those of the cluster in the directory, else 3)', wholeNumber(1, 99))
    .option('--detach', 'run in the background')
    .option(...dirOption)
    .option('--allow-chaos', 'let `quorate chaos` put faults on the nodes');
  withRegionOptions(upCommand.optionsGroup('Regions and cells:'))
    .option('--rtt <duration>', 'delay the frames between nodes of different regions, so that a round trip takes this long', duration)
    .option(...cellsOption)
    .optionsGroup('Ports and timing:')
    .option('--http-port <port>', 'client port of the first node (default 7401)', port)
    .option('--peer-port <port>', 'peer port of the first node (default 7501)', port)
    .option('--heartbeat <duration>', "interval of the leader's heartbeats (default 100ms)", duration)
    .option('--election-timeout <duration>', 'time without a heartbeat until an election (default 1s)', duration)
    .optionsGroup('Votes:')
    .option(
      '--votes-auto-approve <kinds>',
      'comma-separated kinds of votes to approve automatically; * for all but guarded ones (with --regions: autopilot)',
    )
    .optionsGroup('Traces and notifications:')
    .option('--trace-sample <shares>', 'share of the traces of each class that is sent to OTEL_EXPORTER_OTLP_ENDPOINT, such as task=1')
    .option('--notify-url <url>', 'gets a signed POST for each new item that waits for a person')
    .optionsGroup('Votes:')
    .option('--guard-membership', guardMembershipHelp)
    .option('--no-guard-membership', noGuardMembershipHelp);
  upCommand.action(async (flags: UpFlags, command: Command) => up(await open(flags.dir), flags, command, context));
}

/** `dev up`, `down`, `status`, `logs`, `kill`, `restart`, `pause`, `resume`, `partition`, `heal`. */
export function addDevCommands(program: Command, context: Context): void {
  const dev = program.command('dev').description('a cluster on this machine for development');
  const open = async (dir: string): Promise<DevCluster> => {
    const { DevCluster: Cluster } = await import('../dev/dev-cluster.ts');
    return new Cluster(dir, context.executable, context.interrupt);
  };
  const devCommand: DevCommand = (name, description) =>
    dev
      .command(name)
      .description(description)
      .option(...dirOption);

  addUp(dev, open, context);

  devCommand('down', 'stop all nodes')
    .addHelpText('after', example('quorate dev down'))
    .action(async ({ dir }: DirFlags, command: Command) => {
      const stopped = await (await open(dir)).down();
      printerOf(command, context).value({ stopped }, () => (stopped === 0 ? 'no node was running' : `stopped ${counted(stopped, 'node')}`));
    });

  addLooking(devCommand, open, context);

  const nodeCommand = (
    name: string,
    description: string,
    commandLine: string,
    done: string,
    act: (cluster: DevCluster, number: number) => Promise<string>,
  ): void => {
    devCommand(name, description)
      .argument(...nodeArgument)
      .addHelpText('after', example(commandLine))
      .action(async (number: number, { dir }: DirFlags, command: Command) => {
        const node = await act(await open(dir), number);
        printerOf(command, context).value({ node, done }, () => `${node} ${done}`);
      });
  };
  nodeCommand('kill', 'kill a node (SIGKILL)', 'quorate dev kill 1', 'killed', (cluster, number) => cluster.kill(number));
  nodeCommand('restart', 'restart a node', 'quorate dev restart 1', 'started', (cluster, number) => cluster.restart(number));
  nodeCommand('pause', "freeze a node's process (SIGSTOP)", 'quorate dev pause 2', 'paused', (cluster, number) =>
    cluster.signal(number, 'SIGSTOP'),
  );
  nodeCommand('resume', 'continue a frozen process (SIGCONT)', 'quorate dev resume 2', 'resumed', (cluster, number) =>
    cluster.signal(number, 'SIGCONT'),
  );

  devCommand('partition', "cut links between groups such as 1,2/3,4,5, or in one direction such as '1>2'")
    .argument('<links>', "1,2/3,4,5 or '1>2'")
    .addHelpText('after', example('quorate dev partition 1,2/3,4,5'))
    .action(async (links: string, { dir }: DirFlags, command: Command) => {
      const nodes = await (await open(dir)).partition(links);
      printerOf(command, context).value(
        { nodes, links },
        () => `the partition ${links} is in place; \`quorate dev heal\` restores the links`,
      );
    });

  devCommand('heal', 'restore all links')
    .addHelpText('after', example('quorate dev heal'))
    .action(async ({ dir }: DirFlags, command: Command) => {
      const nodes = await (await open(dir)).partition(undefined);
      printerOf(command, context).value({ nodes }, () => 'all links are restored');
    });
}

type DevCommand = (name: string, description: string) => Command;

/** `dev status`, `logs`. */
function addLooking(devCommand: DevCommand, open: (dir: string) => Promise<DevCluster>, context: Context): void {
  devCommand('status', 'show the nodes and their processes')
    .addHelpText('after', example('quorate dev status'))
    .action(async ({ dir }: DirFlags, command: Command) => {
      const nodes = await (await open(dir)).nodes();
      printerOf(command, context).rows({ nodes }, nodes, ['NODE', 'PROCESS', 'PID', 'URL', 'ROLE', 'TERM'], (node) => [
        node.name,
        node.process,
        String(node.pid ?? '-'),
        node.http,
        node.role ?? '-',
        String(node.term ?? '-'),
      ]);
    });

  devCommand('logs', "print the end of a node's log")
    .argument(...nodeArgument)
    .option('-f, --follow', 'keep printing new lines until Ctrl-C')
    .option('--lines <n>', 'number of lines', wholeNumber(0, 1_000_000), 100)
    .addHelpText('after', example('quorate dev logs 2 --follow'))
    .action(async (number: number, { dir, follow = false, lines }: LogFlags) => {
      const path = await (await open(dir)).logOf(number);
      const { tail } = await import('../cli/tail.ts');
      for await (const text of tail(path, { lines, follow }, context.interrupt)) context.out(visible(text, '\n\t'));
      if (context.interrupt.aborted) throw interrupted();
    });
}

async function up(cluster: DevCluster, flags: UpFlags, command: Command, context: Context): Promise<void> {
  const printer = printerOf(command, context);
  const { nodes, httpPort, peerPort, heartbeat, electionTimeout, guardMembership, detach = false } = flags;
  // Regions come with spares, and are made to watch the cluster heal.
  const { votesAutoApprove = flags.regions === undefined ? undefined : 'autopilot,spare:*' } = flags;
  const startFlags = [
    ...(heartbeat === undefined ? [] : ['--heartbeat', `${heartbeat}ms`]),
    ...(electionTimeout === undefined ? [] : ['--election-timeout', `${electionTimeout}ms`]),
    ...(votesAutoApprove === undefined ? [] : ['--votes-auto-approve', votesAutoApprove]),
    ...(flags.traceSample === undefined ? [] : ['--trace-sample', flags.traceSample]),
    ...(flags.allowChaos === true ? ['--allow-chaos', 'true'] : []),
  ];
  const { rtt: rttMs } = flags;
  // An election takes two round trips, and must end before the next begins.
  if (rttMs !== undefined && 3 * rttMs > (electionTimeout ?? 1000))
    throw usageError(`no leader would last with a round trip of ${rttMs} ms`, `add --election-timeout ${10 * rttMs}ms, ten round trips`);
  const statuses = await cluster.up({
    nodes,
    cells: flags.cells,
    httpPort,
    peerPort,
    guardMembership,
    regions: regionPlanOf(flags),
    rttMs,
    startFlags,
    notifyUrl: flags.notifyUrl,
    detach,
  });
  const rows = statuses.map(({ name, nodeId, role, term, members, cell }) => {
    const own = members.find((member) => member.nodeId === nodeId);
    const region = regionOf(own ?? {});
    return {
      name,
      url: own?.http ?? '',
      role: own?.spare === true && !own.voter ? 'spare' : role,
      term,
      ...(region !== '' && { region }),
      ...(cell && { cell: cell.number }),
    };
  });
  const placed = (cell: string): readonly string[] => (rows.some(({ region }) => region !== undefined) ? [cell] : []);
  const inCells = (text: string): readonly string[] => (rows[0]?.cell === undefined ? [] : [text]);
  const heads = ['NODE', ...inCells('CELL'), ...placed('REGION'), 'URL', 'ROLE', 'TERM'];
  printer.rows({ nodes: rows }, rows, heads, ({ name, cell, region = '-', url, role, term }) => [
    name,
    ...inCells(String(cell)),
    ...placed(region),
    url,
    role,
    String(term),
  ]);
  const first = rows[0]?.url ?? '';
  const { settings, cluster: asked } = openSession(command, context);
  const isDefault = settings.endpoints.includes(first);
  if (!isDefault && asked.context !== undefined) {
    const variable = flags.dir === devDirectory ? 'QUORATE_CONTEXT=dev' : `QUORATE_ENDPOINTS=${first}`;
    printer.note(`Commands and programs ask the context ${asked.context}, not this cluster. For this shell: export ${variable}`);
  }
  if (!isDefault && !canTellOwners())
    printer.note(`Its nodes ask for a token. For this shell: export QUORATE_TOKEN_FILE=${resolve(flags.dir, adminTokenFile)}`);
  if (printer.format === 'table') printer.note(`Next: quorate status${isDefault ? '' : ` --endpoints ${first}`}`);
  if (printer.format === 'table') printer.note(`Dashboard: ${canTellOwners() ? `${first}/ui/` : 'quorate ui'}`);
  if (detach) return;
  if (printer.format === 'table') printer.note('Ctrl-C stops the cluster.');
  await cluster.untilDown();
  await cluster.down();
  if (context.interrupt.aborted && context.interrupt.reason === 'SIGINT') throw interrupted();
}
