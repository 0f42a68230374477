import { isIP } from 'node:net';
import { type Command, InvalidArgumentError } from 'commander';
import { regionOf, totalOf } from '../../src/placement/layout.ts';
import { list, port, wholeNumber } from '../cli/arguments.ts';
import { cellsOption } from '../cli/cells.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { type RecoveryFlags, recoveryOf, withRecoveryOptions } from '../cli/recovery-keys.ts';
import { type RegionFlags, type RegionPlan, regionPlanOf, textOfLayout, withRegionOptions } from '../cli/regions.ts';
import { printerOf } from '../cli/session.ts';
import type { GlobalFlags } from '../cli/settings.ts';

interface InitFlags extends RegionFlags, RecoveryFlags {
  readonly dir?: string;
  readonly cells?: number;
  readonly hosts?: readonly string[];
  readonly release?: string;
  readonly domain?: string;
  readonly httpPort: number;
  readonly peerPort: number;
}

export const guardMembershipHelp = 'require a certificate to change voters once there are 4 or more (default with 4 or more nodes)';
export const noGuardMembershipHelp = 'let voters change without a certificate (default with fewer than 4 nodes)';

/** For commander: names or IP addresses of different machines. */
function hostList(text: string): readonly string[] {
  const hosts = list(text.toLowerCase());
  const isHost = (host: string): boolean => (isIP(host) !== 0 || /^[a-z\d][\w.-]*$/.test(host)) && host !== '0.0.0.0' && host !== '::';
  if (new Set(hosts).size < hosts.length || !hosts.every(isHost))
    throw new InvalidArgumentError('Expected different host names or IP addresses without ports, such as 10.0.0.1,10.0.0.2,db3.');
  return hosts;
}

function domainName(text: string): string {
  if (text.length > 120 || !/^[a-z\d][a-z\d-]*(\.[a-z\d][a-z\d-]*)*$/.test(text))
    throw new InvalidArgumentError('Expected a domain of up to 120 characters in small letters, such as nodes.example.org.');
  return text;
}

/** `cluster init`. */
export function addClusterCommands(program: Command, context: Context): void {
  const cluster = program.command('cluster').description('create a cluster');
  const init = cluster
    .command('init')
    .description('create the genesis of a cluster and a data directory for each node; with -o k8s-secret, print a Secret instead')
    .addHelpText('after', example('quorate cluster init --nodes 3 --dir cluster'))
    .optionsGroup('Size and regions:')
    .option('--nodes <n>', 'number of nodes (required, except with --regions)', wholeNumber(1, 99));
  withRegionOptions(init)
    .option(...cellsOption)
    .optionsGroup('Directory and addresses:')
    .option('--dir <dir>', 'new or empty directory (required, except with -o k8s-secret)')
    .option('--hosts <hosts>', 'comma-separated machine of each node; all then have the same ports, ask for tokens and use TLS', hostList)
    .option('--http-port <port>', 'client port of the first node; the others use the next ones', port, 7401)
    .option('--peer-port <port>', 'peer port of the first node; the others use the next ones', port, 7501)
    .optionsGroup('Kubernetes:')
    .option('--release <name>', 'with -o k8s-secret: name of the Helm release, and so of the Secret (default quorate)')
    .option('--domain <domain>', "with -o k8s-secret: the chart's value domain, for regions in several clusters of Kubernetes", domainName)
    .optionsGroup('Security:')
    .option('--guard-membership', guardMembershipHelp)
    .option('--no-guard-membership', noGuardMembershipHelp);
  withRecoveryOptions(init).action(async (flags: InitFlags, command: Command) => {
    const regions = regionPlanOf(flags);
    const nodes = regions === undefined ? flags.nodes : totalOf(regions.nodes);
    if (nodes === undefined) throw usageError('the number of nodes is not given', 'set --nodes or --regions');
    if (command.optsWithGlobals<GlobalFlags>().output?.toLowerCase() === 'k8s-secret')
      return context.out(await secretOf(flags, nodes, regions));
    const { dir, release, ...plan } = { ...flags, nodes, regions, recovery: await recoveryOf(flags) };
    const printer = printerOf(command, context);
    if (dir === undefined) throw usageError('no directory is given', 'set --dir');
    if ((release ?? flags.domain) !== undefined)
      throw usageError(`--${release === undefined ? 'domain' : 'release'} needs -o k8s-secret`, 'add that, or leave it out');
    if (plan.hosts !== undefined && plan.hosts.length !== plan.nodes)
      throw usageError(`--hosts names ${plan.hosts.length} machines for ${plan.nodes} nodes`, 'name one for each node');
    const { initCells } = await import('../node/genesis.ts');
    const geneses = await initCells({ ...plan, directory: dir });
    const members = geneses.flatMap((genesis, cell) => genesis.members.map((member) => ({ ...member, cell })));
    const inCells = (text: string): readonly string[] => (geneses.length === 1 ? [] : [text]);
    const placed = <T>(...cells: readonly T[]): readonly T[] => (regions === undefined ? [] : cells);
    const value = geneses.length === 1 ? geneses[0] : { cells: geneses };
    printer.rows(value, members, ['NODE', ...inCells('CELL'), ...placed('REGION', 'ROLE'), 'HTTP', 'PEER', 'ID'], (member) => [
      member.name,
      ...inCells(String(member.cell)),
      ...placed(regionOf(member), member.voter === false ? 'spare' : 'voter'),
      member.http,
      member.peer,
      member.nodeId,
    ]);
    if (printer.format === 'table' && regions !== undefined) printer.note(`Layout: ${textOfLayout(regions.layout)}`);
    if (printer.format === 'table' && plan.hosts !== undefined)
      printer.note(`Clients need: export QUORATE_CA=${dir}/ca.pem QUORATE_TOKEN_FILE=${dir}/admin.token`);
    const copy = plan.hosts === undefined ? '' : "move each node's directory to its machine, and there: ";
    if (printer.format === 'table') printer.note(`Next: ${copy}quorate start --data-dir ${dir}/node-1`);
    return undefined;
  });
}

async function secretOf(flags: InitFlags, nodes: number, regions: RegionPlan | undefined): Promise<string> {
  const { release = 'quorate', domain, cells, httpPort, peerPort, guardMembership, dir, hosts } = flags;
  if (dir !== undefined || hosts !== undefined || httpPort !== 7401 || peerPort !== 7501)
    throw usageError('-o k8s-secret writes no directory, and the chart sets hosts and ports', 'leave out --dir, --hosts and the ports');
  const { k8sSecret } = await import('../node/k8s-secret.ts');
  return await k8sSecret({ release, domain, nodes, cells, guardMembership, regions, recovery: await recoveryOf(flags) });
}
