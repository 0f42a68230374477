import { lookup } from 'node:dns/promises';
import { usageError } from './errors.ts';
import { pause } from './http.ts';
import type { Printer } from './output.ts';

// Members know each other by names that may be valid only within their network. A command that reaches one node
// through a forwarded port, or from another namespace, then finds no member at its address.

type Members = readonly { readonly http: string }[];

/** A resolver that takes longer is of no use for a request either. */
const lookupMs = 2000;

const whereToRun =
  "run the command in the nodes' network: with `kubectl exec` in a pod of their namespace, or with `docker compose run --rm cli`";

const unknownNames = (members: Members): string =>
  `the names of the nodes are unknown here, such as ${new URL(members[0]?.http ?? '').hostname}`;

/** True if no member's host has an address on this machine, not even that of the node which has listed them. */
export async function isOutside(members: Members): Promise<boolean> {
  if (members.length === 0 || !members.every(({ http }) => URL.canParse(http))) return false;
  const ended = new AbortController();
  const hosts = members.map(({ http }) => new URL(http).hostname.replace(/^\[(.*)\]$/, '$1'));
  const found = Promise.any(hosts.map((host) => lookup(host))).catch(() => undefined);
  return (await Promise.race([found, pause(lookupMs, ended.signal)]).finally(() => ended.abort())) === undefined;
}

/** For a command that has asked only one node, because it `isOutside`. */
export const outsideRemark = (members: Members): string =>
  `${unknownNames(members)}, so they were not asked one by one; for that, ${whereToRun}`;

/** Says why only one node has answered, if that is the reason. */
export async function noteIfOutside(members: Members, printer: Pick<Printer, 'note'>): Promise<void> {
  if (members.length > 1 && (await isOutside(members))) printer.note(outsideRemark(members));
}

/** For a command that must ask the members themselves. @throws CliError if their names are unknown here. */
export async function checkInside(members: Members): Promise<void> {
  if (await isOutside(members)) throw usageError(unknownNames(members), whereToRun);
}
