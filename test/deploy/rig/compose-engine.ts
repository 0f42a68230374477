import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { defined } from '../../../src/core/assert.ts';
import { Container, type Mount } from './container.ts';
import { findImage, type Image } from './images.ts';
import { type Outcome, outcomeOf, quoted, run, sh } from './programs.ts';
import { Sandbox } from './sandbox.ts';
import { note, state } from './state.ts';

/** A service as `docker-compose config` prints it. */
interface Service {
  readonly image: string;
  readonly entrypoint?: readonly string[] | null;
  readonly command?: readonly string[] | null;
  readonly environment?: Readonly<Record<string, string>>;
  readonly volumes?: readonly { readonly type: string; readonly source: string; readonly target: string; readonly read_only?: boolean }[];
  readonly tmpfs?: readonly string[];
  readonly ports?: readonly { readonly host_ip: string; readonly published: string; readonly target: number }[];
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>;
  readonly profiles?: readonly string[];
  readonly read_only?: boolean;
  readonly restart?: string;
}

type Services = Readonly<Record<string, Service>>;

interface Instance {
  readonly service: Service;
  readonly sandbox: Sandbox;
  readonly container: Container;
  /** Resolves when the container has ended, and its ports are free. */
  readonly ended: Promise<Outcome>;
}

/** One call of `docker compose`. */
export interface ComposeCall {
  readonly args: readonly string[];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

const volumes = join(state, 'compose-volumes');
const done: Outcome = { code: 0, stdout: '', stderr: '' };
/** Compose prints `$` as `$$`, so that its output is a valid input. */
const unescaped = (word: string): string => word.replaceAll('$$', '$');

/** A new volume is a copy of the image's folder, with its owner. */
function mountsOf({ volumes: named = [], tmpfs = [] }: Service, image: Image): Mount[] {
  const lasting = named.map(({ type, source, target, read_only: isReadOnly }) => {
    if (type === 'bind') return { source, target, isReadOnly };
    const folder = join(volumes, source);
    if (!existsSync(folder)) sh(`mkdir -p ${volumes}; cp -a ${quoted(join(image.root, target))} ${folder}`);
    return { source: folder, target, isReadOnly };
  });
  const scratch = tmpfs.map((target) => ({ source: mkdtempSync(join(state, 'tmpfs-')), target }));
  for (const { source } of scratch) sh(`chmod 1777 ${source}`);
  return [...lasting, ...scratch];
}

/** Passes the connections to a port of the operator's machine on to a container. */
export function publishPort(port: number, to: { readonly host: string; readonly port: number }): Server {
  return createServer((outer) => {
    const inner = connect(to);
    outer.pipe(inner).pipe(outer);
    outer.on('error', () => inner.destroy());
    inner.on('error', () => outer.destroy());
  }).listen(port, '127.0.0.1');
}

/**
 * Plays Docker's engine for one project. The real Compose reads the files. Services whose image the rig lacks are left
 * out, and only the commands of the manual are known.
 */
export class ComposeEngine {
  readonly #instances = new Map<string, Instance>();

  resolve(name: string): readonly string[] | undefined {
    const instance = this.#instances.get(name);
    return instance?.container.isRunning === true ? [instance.sandbox.address] : undefined;
  }

