import { type Command, Option } from 'commander';
import * as z from 'zod';
import { hasAutoRole } from '../../src/placement/auto-roles.ts';
import { type Located, regionOf, zoneOf } from '../../src/placement/layout.ts';
import { machineOf } from '../../src/placement/machines.ts';
import { type Status, statusSchema } from '../cli/answers/status.ts';
import { duration } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { ApiError, type CliHttp, pause } from '../cli/http.ts';
import { isOfThisMachine } from '../cli/operator-token.ts';
import { openSession, type Session } from '../cli/session.ts';
import { cellHealth, statusOfCells } from '../doctor/cell-checks.ts';
import { chaosOf, type Check, damageOf, failOn, healthChecks, namesRemark, remarkOf, stateDivergence } from '../doctor/cluster-checks.ts';
import { type MemberView, viewsOf } from '../doctor/member-view.ts';
import { withoutTls } from '../doctor/security-checks.ts';
import { awaitingThird, surveyMachines } from '../doctor/tolerance.ts';
import { upgradeChecks } from '../doctor/upgrade-checks.ts';
import { installationChecks } from '../machine/installation-checks.ts';
import { isOwnCluster } from '../machine/own-context.ts';

const probes = ['live', 'ready'] as const;
type Probe = (typeof probes)[number];

interface StatusFlags {
  readonly check?: boolean | Probe;
  readonly wait?: number;
}

/** `status`. */
export function addStatusCommands(program: Command, context: Context): void {
  program
    .command('status')
    .description('show members, roles, leader, term, commit index and health')
    .addOption(
      new Option(
        '--check [probe]',
        'exit 4 without a leader or quorum, 8 if a member is down or unreachable; with a probe, exit 4 unless the node is live or ready',
      ).choices(probes),
    )
    .option('--wait <duration>', 'wait up to this long for a healthy cluster, or for the probe; implies --check', duration)
    .addHelpText('after', example('quorate status --wait 30s'))
    .action(async ({ check = false, wait }: StatusFlags, command: Command) => {
      const session = openSession(command, context);
      const endMs = wait === undefined ? undefined : performance.now() + wait;
      if (typeof check === 'string') return await probe(session, check, endMs);
      if (endMs !== undefined) await waitUntilHealthy(session, endMs);
      const found = await lookAt(session, endMs).catch(failSilent);
      showStatus(session, found);
      for (const due of await dueSteps(found, session)) session.printer.note(remarkOf(due));
      if (check || wait !== undefined) failOn(await allChecks(found, session));
      return undefined;
    });
}

/** For `catch`: a node that hangs is as unavailable as one that is dead. */
function failSilent(error: unknown): never {
  if (!(error instanceof ApiError) || error.code !== 'timeout' || error.status !== 0) throw error;
  throw new CliError(exitCodes.unavailable, error.message, 'run `quorate doctor`, or name other nodes with --endpoints', { cause: error });
}

const lookMs = 500;
/** The time that a node has for an answer when the wait is over. */
const lastLookMs = 2000;

/** The time limit of a request to so many nodes, so that one that hangs doesn't prolong the wait by `--timeout`. */
const limitOf = ({ settings }: Session, endMs = Infinity, nodes = settings.endpoints.length): { readonly timeoutMs: number } => ({
  timeoutMs: Math.min(settings.timeoutMs, Math.max(endMs - performance.now(), nodes * lastLookMs)),
});

/**
 * Asks a node about itself, which needs no token. With several endpoints, one that passes is enough.
 *
 * @throws CliError if none has passed by `endMs`, or without it at the first attempt.
 */
async function probe(session: Session, check: Probe, endMs: number | undefined): Promise<void> {
  const { printer, context } = session;
  const ports = await portsToProbe(session);
  for (;;) {
    const failures: string[] = [];
    for (const { url, http } of ports) {
      try {
        return printer.value(await http.request('GET', `/${check}z`, limitOf(session, endMs, 1)), () => `${url} is ${check}`);
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        failures.push(`${url} is not ${check}: ${error.message}`);
      }
    }
    if (endMs === undefined || performance.now() >= endMs)
      throw new CliError(exitCodes.unavailable, failures.join('; '), 'run `quorate doctor`');
    await pause(Math.min(lookMs, endMs - performance.now()), context.interrupt);
  }
}

