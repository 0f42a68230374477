import { majority } from '../../src/core/quorum.ts';
import { counted } from '../../src/core/text.ts';
import type { Status } from '../cli/answers/status.ts';
import { CliError, type ExitCode, exitCodes } from '../cli/errors.ts';
import { outsideRemark } from '../cli/member-names.ts';
import { quoted } from '../cli/suggestions.ts';
import { largePacketsHint } from './large-packets.ts';
import { isUnchecked, lostStores, type MemberView, turnoutOf } from './member-view.ts';
import { awaitingThird, surveyMachines } from './tolerance.ts';

export const allAnswer = (count: number): string => (count === 1 ? 'the only one answers' : `all ${count} answer`);

/** Result of one check. */
export interface Check {
  readonly name: string;
  readonly ok: boolean;
  readonly detail: string;
  /** The next step if the check failed. */
  readonly next?: string;
  /** Exit code of this failure, if it has its own. */
  readonly exitCode?: ExitCode;
}

/** @throws CliError for the first failed check, with `code` if given. Checks with their own exit code come first. */
export function failOn(checks: readonly Check[], code?: ExitCode): void {
  const failed = checks.filter(({ ok }) => !ok);
  const worst = failed.find(({ exitCode }) => exitCode !== undefined) ?? failed[0];
  if (worst !== undefined) throw new CliError(code ?? worst.exitCode ?? exitCodes.unhealthy, worst.detail, worst.next);
}

/** Describes the differing states that a member reports, with the names of the nodes. */
export function stateDivergence({ name, status }: MemberView, { members }: Status): string | undefined {
  const { index, differing = [] } = status?.audit ?? {};
  if (differing.length === 0) return undefined;
  const others = differing.map((id) => members.find(({ nodeId }) => nodeId === id)?.name ?? id);
  return `the state of ${name} differs from that of ${others.join(', ')} at index ${index}`;
}

/** Describes the damage that a member has found on its disk. */
export function damageOf({ name, status }: MemberView): string | undefined {
  const { damage, damagedStores = 0 } = status?.disk ?? {};
  if (typeof damage === 'string') return `the store of ${name} is damaged: ${damage}`;
  return damagedStores === 0
    ? undefined
    : `${name} has replaced ${damagedStores === 1 ? 'a damaged store' : `${damagedStores} damaged stores`}`;
}

const megabytes = (bytes: number): string => `${Math.floor(bytes / 2 ** 20)} MB`;

const roomOf = ({ disk: { freeBytes, neededBytes } }: Status): string =>
  typeof freeBytes === 'number' && neededBytes !== undefined ? ` (${megabytes(freeBytes)} free, ${megabytes(neededBytes)} needed)` : '';

function disksCheck(views: readonly MemberView[]): Check {
  const hung = views.flatMap(({ name, status }) => (status?.disk.isHung === true ? name : []));
  const short = views.flatMap(({ name, status }) => (status?.disk.isShort === true ? `${name}${roomOf(status)}` : []));
  if (hung.length > 0)
    return {
      name: 'disks',
      ok: false,
      detail: `the disk doesn't answer on ${hung.join(', ')}`,
      next: 'see docs/operations.md, "SlowDisk"',
    };
  return {
    name: 'disks',
    ok: short.length === 0,
    detail: short.length === 0 ? 'all members that answer have free disk space' : `low disk space on ${short.join(', ')}`,
    next: 'delete keys, or enlarge the disk; see docs/operations.md, "When a disk fills up"',
  };
}

export const faultsOf = (faults: Status['chaos']['faults']): string =>
  faults.map(({ detail, leftMs }) => (leftMs === null ? detail : `${detail}, for up to ${Math.ceil(leftMs / 1000)} s more`)).join('; ');

/** Describes the faults that were put on a member on purpose. */
export const chaosOf = ({ name, status }: MemberView): string | undefined =>
  status === undefined || status.chaos.faults.length === 0 ? undefined : `${name}: ${faultsOf(status.chaos.faults)}`;