  /** Runs the image's own check in a service. */
  checkHealth(name: string): Promise<Outcome> {
    const { container, service } = defined(this.#instances.get(name), `${name} runs`);
    return outcomeOf(container.exec(findImage(service.image)?.Healthcheck?.Test.slice(1) ?? []));
  }

  async call({ args: [verb, ...args], cwd, env }: ComposeCall): Promise<Outcome> {
    // The socket's path keeps Compose from asking a real engine.
    const options = { cwd, env: { ...env, DOCKER_HOST: `unix://${state}/no-engine` } };
    const config = await run('docker-compose', ['--profile', '*', 'config', '--format', 'json'], options);
    if (config.code !== 0) return config;
    const { services } = JSON.parse(config.stdout) as { services: Services };
    const names = args.filter((word) => !word.startsWith('-'));
    switch (verb) {
      case 'up':
        return await this.#up(names, services, !args.includes('--no-deps'));
      case 'run':
        return await this.#runOnce(args, services);
      case 'exec':
        return await outcomeOf(defined(this.#instances.get(args[0] ?? ''), `${args[0]} runs`).container.exec(args.slice(1)));
      case 'stop':
      case 'down':
        await Promise.all((names.length > 0 ? names : [...this.#instances.keys()]).map((name) => this.#stop(name)));
        if (args.includes('--volumes')) rmSync(volumes, { recursive: true, force: true });
        return done;
      case undefined:
      default:
        return { ...done, code: 1, stderr: `the rig doesn't play docker compose ${verb}\n` };
    }
  }

  async #up(names: readonly string[], services: Services, withDependencies: boolean): Promise<Outcome> {
    const started = new Map<string, Promise<Instance>>();
    const start = async (name: string): Promise<Instance> => {
      const service = defined(services[name], `there is a service ${name}`);
      for (const [other, { condition }] of Object.entries(withDependencies ? (service.depends_on ?? {}) : {})) {
        const { ended } = await startOnce(other);
        if (condition === 'service_completed_successfully' && (await ended).code !== 0)
          throw new Error(`${other} has failed: ${(await ended).stderr}`);
      }
      const running = this.#instances.get(name);
      if (running?.container.isRunning === true && JSON.stringify(running.service) === JSON.stringify(service)) return running;
      await this.#stop(name);
      return await this.#keep(name, service);
    };
    const startOnce = (name: string): Promise<Instance> =>
      started.get(name) ?? defined(started.set(name, start(name)).get(name), 'it is set');
    const usual = Object.entries(services).filter(([, { profiles, image }]) => profiles === undefined && findImage(image) !== undefined);
    await Promise.all((names.length > 0 ? names : usual.map(([name]) => name)).map(startOnce));
    return done;
  }

  /** Starts a service, and again whenever it ends, if its policy says so. */
  async #keep(name: string, service: Service): Promise<Instance> {
    const instance = await this.#start(name, service);
    this.#instances.set(name, instance);
    const restart = async (): Promise<void> => {
      await pause(1000);
      if (this.#instances.get(name) === instance) await this.#keep(name, service);
    };
    if (service.restart !== undefined) void instance.ended.then(restart);
    return instance;
  }

  async #stop(name: string): Promise<void> {
    const instance = this.#instances.get(name);
    this.#instances.delete(name);
    instance?.container.signal('SIGTERM');
    const killer = setTimeout(() => instance?.container.signal('SIGKILL'), 10_000);
    await instance?.ended;
    clearTimeout(killer);
  }

  async #runOnce(args: readonly string[], services: Services): Promise<Outcome> {
    const at = args.findIndex((word) => Object.hasOwn(services, word));
    const options = {
      rm: { type: 'boolean' },
      T: { type: 'boolean', short: 'T' },
      volume: { type: 'string' },
      entrypoint: { type: 'string' },
    } as const;
    const { volume, entrypoint } = parseArgs({ args: args.slice(0, at), options }).values;
    const service = defined(services[args[at] ?? ''], 'a service is named');
    const [source = '', target] = volume?.split(':') ?? [];
    const { ended } = await this.#start('run', {
      ...service,
      ...(entrypoint !== undefined && { entrypoint: [entrypoint] }),
      command: args.slice(at + 1),
      ports: [],
      volumes: [...(service.volumes ?? []), ...(target === undefined ? [] : [{ type: 'bind', source, target }])],
    });
    return await ended;
  }

  async #start(name: string, service: Service): Promise<Instance> {
    const image = defined(findImage(service.image), `the rig has the image ${service.image}`);
    const sandbox = await Sandbox.create({
      name: `compose/${name}`,
      hostname: `c${Date.now()}`,
      fullName: name,
      resolverOptions: 'options ndots:0',
    });
    const { entrypoint, command, environment = {}, ports = [] } = service;
    const logs = { stdout: join(sandbox.folder, 'stdout.log'), stderr: join(sandbox.folder, 'stderr.log') };
    const container = await Container.start(sandbox, {
      image,
      argv: [...(entrypoint ?? image.Entrypoint ?? []), ...(command ?? (entrypoint ? [] : (image.Cmd ?? [])))].map(unescaped),
      env: environment,
      mounts: mountsOf(service, image),
      isReadOnly: service.read_only === true,
      isProcessOne: true,
      logs,
    });
    const servers = ports.map(({ published, target }) => publishPort(Number(published), { host: sandbox.address, port: target }));
    const ended = container.ended.then((code) => {
      note(`compose/${name} has exited with ${code}`);
      for (const server of servers) server.close();
      sandbox.end();
      return { code, stdout: readFileSync(logs.stdout, 'utf8'), stderr: readFileSync(logs.stderr, 'utf8') };
    });
    return { service, sandbox, container, ended };
  }
}