/** A service has its node in QUORATE_DATA_DIR. That node's settings tell the scheme, which TLS changes. */
async function portsToProbe({ at, settings, cluster, context }: Session): Promise<readonly { url: string; http: CliHttp }[]> {
  const named = settings.endpoints.map((url) => ({ url, http: at(url) }));
  const dataDir = context.env['QUORATE_DATA_DIR'];
  const own = dataDir ? await (await import('../node/own-port.ts')).ownPort(dataDir, context) : undefined;
  if (own === undefined || cluster.from === '--endpoints') return named;
  const isNamed = named.some(({ url }) => new URL(url).port === new URL(own.url).port && isOfThisMachine(url));
  return cluster.from === 'default' || isNamed ? [own, ...named] : named;
}

/** Returns when the cluster is healthy or the time is over. @throws CliError if the nodes refuse the token. */
async function waitUntilHealthy(session: Session, endMs: number): Promise<void> {
  const { interrupt } = session.context;
  while (!interrupt.aborted && performance.now() < endMs) {
    try {
      if ((await allChecks(await lookAt(session, endMs), session)).every(({ ok }) => ok)) return;
    } catch (error) {
      // Otherwise no node answers yet.
      if (error instanceof CliError && error.exitCode === exitCodes.denied) throw error;
    }
    await pause(Math.min(lookMs, endMs - performance.now()), interrupt);
  }
}

function healthOf({ status, misplaced, voter, isStarting, wantsToken, hasUnknownName, tlsRefusal, labels }: MemberView): string {
  if (status?.disk.isHung === true) return "disk doesn't answer";
  if (status?.isDraining === true) return 'draining';
  // A node that has just joined can't tell yet that it had nothing to lose.
  if (status !== undefined && status.lost !== null) return voter ? `lost its ${status.lost}` : 'catching up';
  if (status?.isCatchingUp === true && status.partition.state === 'healthy') return 'catching up';
  if (status?.disk.isShort === true && status.partition.state === 'healthy') return 'low disk space';
  if (status !== undefined) return status.partition.state;
  if (isStarting === true) return 'starting';
  if (tlsRefusal !== undefined) return 'TLS fails';
  if (hasUnknownName === true) return 'runs; its name is unknown here';
  if (wantsToken === true) return hasAutoRole({ labels }) ? 'runs' : 'runs; name it in --endpoints for more';
  return misplaced === undefined ? 'no answer' : 'no answer as member';
}

interface Found {
  readonly answer: unknown;
  readonly status: Status;
  readonly views: readonly MemberView[];
  /** None if the cluster has no cells, or one is named with `--cell`. */
  readonly cells: readonly (Status | undefined)[];
}

async function lookAt(session: Session, endMs: number | undefined): Promise<Found> {
  const { http } = session;
  const answer = await http.request('GET', '/v1/status', limitOf(session, endMs));
  const status = statusSchema.parse(answer);
  const of = http.cell === undefined ? (status.cell?.of ?? 0) : 0;
  // Time for two nodes, because the first one of a cell may hang.
  const [views, cells] = await Promise.all([viewsOf(status, session), statusOfCells(http, of, limitOf(session, endMs, 2))]);
  return { answer, status, views, cells };
}

/** The remaining steps of an upgrade: in the cluster, and on this machine if it is one of the cluster. */
const dueSteps = async ({ status }: Found, { http, cluster, context }: Session): Promise<readonly Check[]> => [
  ...(isOwnCluster(cluster, context.env) ? await installationChecks(context) : []),
  ...(await upgradeChecks(status, http)),
];

const allChecks = async ({ status, views, cells }: Found, session: Session): Promise<readonly Check[]> => [
  ...healthChecks(status, views),
  ...(await cellHealth(status.cell?.number ?? 0, cells, session)),
];