/** A check only while there are such faults. */
export function chaosChecks(views: readonly MemberView[]): readonly Check[] {
  const faults = views.flatMap((view) => chaosOf(view) ?? []);
  if (faults.length === 0) return [];
  return [
    { name: 'chaos', ok: false, detail: faults.join('; '), next: 'these faults are on purpose; `quorate chaos stop` takes them back' },
  ];
}

/** Checks whether the cluster serves clients and whether all members are healthy. */
export function healthChecks(asked: Status, views: readonly MemberView[]): readonly Check[] {
  const removal = missedRemoval(asked, views);
  if (removal !== undefined) return [{ name: 'member', ok: false, detail: removal, next: stopIt }];
  return [...serviceChecks(asked, views), ...memberChecks(asked, views), ...readyChecks(views), ...drainChecks(views)];
}

const stopIt = 'stop it, and name another node with --endpoints';

/** A node believes in its removal only if enough of the voters that it knows say so. They may have left too. */
export function missedRemoval(asked: Status, views: readonly MemberView[]): string | undefined {
  const isIn = ({ members }: Status): boolean => members.some(({ nodeId }) => nodeId === asked.nodeId);
  if (asked.removed || asked.leader !== null || !isIn(asked)) return undefined;
  const other = views.find(({ status }) => status && canChangeMembers(status) && status.appliedIndex > asked.appliedIndex && !isIn(status));
  return other && `${asked.name} was removed from the cluster, says ${other.name}`;
}

/** A check only while a member catches up with its leader. The cluster can't count on it yet. */
function readyChecks(views: readonly MemberView[]): readonly Check[] {
  const names = views.flatMap(({ name, status }) => (status?.isCatchingUp === true && status.leader !== null ? name : []));
  if (names.length === 0) return [];
  return [{ name: 'ready', ok: false, detail: `catching up: ${names.join(', ')}`, next: 'wait, and stop no other node meanwhile' }];
}

/** A check only while a member is draining. It still answers and votes, but not for long. */
function drainChecks(views: readonly MemberView[]): readonly Check[] {
  const names = views.flatMap(({ name, status }) => (status?.isDraining === true ? name : []));
  if (names.length === 0) return [];
  return [
    {
      name: 'drains',
      ok: false,
      detail: `draining, and about to stop: ${names.join(', ')}`,
      next: 'stop no other node before they are back',
    },
  ];
}

const isCutOff = ({ partition }: Status): boolean => partition.state === 'minority' || partition.state === 'no_quorum';

/** A change of the members needs a leader with a majority. */
export const canChangeMembers = (status: Status): boolean => status.leader !== null && !isCutOff(status);

/** Says what to do if only the asked node is cut off. Then no majority is lost, and `dr promote` would be a mistake. */
function majorityElsewhere(asked: Status, views: readonly MemberView[]): string | undefined {
  const leader = isCutOff(asked) ? views.find(({ status }) => status?.role === 'leader' && !isCutOff(status)) : undefined;
  return (
    leader && `${leader.name} leads the others: restore the links of ${asked.name}; until then, name ${leader.name} first in --endpoints`
  );
}

/** A voter that missed a joining refuses the new node, until a voter that it knows tells it. All those may be gone. */
function missedJoining(asked: Status, views: readonly MemberView[]): string | undefined {
  const own = asked.members.find(({ nodeId }) => nodeId === asked.nodeId);
  if (own === undefined || asked.leader !== null) return undefined;
  const hasMissed = ({ appliedIndex, members }: Status): boolean =>
    appliedIndex < asked.appliedIndex && members.every(({ nodeId }) => nodeId !== asked.nodeId);
  const name = views.find(({ voter, status }) => voter && status !== undefined && hasMissed(status))?.name;
  return name && `${name} has missed that ${asked.name} joined: restart ${name} with \`--join ${quoted(own.http)}\`, without a token`;
}

/** If a majority answers this command, the voters run, and only their links are at fault. */
function quorumAdvice(views: readonly MemberView[]): string {
  const voters = views.filter(({ voter }) => voter);
  return voters.filter(({ status }) => status !== undefined).length >= majority(voters.length)
    ? 'the network is split: restore the links between the sides that `quorate partition status` shows'
    : 'restart the nodes that do not answer; if they are gone for good, see docs/operations.md, "When a majority is lost"';
}

