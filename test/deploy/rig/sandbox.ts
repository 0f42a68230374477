import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { defined } from '../../../src/core/assert.ts';
import { until } from '../../support/polling.ts';
import { childrenOf, putFile, sh, signal } from './programs.ts';
import { gateway } from './router.ts';
import { state } from './state.ts';

interface SandboxPlan {
  /** Names its folder. */
  readonly name: string;
  readonly hostname: string;
  readonly fullName: string;
  /** The lines of resolv.conf after the name server. */
  readonly resolverOptions: string;
}

let sandboxes = 1;

/** What the containers of a pod share: a network with a new address, a host name, and a process 1 that reaps. */
export class Sandbox {
  readonly hostname: string;
  readonly address: string;
  readonly pid: number;
  /** Has the logs of its containers. */
  readonly folder: string;
  readonly #link: string;

  private constructor({ name, hostname, fullName, resolverOptions }: SandboxPlan, pid: number) {
    const number = ++sandboxes;
    this.hostname = hostname;
    this.address = `10.244.${1 + (number >> 8)}.${number & 255}`;
    this.pid = pid;
    this.folder = join(state, 'containers', `${name}.${number}`);
    this.#link = `v${number}`;
    // Routed veth pairs need no module for bridges.
    sh(`ip link add ${this.#link} type veth peer name eth0 netns ${pid}
      ip link set ${this.#link} up; ip addr add ${gateway}/32 dev ${this.#link}; ip route replace ${this.address}/32 dev ${this.#link}
      nsenter -t ${pid} -n -u sh -ec 'hostname ${hostname}; ip link set lo up; ip addr add ${this.address}/32 dev eth0
        ip link set eth0 up; ip route add ${gateway} dev eth0; ip route add default via ${gateway}'`);
    putFile(join(this.folder, 'hosts'), `127.0.0.1 localhost\n::1 localhost\n${this.address} ${fullName} ${hostname}\n`);
    putFile(join(this.folder, 'resolv.conf'), `nameserver ${gateway}\n${resolverOptions}\n`);
  }

  static async create(plan: SandboxPlan): Promise<Sandbox> {
    const reaper = ['perl', '-e', '$SIG{CHLD} = "IGNORE"; sleep while 1'];
    const outer = spawn('unshare', ['--net', '--uts', '--pid', '--fork', '--kill-child', ...reaper], { stdio: 'ignore' });
    const pid = defined(outer.pid, 'unshare has started');
    return new Sandbox(plan, await until('the process 1 of a sandbox', () => childrenOf(pid)[0]));
  }

  /** Ends all its processes. */
  end(): void {
    sh(`ip link del ${this.#link} || true`);
    signal(this.pid, 'SIGKILL');
  }
}
