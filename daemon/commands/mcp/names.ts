import { appendFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { McpIdentity } from '../../../src/mcp/tool.ts';
import { nameFrom } from '../../../src/mcp/tools/agents.ts';
import { stillRuns } from '../../../src/process/process-list.ts';

/** The names of the agents of this folder, one for each client on a line. */
const file = '.quorate/agent';

function keptNames(): readonly string[] {
  try {
    return readFileSync(file, 'utf8').split(/\s+/).filter(Boolean);
  } catch {
    return [];
  }
}

const folder = (): string => basename(process.cwd());

/** The name that this client had here before, or one that a person has written into the file. */
export function keptName(client: string): string | undefined {
  const names = keptNames();
  return (
    names.find((name) => name.startsWith(`${nameFrom([client])}-`)) ?? names.find((name) => !name.includes(`-${nameFrom([folder()])}`))
  );
}

/** The names that a model has chosen in `join`, so that `mcp wake` finds its session: one file for each client. */
const chosenFile = (client: string): string => `.quorate/joined/${nameFrom([client])}`;

export function joinedName(client: string): string | undefined {
  try {
    return readFileSync(chosenFile(client), 'utf8').trim();
  } catch {
    return undefined;
  }
}

export function rememberJoined(name: string, client: string): void {
  save(chosenFile(client), name, 'w');
  // A name that was given has not passed `claimInFolder`.
  markInUse(name);
}

/** The given name, the kept one, or client and folder. That gets a suffix if an agent of another machine has it. */
export const namesOf =
  (given: string | undefined): McpIdentity['nameFor'] =>
  async (client, isTaken) => {
    if (given !== undefined) return given;
    const kept = keptName(client);
    const name = kept ?? nameFrom([client, folder()], await isTaken(nameFrom([client, folder()])));
    if (kept === undefined) save(file, name, 'a');
    return claimInFolder(name);
  };

/** Has the process that last took this name here. The cluster can't tell a second session from a restarted one. */
const pidFile = (name: string): string => `.quorate/sessions/${encodeURIComponent(name)}`;

const marked = new Set<string>();

function markInUse(name: string): void {
  save(pidFile(name), String(process.pid), 'w');
  marked.add(name);
}

/** Another program may get this process's number, and would then seem to have its names. */
export function releaseNames(): void {
  for (const name of marked) if (userOf(name) === process.pid) rmSync(pidFile(name), { force: true });
}

function userOf(name: string): number {
  try {
    return Number(readFileSync(pidFile(name), 'utf8'));
  } catch {
    return 0;
  }
}

/** The name, with a number if another session in this folder has it. That one would lose its work and its files. */
function claimInFolder(base: string): string {
  let name = base;
  for (let number = 2; isInUse(name); number++) name = `${base}.${number}`;
  markInUse(name);
  return name;
}

function isInUse(name: string): boolean {
  const pid = userOf(name);
  return pid !== process.pid && stillRuns({ pid }, pidFile(name));
}

function save(path: string, line: string, flag: 'a' | 'w'): void {
  try {
    mkdirSync(dirname(path), { recursive: true });
    appendFileSync(path, `${line}\n`, { flag });
  } catch {
    // Some clients start their servers in a folder that can't be written. The name then lasts for the session.
  }
}