/** Checks whether the cluster serves, as far as the asked node knows. */
function serviceChecks(asked: Status, views: readonly MemberView[]): readonly Check[] {
  const leader = asked.members.find(({ nodeId }) => nodeId === asked.leader?.nodeId);
  const lost = lostStores(asked, views);
  const elsewhere = majorityElsewhere(asked, views) ?? missedJoining(asked, views);
  const member: Check = {
    name: 'member',
    ok: !asked.removed,
    detail: asked.removed ? `${asked.name} was removed from the cluster` : `${asked.name} is a member`,
    next: stopIt,
  };
  // It reaches no majority and knows no leader because it was removed. That says nothing about the cluster.
  if (asked.removed) return [member];
  return [
    member,
    {
      name: 'quorum',
      ok: !isCutOff(asked),
      detail: isCutOff(asked) ? `${asked.name} reaches no majority of the voters` : `${asked.name} reaches a majority of the voters`,
      next: elsewhere ?? quorumAdvice(views),
      exitCode: exitCodes.unavailable,
    },
    {
      name: 'stores',
      ok: lost === undefined,
      detail: lost?.detail ?? 'all stores are whole',
      ...(lost && { next: lost.next }),
      ...(lost?.isFinal === true && { exitCode: exitCodes.unavailable }),
    },
    {
      name: 'leader',
      ok: asked.leader !== null,
      detail: asked.leader === null ? 'no leader is known' : `${leader?.name ?? asked.leader.nodeId} leads in term ${asked.term}`,
      next: lost?.isFinal === true ? lost.next : (elsewhere ?? 'wait for an election; `quorate explain leader` says what is missing'),
      exitCode: exitCodes.unavailable,
    },
  ];
}

/** The next step for members that are down. A status doesn't say whether their removal needs a certificate. */
function startOrRemove(asked: Status, views: readonly MemberView[]): string {
  if (!canChangeMembers(asked)) return 'start them';
  const voters = views.filter(({ voter }) => voter);
  const { left, needed } = turnoutOf(voters);
  return voters.length >= 4 && left < needed
    ? 'start them; too few voters are left for the vote that a removal may need'
    : 'start them, or remove them with `quorate member remove`';
}

/** Says that members were not asked because their names are unknown here; undefined if there are none. */
export function namesRemark(views: readonly MemberView[]): string | undefined {
  const unknown = views.filter(({ hasUnknownName }) => hasUnknownName === true);
  return unknown.length === 0 ? undefined : outsideRemark(unknown);
}

/** Checks whether all members are healthy. */
function memberChecks(asked: Status, views: readonly MemberView[]): readonly Check[] {
  const misplaced = views.flatMap((view) => view.misplaced ?? []);
  const silent = views.filter((view) => view.status === undefined && view.misplaced === undefined && !isUnchecked(view));
  const heard = silent.filter(({ name }) => asked.partition.reachable.includes(name)).map(({ name }) => name);
  const [refusal] = silent.flatMap((view) => view.tlsRefusal ?? []);
  const unsettled = views.filter(({ status }) => status !== undefined && status.partition.state !== 'healthy');
  const diverged = views.flatMap(({ status }) => status?.logChain.divergence?.detail ?? []);
  const unequal = views.flatMap((view) => stateDivergence(view, asked) ?? []);
  return [
    {
      name: 'addresses',
      ok: misplaced.length === 0,
      detail: misplaced.length === 0 ? 'no other node answers for a member' : misplaced.join('; '),
      next: 'if it has moved or was replaced, see docs/operations.md, "Move a node" or "Replace a node"; if a copy of this cluster runs there, stop one of them; if it leads alone, see docs/recovery.md, "An empty volume is no new node"',
    },
    {
      name: 'members',
      ok: silent.length === 0,
      detail:
        silent.length === 0
          ? (namesRemark(views) ?? (misplaced.length === 0 ? allAnswer(views.length) : 'all others answer'))
          : `no answer from ${silent.map(({ name, http }) => `${name} (${http})`).join(', ')}${refusal === undefined ? '' : `: ${refusal.message}`}`,
      next: silent.some((view) => view.isStarting === true)
        ? `wait for ${silent.flatMap((view) => (view.isStarting === true ? view.name : [])).join(', ')}: starting, which takes long with a large store`
        : heard.length === 0
          ? startOrRemove(asked, views)
          : `the cluster hears ${heard.join(', ')}: check http-host and http-port there; see docs/operations.md, "Move a node"`,
      ...(refusal?.next !== undefined && { next: refusal.next }),
    },
    {
      name: 'links',
      ok: unsettled.length === 0,
      detail:
        unsettled.length === 0
          ? 'all members reach each other'
          : unsettled.map(({ name, status }) => `${name}: ${status?.partition.state ?? ''}`).join(', '),
      next: `see \`quorate explain partition\`; ${largePacketsHint}`,
    },
    disksCheck(views),
    {
      name: 'logs',
      ok: diverged.length === 0,
      detail: diverged[0] ?? 'no log differs from the others',
      next: 'see docs/operations.md, "When a log differs"',
    },
    {
      name: 'states',
      ok: unequal.length === 0,
      detail: unequal[0] ?? 'no state differs from the others',
      next: 'see docs/operations.md, "When a state differs"',
    },
  ];
}

