import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { IConfigMap, IContainer, IContainerStatus, IPod, IPodSpec } from 'kubernetes-models/v1';
import { defined } from '../../../src/core/assert.ts';
import { clusterDomain } from './cluster-dns.ts';
import { Container } from './container.ts';
import type { ControlPlane } from './control-plane.ts';
import { findImage } from './images.ts';
import { keepProbing } from './probes.ts';
import { outcomeOf } from './programs.ts';
import { gateway } from './router.ts';
import { Sandbox } from './sandbox.ts';
import { note } from './state.ts';
import { PodVolumes, readSecret } from './volumes.ts';

const lookMs = 100;
/** A real kubelet takes up to two minutes for a changed Secret. */
const secretRefreshMs = 5000;
/** After the hook, a container gets at least this long between SIGTERM and SIGKILL. */
const leastGraceMs = 2000;

/** Replaces `$(NAME)` and `$$`, as Kubernetes does in variables, commands and arguments. */
const expanded = (text: string, env: Readonly<Record<string, string>>): string =>
  text.replaceAll(/\$\$|\$\((\w+)\)/g, (match, name: string) => (match === '$$' ? '$' : (env[name] ?? match)));

/** One pod on the played kubelet, from its volumes to its deletion. */
export class PodRun {
  readonly namespace: string;
  readonly name: string;
  readonly #plane: ControlPlane;
  readonly #pod: IPod;
  readonly #spec: IPodSpec;
  readonly #volumes: PodVolumes;
  readonly #statuses = new Map<string, IContainerStatus>();
  readonly #containers = new Map<string, Container>();
  #phase: 'Pending' | 'Running' | 'Succeeded' | 'Failed' = 'Pending';
  #sandbox: Sandbox | undefined;
  /** The end of the grace period; undefined until the pod is deleted. */
  #deadlineMs: number | undefined;
  #reported: Promise<unknown> = Promise.resolve();

