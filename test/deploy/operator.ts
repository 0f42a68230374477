import { copyFileSync, cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../support/polling.ts';
import { linesOf } from './manual.ts';
import { lagAnnotation } from './rig/cluster-dns.ts';
import { writeKubeconfig } from './rig/control-plane.ts';
import { installation } from './rig/images.ts';
import { type Outcome, run } from './rig/programs.ts';
import { root, theRig } from './rig/rig.ts';
import { note, state } from './rig/state.ts';

const nodePods = '-l app.kubernetes.io/name=quorate';

/** A person at a shell, in a folder with the deployment files, whose `kubectl` and Helm use one namespace. */
export class Operator {
  readonly namespace: string;
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  /** Lines that each script begins with: the manual's functions, and variables that a test has set. */
  #prelude = [linesOf('deploy', 'Commands in the cluster'), linesOf('deploy', 'More pods')].join('');

  private constructor(namespace: string) {
    this.namespace = namespace;
    this.folder = join(state, 'operators', namespace);
    this.env = { ...process.env, KUBECONFIG: writeKubeconfig(namespace), NO_COLOR: '1' };
    mkdirSync(this.folder, { recursive: true });
    cpSync(join(root, 'deploy'), join(this.folder, 'deploy'), { recursive: true });
    copyFileSync(join(root, 'compose.yaml'), join(this.folder, 'compose.yaml'));
    symlinkSync(join(installation.previousSource, 'deploy/helm/quorate'), join(this.folder, 'previous'));
  }

  /** Makes the namespace, which admits only pods of the standard `restricted`. */
  static async at(namespace: string): Promise<Operator> {
    const { plane } = await theRig();
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await plane.send('POST', '/api/v1/namespaces', { metadata: { name: namespace, labels } });
    await until('the service account', () => plane.get(`/api/v1/namespaces/${namespace}/serviceaccounts/default`));
    return new Operator(namespace);
  }

  /** Keeps variables or functions for all later scripts, as a shell would. */
  remember(lines: string): void {
    this.#prelude += `${lines}\n`;
  }

  /** Runs a script with the manual's words in capitals filled in. It ends at the first line that fails. */
  async attempt(script: string): Promise<Outcome> {
    const filled = script.replaceAll('REGISTRY', 'registry.example').replaceAll('.NAMESPACE.', `.${this.namespace}.`);
    note(`${this.namespace}$ ${filled.trim()}`);
    // `set -e` alone goes on after a failure within `a && b`, and a function's own lists are left alone.
    const strict = filled.replaceAll(/^(\S.* && .*[^\\{o\n])$/gm, (line) =>
      /#|\(\) \{|^(for|while) /.test(line) ? line : `${line} || exit`,
    );
    return await run('bash', ['-eo', 'pipefail', '-c', this.#prelude + strict], { cwd: this.folder, env: this.env });
  }

  /** Returns the script's output. @throws Error if it fails. */
  async run(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(script);
    if (code !== 0) throw new Error(`exit code ${code} of:\n${script}\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Repeats a script until it succeeds. Returns the seconds that this took. */
  async waitFor(script: string, withinSeconds = 120): Promise<number> {
    const beganMs = performance.now();
    for (; ; await pause(1000)) {
      const { code, stdout, stderr } = await this.attempt(script);
      const seconds = (performance.now() - beganMs) / 1000;
      if (code === 0) return seconds;
      if (seconds > withinSeconds)
        throw new Error(`waited ${withinSeconds} s for:\n${script}\n${stdout}${stderr}${await this.run('kubectl get pods')}`);
    }
  }

  /** Waits until there are so many pods of nodes, and all are ready. Returns the seconds that this took. */
  waitForPods(count: number): Promise<number> {
    const states = `kubectl get pods ${nodePods} --no-headers | awk '{ print $2, $3 }' | xargs`;
    return this.waitFor(`[ "$(${states})" = '${Array.from({ length: count }, () => '1/1 Running').join(' ')}' ]`);
  }

  /** The manual's first install, with further flags for Helm. Then it turns on the pod for commands. */
  async install({ founders = 3, flags = '', initFlags = '' } = {}): Promise<void> {
    const lines = linesOf('deploy', 'Kubernetes').replace('--nodes 3', `--nodes ${founders} ${initFlags}`);
    await this.run(lines.replace(/^helm install .*/m, `$& --set replicas=${founders} ${flags}`));
    await this.run(linesOf('deploy', 'Commands in the cluster', 1));
    await this.waitForPods(founders);
  }

  async delayDns(seconds: number): Promise<void> {
    await this.run(`kubectl annotate --overwrite namespace ${this.namespace} ${lagAnnotation}=${seconds}`);
  }

  /** Destroys the volumes of these pods, and lets the pods end at once, as when their machines burn. */
  async loseVolumes(...pods: string[]): Promise<void> {
    await this.run(
      `kubectl delete pvc ${pods.map((pod) => `data-${pod}`).join(' ')} --wait=false; kubectl delete pod ${pods.join(' ')} --now`,
    );
  }

  /** Ends all pods, so that later tests have the processor. */
  async leave(): Promise<void> {
    await this.run('kubectl delete statefulsets,deployments,cronjobs,jobs --all; kubectl delete pods --all --now');
  }
}
