import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { defined } from '../../../src/core/assert.ts';
import { until } from '../../support/polling.ts';
import type { Image } from './images.ts';
import { childrenOf, processFile, putFile, quoted, sh, signal } from './programs.ts';
import type { Sandbox } from './sandbox.ts';
import { state } from './state.ts';

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly?: boolean | undefined;
}

export interface ContainerPlan {
  readonly image: Image;
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly Mount[];
  /** `UID:GID`; by default the image's. */
  readonly user?: string | undefined;
  /** A further group of its processes. */
  readonly group?: number | undefined;
  readonly isReadOnly: boolean;
  /** False if it shares the processes of its sandbox. */
  readonly isProcessOne: boolean;
  /** The files to which its output is appended. */
  readonly logs: { readonly stdout: string; readonly stderr: string };
}

const treeOf = (pid: number): number[] => [pid, ...childrenOf(pid).flatMap(treeOf)];
const isWrapper = (pid: number): boolean => ['nsenter', 'unshare', 'bwrap', ''].includes(processFile(pid, 'comm'));

/** The start of a command line that drops all rights, and sets the container's variables. */
function asUser({ image, env, user = image.User || '0', group }: ContainerPlan, { hostname }: Sandbox): string[] {
  const [uid = '0', gid = '0'] = user.split(':');
  const variables = ['HOME=/', `HOSTNAME=${hostname}`, ...(image.Env ?? []), ...Object.entries(env).map((pair) => pair.join('='))];
  const ids = ['--reuid', uid, '--regid', gid, '--groups', [gid, group ?? []].flat().join()];
  return ['/usr/bin/setpriv', ...ids, '--no-new-privs', '--bounding-set', '-all', '--inh-caps', '-all', '/usr/bin/env', '-i', ...variables];
}

/** Mounts the image with a layer for changes, and prepares the mount points. Returns bubblewrap's flags. */
function mountFlags(layer: string, { image, mounts, isReadOnly }: ContainerPlan, sandbox: Sandbox): string[] {
  const root = join(layer, 'root');
  // An image's folder has a colon, which the options of overlayfs can't have.
  sh(`cd ${layer}; mkdir upper work root; ln -s ${quoted(image.root)} lower
    mount -t overlay overlay -o lowerdir=lower,upperdir=upper,workdir=work root`);
  const all: readonly Mount[] = [
    ...mounts,
    ...['hosts', 'resolv.conf'].map((name) => ({ source: join(sandbox.folder, name), target: `/etc/${name}`, isReadOnly: true })),
    ...(image.checkout === undefined ? [] : [{ source: image.checkout, target: '/opt/quorate', isReadOnly: true }]),
  ];
  for (const { source, target } of all) {
    if (statSync(source).isDirectory()) mkdirSync(join(root, target), { recursive: true });
    else putFile(join(root, target), '');
  }
  const binds = all.flatMap((mount) => [mount.isReadOnly === true ? '--ro-bind' : '--bind', mount.source, mount.target]);
  return [isReadOnly ? '--ro-bind' : '--bind', root, '/', '--proc', '/proc', '--dev', '/dev', ...binds, '--chdir', image.WorkingDir || '/'];
}

/** One run of a container, without control groups: so it has no limits on memory or processor time. */
export class Container {
  /** Resolves with the exit code. */
  readonly ended: Promise<number>;
  readonly #asUser: readonly string[];
  /** The process groups that end with the container. */
  readonly #groups = new Set<number>();
  #pid = 0;
  #isRunning = true;

  private constructor(sandbox: Sandbox, plan: ContainerPlan) {
    this.#asUser = asUser(plan, sandbox);
    const layer = mkdtempSync(join(state, 'layer-'));
    // In a sandbox's processes, bubblewrap fails now and then without a /proc of their own.
    const entry = plan.isProcessOne ? ['bwrap', '--unshare-pid', '--as-pid-1'] : ['-p', 'unshare', '--mount-proc', 'bwrap'];
    const args = ['-t', String(sandbox.pid), '-n', '-u', ...entry, ...mountFlags(layer, plan, sandbox), ...this.#asUser, ...plan.argv];
    const logs = [plan.logs.stdout, plan.logs.stderr].map((path) => openSync(path, 'a'));
    const outer = spawn('nsenter', args, { stdio: ['ignore', ...logs], detached: true });
    for (const log of logs) closeSync(log);
    this.#pid = defined(outer.pid, 'nsenter has started');
    this.#groups.add(this.#pid);
    this.ended = once(outer, 'exit').then(() => {
      this.#isRunning = false;
      for (const group of this.#groups) signal(-group, 'SIGKILL');
      sh(`umount -l ${layer}/root; rm -rf ${layer}`);
      return outer.exitCode ?? 137;
    });
  }

  static async start(sandbox: Sandbox, plan: ContainerPlan): Promise<Container> {
    const container = new Container(sandbox, plan);
    const outer = container.#pid;
    container.#pid = await until('the process of a container', () =>
      container.isRunning ? treeOf(outer).find((pid) => !isWrapper(pid)) : outer,
    );
    return container;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  signal(name: NodeJS.Signals): void {
    if (this.#isRunning) signal(this.#pid, name);
  }

  /** Starts a further process in the container. */
  exec(argv: readonly string[]): ChildProcessWithoutNullStreams {
    const child = spawn('nsenter', ['-t', String(this.#pid), '-m', '-n', '-p', '-u', '-r', '-w', ...this.#asUser, ...argv], {
      detached: true,
    });
    const group = defined(child.pid, 'nsenter has started');
    this.#groups.add(group);
    child.once('close', () => this.#groups.delete(group));
    return child;
  }
}