  constructor(plane: ControlPlane, pod: IPod) {
    this.namespace = pod.metadata?.namespace ?? '';
    this.name = pod.metadata?.name ?? '';
    this.#plane = plane;
    this.#pod = pod;
    this.#spec = defined(pod.spec, 'a pod has a spec');
    this.#volumes = new PodVolumes(plane, pod);
    for (const { name, image = '' } of [...(this.#spec.initContainers ?? []), ...this.#spec.containers])
      this.#statuses.set(name, {
        name,
        image,
        imageID: '',
        ready: false,
        restartCount: 0,
        state: { waiting: { reason: 'PodInitializing' } },
      });
  }

  container(name: string): Container | undefined {
    return this.#containers.get(name);
  }

  logOf(container: string): string {
    return join(this.#sandbox?.folder ?? '', `${container}.log`);
  }

  /** A later call can shorten the grace period. */
  terminate(graceSeconds: number): void {
    if (this.#deadlineMs === undefined) this.#note(`is deleted, with ${graceSeconds} s`);
    this.#deadlineMs = Math.min(this.#deadlineMs ?? Infinity, performance.now() + 1000 * graceSeconds);
  }

  async run(): Promise<void> {
    while (!this.#isDeleted && !(await this.#volumes.sync())) await pause(1000);
    if (!this.#isDeleted) await this.#runContainers();
    while (!this.#isDeleted) await pause(lookMs);
    await this.#plane.send('DELETE', this.#path, { gracePeriodSeconds: 0, preconditions: { uid: this.#pod.metadata?.uid } });
    this.#note('is gone');
  }

  get #isDeleted(): boolean {
    return this.#deadlineMs !== undefined;
  }

  get #path(): string {
    return `/api/v1/namespaces/${this.namespace}/pods/${this.name}`;
  }

  #note(text: string): void {
    note(`${this.namespace}/${this.name} ${text}`);
  }

  async #runContainers(): Promise<void> {
    const { hostname = this.name, subdomain, initContainers = [], containers, restartPolicy } = this.#spec;
    const zone = `${this.namespace}.svc.${clusterDomain}`;
    const sandbox = await Sandbox.create({
      name: `${this.namespace}/${this.name}`,
      hostname,
      fullName: subdomain === undefined ? hostname : `${hostname}.${subdomain}.${zone}`,
      resolverOptions: `search ${zone} svc.${clusterDomain} ${clusterDomain}\noptions ndots:5`,
    });
    this.#sandbox = sandbox;
    this.#note(`has ${sandbox.address}`);
    this.#report();
    // A real kubelet refreshes no volume of a pod that is terminating.
    const refresher = setInterval(() => this.#isDeleted || void this.#volumes.sync(), secretRefreshMs);
    let hasSucceeded = true;
    for (const container of initContainers) hasSucceeded &&= await this.#keep(container, sandbox, false);
    if (hasSucceeded) {
      this.#phase = 'Running';
      const outcomes = await Promise.all(containers.map((container) => this.#keep(container, sandbox, restartPolicy === 'Always')));
      hasSucceeded = !outcomes.includes(false);
    }
    clearInterval(refresher);
    sandbox.end();
    this.#phase = hasSucceeded ? 'Succeeded' : 'Failed';
    this.#report();
    await this.#reported;
  }

  /** Runs a container until it succeeds or may not restart. True if its last run has succeeded. */
  async #keep(spec: IContainer, sandbox: Sandbox, restartsAlways: boolean): Promise<boolean> {
    for (let restartCount = 0; !this.#isDeleted; restartCount++) {
      this.#setStatus(spec, { restartCount });
      const exitCode = await this.#runOnce(spec, sandbox);
      this.#note(`${spec.name} has exited with ${exitCode}`);
      const isInit = !this.#spec.containers.includes(spec);
      this.#setStatus(spec, { ready: isInit && exitCode === 0, started: false, state: { terminated: { exitCode } } });
      if (this.#spec.restartPolicy === 'Never' || (exitCode === 0 && !restartsAlways) || this.#isDeleted) return exitCode === 0;
      this.#setStatus(spec, { state: { waiting: { reason: 'CrashLoopBackOff' } } });
      const backOffMs = restartCount === 0 ? 1000 : Math.min(300_000, 5000 * 2 ** restartCount);
      for (const endMs = performance.now() + backOffMs; performance.now() < endMs && !this.#isDeleted;) await pause(lookMs);
    }
    return false;
  }

  async #runOnce(spec: IContainer, sandbox: Sandbox): Promise<number> {
    const container = await this.#start(spec, sandbox);
    this.#containers.set(spec.name, container);
    const { readinessProbe, livenessProbe, ports } = spec;
    this.#setStatus(spec, {
      started: true,
      ready: readinessProbe === undefined && this.#spec.containers.includes(spec),
      state: { running: {} },
    });
    const target = { container, address: sandbox.address, ports };
    let killMs = Infinity;
    if (readinessProbe !== undefined) void keepProbing(readinessProbe, target, (ready) => this.#setStatus(spec, { ready }));
    if (livenessProbe !== undefined)
      void keepProbing(livenessProbe, target, (isHealthy) => {
        if (isHealthy || this.#isDeleted) return;
        this.#note('has failed its probe of liveness');
        killMs = performance.now() + 1000 * (livenessProbe.terminationGracePeriodSeconds ?? this.#spec.terminationGracePeriodSeconds ?? 30);
      });
    const leftMs = (): number => Math.min(killMs, this.#deadlineMs ?? Infinity) - performance.now();
    while (container.isRunning && leftMs() === Infinity) await pause(lookMs);
    if (container.isRunning) await this.#stop(spec, container, leftMs);
    return await container.ended;
  }

  /** Runs the hook, sends SIGTERM, and at the end of the grace period SIGKILL. */
  async #stop({ lifecycle }: IContainer, container: Container, leftMs: () => number): Promise<void> {
    const command = lifecycle?.preStop?.exec?.command;
    if (command !== undefined) {
      const hook = container.exec(command);
      void outcomeOf(hook).then(({ code, stdout, stderr }) => this.#note(`preStop has ended with ${code}: ${stderr}${stdout}`.trim()));
      while (container.isRunning && (hook.exitCode ?? hook.signalCode) === null && leftMs() > 0) await pause(lookMs);
    }
    container.signal('SIGTERM');
    const leastMs = performance.now() + leastGraceMs;
    while (container.isRunning && (leftMs() > 0 || performance.now() < leastMs)) await pause(lookMs);
    container.signal('SIGKILL');
  }

  async #start(spec: IContainer, sandbox: Sandbox): Promise<Container> {
    const image = defined(findImage(spec.image ?? ''), `the rig has the image ${spec.image}`);
    const env = await this.#variablesOf(spec);
    const { runAsUser, runAsGroup = 0, readOnlyRootFilesystem } = { ...this.#spec.securityContext, ...spec.securityContext };
    const argv =
      spec.command === undefined
        ? [...(image.Entrypoint ?? []), ...(spec.args ?? image.Cmd ?? [])]
        : [...spec.command, ...(spec.args ?? [])];
    const log = this.logOf(spec.name);
    return await Container.start(sandbox, {
      image,
      env,
      argv: argv.map((word) => expanded(word, env)),
      mounts: (spec.volumeMounts ?? []).map(({ name, mountPath, readOnly }) => ({
        source: this.#volumes.folderOf(name),
        target: mountPath,
        isReadOnly: readOnly,
      })),
      user: runAsUser === undefined ? undefined : `${runAsUser}:${runAsGroup}`,
      group: this.#spec.securityContext?.fsGroup,
      isReadOnly: readOnlyRootFilesystem === true,
      isProcessOne: this.#spec.shareProcessNamespace !== true,
      logs: { stdout: log, stderr: log },
    });
  }

  async #variablesOf({ env: variables = [], envFrom = [] }: IContainer): Promise<Record<string, string>> {
    const fields: Record<string, string | undefined> = {
      'metadata.name': this.name,
      'metadata.namespace': this.namespace,
      'spec.nodeName': this.#spec.nodeName,
    };
    const env: Record<string, string> = {};
    for (const { secretRef, configMapRef } of envFrom)
      if (configMapRef === undefined) Object.assign(env, await readSecret(this.#plane, this.#pod, secretRef?.name));
      else
        Object.assign(
          env,
          (await this.#plane.get<IConfigMap>(`/api/v1/namespaces/${this.namespace}/configmaps/${configMapRef.name}`))?.data,
        );
    for (const { name, value = '', valueFrom } of variables) {
      const { fieldRef, secretKeyRef } = valueFrom ?? {};
      const found =
        secretKeyRef === undefined
          ? fields[fieldRef?.fieldPath ?? '']
          : (await readSecret(this.#plane, this.#pod, secretKeyRef.name))?.[secretKeyRef.key];
      if (found === undefined && secretKeyRef?.optional === true) continue;
      env[name] = valueFrom === undefined ? expanded(value, env) : defined(found, `the rig finds the value of ${name}`);
    }
    return env;
  }

  #setStatus({ name }: IContainer, change: Partial<IContainerStatus>): void {
    const before = defined(this.#statuses.get(name), 'each container has a status');
    const after = { ...before, ...change };
    if (JSON.stringify(after) === JSON.stringify(before)) return;
    if (after.ready !== before.ready) this.#note(`${name} is ${after.ready ? 'ready' : 'not ready'}`);
    this.#statuses.set(name, after);
    this.#report();
  }

  /** Reports go one after the other, so that none overtakes a later one. */
  #report(): void {
    const statusesOf = (containers: readonly IContainer[] = []): IContainerStatus[] =>
      containers.flatMap(({ name }) => this.#statuses.get(name) ?? []);
    const condition = (type: string, holds: boolean): object => ({
      type,
      status: holds ? 'True' : 'False',
      lastTransitionTime: new Date(),
    });
    const containerStatuses = statusesOf(this.#spec.containers);
    const isReady = containerStatuses.every(({ ready }) => ready);
    const address = this.#sandbox?.address;
    const status = {
      phase: this.#phase,
      hostIP: gateway,
      podIP: address,
      podIPs: [{ ip: address }],
      initContainerStatuses: statusesOf(this.#spec.initContainers),
      containerStatuses,
      conditions: [condition('Initialized', this.#phase !== 'Pending'), condition('Ready', isReady), condition('ContainersReady', isReady)],
    };
    this.#reported = this.#reported
      .then(() => this.#plane.send('PATCH', `${this.#path}/status`, { metadata: { uid: this.#pod.metadata?.uid }, status }))
      .catch((error: unknown) => this.#note(String(error)));
  }
}