function showStatus({ printer }: Session, { answer, status, views, cells }: Found): void {
  const checks = healthChecks(status, views);
  const rows = views.map(({ status: own, misplaced, isStarting, wantsToken, hasUnknownName, tlsRefusal, ...member }) => ({
    ...member,
    machine: machineOf(member, views),
    role: !member.voter && member.spare === true ? 'spare' : (own?.role ?? (member.voter ? 'voter' : 'learner')),
    health: healthOf({ status: own, misplaced, isStarting, wantsToken, hasUnknownName, tlsRefusal, ...member }),
    term: own?.term,
    commitIndex: own?.commitIndex,
    appliedIndex: own?.appliedIndex,
  }));
  const { losses, critical, verdict } = surveyMachines(views);
  const remark = namesRemark(views);
  if (remark !== undefined) printer.note(remark);
  if (printer.format !== 'table') {
    printer.value({ ...z.looseObject({}).parse(answer), nodes: rows, machineTolerance: { losses, critical } }, () => '');
    return;
  }
  const leader = status.members.find(({ nodeId }) => nodeId === status.leader?.nodeId);
  printer.line(
    `cluster ${status.clusterId}${status.cell === undefined ? '' : `   cell ${status.cell.number} of ${status.cell.of}`}   leader ${leader?.name ?? 'none'}   term ${status.term}   commit ${status.commitIndex}   ${status.partition.state}   (as ${status.name} sees it)`,
  );
  const worst = checks.find(({ ok, exitCode }) => !ok && exitCode === exitCodes.unavailable);
  if (worst !== undefined) printer.line(printer.colors.red([worst.detail, worst.next].join(': ')));
  const removal = checks.find(({ name, ok }) => name === 'member' && !ok);
  if (removal !== undefined) printer.line(printer.colors.red(`${removal.detail}: stop it`));
  for (const { name, status: own } of views) {
    const divergence = own?.logChain.divergence ?? undefined;
    if (divergence !== undefined) printer.line(printer.colors.red(`${name}: RAFT_DIVERGENCE: ${divergence.detail}`));
  }
  for (const damage of views.flatMap((view) => damageOf(view) ?? [])) printer.line(printer.colors.red(damage));
  for (const view of views) {
    const detail = stateDivergence(view, status);
    if (detail !== undefined) printer.line(printer.colors.red(`STATE_DIVERGENCE: ${detail}`));
  }
  for (const faults of views.flatMap((view) => chaosOf(view) ?? [])) printer.line(printer.colors.yellow(`CHAOS on ${faults}`));
  const unencrypted = withoutTls(views);
  if (unencrypted !== undefined) printer.line(printer.colors.yellow(unencrypted));
  const text = (value: number | undefined): string => String(value ?? '-');
  const placeOf = (member: Located): string => [regionOf(member) || '-', zoneOf(member)].filter((part) => part !== '').join('/');
  const placed = (cell: string): readonly string[] => (rows.some((row) => placeOf(row) !== '-') ? [cell] : []);
  printer.rows(answer, rows, ['NODE', ...placed('REGION/ZONE'), 'HTTP', 'ROLE', 'TERM', 'COMMIT', 'APPLIED', 'HEALTH'], (row) => [
    row.name,
    ...placed(placeOf(row)),
    row.http,
    row.role,
    text(row.term),
    text(row.commitIndex),
    text(row.appliedIndex),
    /answer|^lost|^low/.test(row.health) ? printer.colors.red(row.health) : row.health,
  ]);
  if (verdict !== undefined) printer.line([verdict, awaitingThird(views) ?? []].flat().join('; '));
  showOtherCells(status.cell?.number, cells, printer);
}

function showOtherCells(own: number | undefined, cells: Found['cells'], printer: Session['printer']): void {
  for (const [cell, status] of cells.entries()) {
    if (cell === own) continue;
    const leader = status?.members.find(({ nodeId }) => nodeId === status.leader?.nodeId)?.name;
    const facts = status && `leader ${leader ?? 'none'}   term ${status.term}   commit ${status.commitIndex}   ${status.partition.state}`;
    const line = `cell ${cell}   ${facts ?? 'does not answer'}   (quorate status --cell ${cell})`;
    printer.line(leader === undefined ? printer.colors.red(line) : line);
  }
}