/** A check as a sentence, for commands that print no table of checks. */
export const remarkOf = ({ detail, next }: Check): string => `Note: ${detail}${next === undefined ? '' : ` — ${next}`}.`;

/** Checks for weaknesses of a cluster that works. */
export function setupChecks(views: readonly MemberView[]): readonly Check[] {
  const damages = views.flatMap((view) => damageOf(view) ?? []);
  const versions = new Set(views.flatMap(({ status }) => status?.version ?? []));
  return [
    {
      name: 'versions',
      ok: versions.size <= 1,
      detail:
        versions.size <= 1
          ? `all members that answer run ${[...versions].join('')}`
          : `members run ${[...versions].toSorted().join(' and ')}`,
      next: 'restart the older ones with the new version; then see `quorate upgrade status`',
    },
    {
      name: 'damage',
      ok: damages.length === 0,
      detail: damages.length === 0 ? 'no member has found damage on its disk' : damages.join('; '),
      next: 'check the disk; see docs/operations.md, "When a disk is damaged"',
    },
    toleranceCheck(views),
  ];
}

function toleranceCheck(views: readonly MemberView[]): Check {
  const voters = views.filter(({ voter }) => voter);
  const unchecked = voters.filter(isUnchecked).length;
  const silent = voters.filter(({ status }) => status === undefined).length - unchecked;
  const lost = voters.filter(({ status }) => (status?.lost ?? null) !== null).length;
  const { machines, losses, verdict } = surveyMachines(views);
  // On one machine, as in development, only single nodes can fail without stopping the cluster.
  const mayFail = machines > 1 ? losses : Math.max(0, Math.ceil(voters.length / 2) - 1 - silent - lost);
  const missing = `${silent === 0 ? '' : `, ${silent} without an answer`}${lost === 0 ? '' : `, ${lost} to be repaired`}`;
  const why = namesRemark(views) === undefined ? 'with this token' : 'from here';
  const tolerate = unchecked > 0 ? `, ${unchecked} not checked ${why}, tolerate at most` : `${missing === '' ? '' : ','} tolerate`;
  const isShared = machines < voters.length;
  const where = isShared ? ` on ${counted(machines, 'machine')}` : '';
  const failures = `${isShared ? (machines === 1 ? 'node ' : 'machine ') : ''}failure${mayFail === 1 ? '' : 's'}`;
  const count = voters.length === 1 ? `1 voter${missing}` : `${voters.length} voters${where}${missing}${tolerate} ${mayFail} ${failures}`;
  const spread = voters.length === 2 ? 'add a third voter: two voters tolerate no failure' : 'put one voter on each of three machines';
  return {
    name: 'tolerance',
    ok: voters.length === 1 || mayFail > 0,
    detail: [count, losses === 0 ? verdict : undefined, awaitingThird(views)].filter((part) => part !== undefined).join('; '),
    next: missing === '' ? spread : 'stop no other node before they are back',
  };
}
