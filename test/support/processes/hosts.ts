import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

const checkout = fileURLToPath(new URL('../../../../', import.meta.url));
/** All of Node.js, because some builds load libraries from beside their program. */
const nodejs = dirname(dirname(process.execPath));
const nobody = 65_534;

/** Keeps new namespaces alive until its stdin ends. All their processes end with it. */
async function hold(script: string): Promise<ChildProcessWithoutNullStreams> {
  const holder = spawn('unshare', [
    '--net',
    '--uts',
    '--pid',
    '--fork',
    '--kill-child',
    '--mount-proc',
    'sh',
    '-ec',
    `${script}; echo; read _`,
  ]);
  const failed = text(holder.stderr).then((said) => Promise.reject(new Error(said)));
  await Promise.race([once(holder.stdout, 'data'), failed]);
  return holder;
}

async function release(holder: ChildProcessWithoutNullStreams | undefined): Promise<void> {
  if (holder?.exitCode !== null) return;
  holder.stdin.end();
  await once(holder, 'exit');
}

const ip = (pid: number | undefined, ...commands: string[]) =>
  execFileSync('nsenter', ['-t', `${pid}`, '-n', 'ip', '-batch', '-'], { input: commands.join('\n') });

/** A switch with hosts, which reach nothing else and have no default route. It needs root. */
export class Lan {
  readonly folder = mkdtempSync(join(tmpdir(), 'quorate-lan-'));
  readonly #hosts: Host[] = [];
  #switch: ChildProcessWithoutNullStreams | undefined;
  #ports = 0;

  async start(): Promise<void> {
    chmodSync(this.folder, 0o755);
    for (const name of ['package', 'nodejs', 'bin']) mkdirSync(join(this.folder, name));
    symlinkSync(`../nodejs/bin/${basename(process.execPath)}`, join(this.folder, 'bin/node'));
    symlinkSync('../package/bin/quorate.js', join(this.folder, 'bin/quorate'));
    this.#switch = await hold('ip link add lan up type bridge');
  }

  async add(name: string, address: string): Promise<Host> {
    const host = new Host(this, name, join(this.folder, `home ${this.#hosts.length}`));
    this.#hosts.push(host);
    await host.boot(address);
    return host;
  }

  /** Returns the function that lets the packets of this process's network pass or vanish. */
  plug(pid: number | undefined): (isLinked: boolean) => void {
    const port = `port${this.#ports++}`;
    ip(this.#switch?.pid, `link add ${port} up master lan type veth peer name eth0 netns ${pid}`);
    return (isLinked) => void ip(this.#switch?.pid, `link set ${port} ${isLinked ? 'master lan' : 'nomaster'}`);
  }

  async end(): Promise<void> {
    await Promise.all([...this.#hosts.map((host) => host.powerOff()), release(this.#switch)]);
    rmSync(this.folder, { recursive: true });
  }
}

/** A machine with its own network, name and processes, and an ordinary user. Its name resolves to 127.0.1.1. */
export class Host {
  readonly home: string;
  readonly #lan: Lan;
  readonly #name: string;
  #holder: ChildProcessWithoutNullStreams | undefined;
  setLink: (isLinked: boolean) => void = () => {};

  constructor(lan: Lan, name: string, home: string) {
    this.#lan = lan;
    this.#name = name;
    this.home = home;
    mkdirSync(home, { mode: 0o700 });
    chownSync(home, nobody, nobody);
    writeFileSync(`${home}.hosts`, `127.0.0.1 localhost\n127.0.1.1 ${name}\n`);
  }

  async boot(address: string): Promise<void> {
    const { folder } = this.#lan;
    // The user may have no way to the checkout, or to Node.js.
    const mounts = [`'${checkout}' ${folder}/package`, `'${nodejs}' ${folder}/nodejs`, `'${this.home}.hosts' /etc/hosts`];
    this.#holder = await hold([`hostname ${this.#name}`, ...mounts.map((pair) => `mount --bind ${pair}`)].join('; '));
    this.setLink = this.#lan.plug(this.#holder.pid);
    this.ip('link set lo up', 'link set eth0 up', `address add ${address}/24 dev eth0`);
  }

  powerOff(): Promise<void> {
    return release(this.#holder);
  }

  ip(...commands: string[]): void {
    ip(this.#holder?.pid, ...commands);
  }

  /** Runs a line of the shell as the user, in the home folder. */
  async run(line: string, input = '', uid = nobody) {
    const pid = `${this.#holder?.pid}`;
    const entering = ['-t', pid, '-n', '-u', '-m', `--pid=/proc/${pid}/ns/pid_for_children`, '-S', `${uid}`, '-G', `${uid}`];
    const env = { HOME: this.home, PATH: `${this.#lan.folder}/bin:/usr/bin:/bin`, PACKAGE: `${this.#lan.folder}/package` };
    const child = spawn('nsenter', [...entering, 'sh', '-c', `cd 2>/dev/null; ${line}`], { env });
    child.stdin.on('error', () => {}).end(input);
    const [out, err] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
    return { code: child.exitCode, out: out.trim(), err: err.trim() };
  }

  /** The output of a line that must succeed. */
  async must(line: string, input = ''): Promise<string> {
    const { code, out, err } = await this.run(line, input);
    expect(code, `${this.#name}$ ${line}\n${out}\n${err}`).to.equal(0);
    return out;
  }

  /** The message of a line that must fail. */
  async refused(line: string): Promise<string> {
    const { code, out, err } = await this.run(line);
    expect(code, `${this.#name}$ ${line}\n${out}`).not.to.equal(0);
    return err;
  }
}
