import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { IStatefulSet } from 'kubernetes-models/apps/v1';
import type { IConfigMap, IContainer, ISecret } from 'kubernetes-models/v1';
import { parse, parseAllDocuments } from 'yaml';
import { readNode } from '../../../daemon/node/new-cluster.ts';
import { createProgram } from '../../../daemon/program.ts';
import { bareContext } from '../../../daemon/cli/context.ts';
import { runWith } from '../../support/processes/run.ts';
import { executable } from '../../support/processes/executable.ts';

const root = fileURLToPath(new URL('../../../..', import.meta.url));
const textOf = (file: string): string => readFileSync(join(root, file), 'utf8');
const { version } = JSON.parse(textOf('package.json')) as { version: string };

/** Runs a program to its end. @throws Error if it is not installed. */
function tool(program: string, args: readonly string[], options: { cwd?: string; env?: NodeJS.ProcessEnv } = {}) {
  const { error, status, stdout, stderr } = spawnSync(program, args, { cwd: root, encoding: 'utf8', ...options });
  if (error !== undefined) throw new Error(`this test needs ${program} on the PATH; .ci/run shows how to install it`, { cause: error });
  return { status, stdout, all: `${stdout}${stderr}` };
}

function outputOf(...call: Parameters<typeof tool>): string {
  const { status, stdout, all } = tool(...call);
  expect(status, all).to.equal(0);
  return stdout;
}

/** @throws Error unless the executable knows this command with its flags. Runs nothing. */
async function expectKnown(args: readonly string[]): Promise<void> {
  const program = await createProgram(bareContext({ out: () => {}, err: () => {} }), args);
  const accepted = new Error('accepted');
  program.hook('preAction', () => Promise.reject(accepted));
  expect(await program.parseAsync(args, { from: 'user' }).catch((error: unknown) => error), args.join(' ')).to.equal(accepted);
}

/** The arguments of each call of the executable in a script. */
const callsIn = (script: string): string[][] =>
  [...script.matchAll(/(?<![\w/-])quorate ([a-z][^\n>]*)/g)].map(([, args = '']) => args.trim().match(/"[^"]*"|\S+/g) ?? []);

describe('deployment files', () => {
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-deploy-'));
    mkdirSync(join(folder, 'bin'));
    symlinkSync(executable, join(folder, 'bin/quorate'));
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  });
  after(() => rmSync(folder, { recursive: true }));

  describe('the Helm chart', () => {
    const chart = 'deploy/helm/quorate';
    const objectsIn = (text: string) =>
      parseAllDocuments(text).map((document) => document.toJS() as { kind: string; apiVersion: string; spec?: object });
    const renderedAs = (release: string, ...flags: string[]) =>
      objectsIn(outputOf('helm', ['template', release, chart, '--namespace', 'team', ...flags]));
    const rendered = (...flags: string[]) => renderedAs('work', ...flags);
    const valuesOf = (...names: string[]): string[] => names.flatMap((name) => ['-f', `deploy/helm/values/${name}.yaml`]);
    const [workers] = objectsIn(textOf('deploy/kubernetes/workers.yaml'));
    /** The probe, the plan and all jobs. */
    let tools: ReturnType<typeof rendered>;
    let objects: ReturnType<typeof rendered>;
    let secret: ISecret;
    let set: IStatefulSet;
    before(async () => {
      objects = rendered();
      tools = rendered(...valuesOf('region-b'), '--set', 'replicas=0,promote.pod=work-0,promote.step=signed');
      set = objects.find(({ kind }) => kind === 'StatefulSet') as IStatefulSet;
      secret = parse((await runWith({}, 'cluster', 'init', '--nodes', '3', '--release', 'work', '-o', 'k8s-secret')).out) as ISecret;
      mkdirSync(join(folder, 'etc/quorate/founders'), { recursive: true });
      for (const [name, text] of Object.entries(secret.stringData ?? {})) writeFileSync(join(folder, 'etc/quorate/founders', name), text);
    });

    /** The variables of a container in this pod, as the kubelet makes them, with the root of its files in the test's folder. */
    function envOf(container: IContainer | undefined, pod: string): Record<string, string> {
      const env = { ...(objects.find(({ kind }) => kind === 'ConfigMap') as IConfigMap).data };
      for (const { name, value = pod, valueFrom } of container?.env ?? []) {
        const file = valueFrom?.secretKeyRef && join(folder, 'etc/quorate/founders', valueFrom.secretKeyRef.key);
        if (file === undefined) env[name] = moved(value.replaceAll(/\$\((\w+)\)/g, (all, other: string) => env[other] ?? all));
        else if (existsSync(file)) env[name] = readFileSync(file, 'utf8');
      }
      return env;
    }
    const moved = (text: string): string => text.replaceAll(/\/(var\/lib|etc)\/quorate/g, `${folder}$&`);
    function initialize(pod: string, of = set) {
      const [container] = of.spec?.template.spec?.initContainers ?? [];
      const [program = '', ...args] = container?.command ?? [];
      return tool(program, args.map(moved), { env: { PATH: process.env['PATH'], ...envOf(container, pod) } });
    }

    it('passes helm lint, and is of this release', () => {
      outputOf('helm', ['lint', '--strict', chart]);

      expect(parse(textOf(`${chart}/Chart.yaml`))).to.include({ appVersion: version });
    });

    it('has only fields that Kubernetes knows, with their types, as has the Secret; a misspelt one is noticed', () => {
      const values = 'storage.className=fast,env.QUORATE_METRICS_OPEN=true,env.QUORATE_SNAPSHOT_BYTES=67108864,tolerations[0].key=a';
      const more = 'tls.secretName=own,cli.enabled=true,replicas=0,restore.copy=newest,copies.remote=a:b,stopped={work-1}';
      const sourceOf = (object: { kind: string; apiVersion: string }): string =>
        `(${JSON.stringify(object, undefined, 1)}) satisfies import('kubernetes-models/${object.apiVersion}/${object.kind}').I${object.kind};`;
      writeFileSync(
        join(folder, 'right.cts'),
        [...objects, ...rendered('--set', `${values},${more}`), ...tools, ...(workers ? [workers] : []), secret].map(sourceOf).join('\n'),
      );
      writeFileSync(join(folder, 'wrong.cts'), sourceOf(set).replace('livenessProbe', 'livenesProbe'));
      const compilerOptions = { strict: true, noEmit: true, module: 'nodenext', skipLibCheck: true, types: [] };
      writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['right.cts', 'wrong.cts'] }));

      const { all } = tool(join(root, 'node_modules/.bin/tsc'), ['-p', '.'], { cwd: folder });

      expect(all).to.match(/^wrong\.cts.*livenesProbe.*\n$/);
    });

    it('never takes the quorum away by itself', async () => {
      const [node] = set.spec?.template.spec?.containers ?? [];
      const specs = objects.map(({ spec }) => JSON.stringify(spec)).join();

      expect(set.spec).to.deep.include({ podManagementPolicy: 'Parallel', updateStrategy: { type: 'OnDelete' } });
      const probes = [node?.livenessProbe, node?.readinessProbe].flatMap((probe) => callsIn(probe?.exec?.command?.at(-1) ?? ''));
      expect(probes.map((args) => args.join(' '))).to.deep.equal(['status --check live', 'status --check ready']);
      expect(specs).to.contain('"maxUnavailable":1').and.to.contain('"publishNotReadyAddresses":true');
      const [drain = []] = callsIn(node?.lifecycle?.preStop?.exec?.command?.at(-1) ?? '');
      await expectKnown(drain);
      expect(drain.join(' ')).to.contain('--permit 600s');
      expect(set.spec?.template.spec?.terminationGracePeriodSeconds).to.be.above(615);
      expect(set.spec?.volumeClaimTemplates?.[0]?.spec?.accessModes).to.deep.equal(['ReadWriteOncePod']);
    });

    it('gives a pod its own key of the Secret, valid settings, and the address that the genesis has for that key', async () => {
      const [node] = set.spec?.template.spec?.containers ?? [];
      const env = envOf(node, 'work-1');
      const dataDir = env['QUORATE_DATA_DIR'] ?? '';

      expect([initialize('work-1').all, initialize('work-1').status]).to.deep.equal(['', 0]);

      const { genesis, nodeId } = await readNode(dataDir);
      const addresses = { http: env['QUORATE_ADVERTISE_HTTP'], peer: `work-1.${set.spec?.serviceName}:7501` };
      expect(genesis.members[1]).to.deep.equal({ nodeId, name: 'work-1', ...addresses });
      expect(await runWith({ env }, 'config', 'check', '--data-dir', dataDir)).to.include({ code: 0 });
      expect(statSync(join(dataDir, 'key')).mode & 0o777).to.equal(0o600);
      expect(set.spec?.template.spec?.volumes?.[0]?.secret?.secretName).to.equal(secret.metadata?.name);
      expect(node?.volumeMounts?.map(({ name }) => name)).to.deep.equal(['data']);
    });

    it('takes variables from a Secret, so that no key of a collector has to be in the values', () => {
      const { spec } = rendered('--set', 'envFrom[0].secretRef.name=keys').find(({ kind }) => kind === 'StatefulSet') ?? {};

      expect(spec).to.nested.include({ 'template.spec.containers[0].envFrom[0].secretRef.name': 'keys' });
    });

    it('runs commands that exist in the probe, the plan, the jobs and the workers, and takes none of them for a node', async () => {
      const others = [...tools.filter(({ kind }) => /Deployment|Job/.test(kind)), workers].map((object) => JSON.stringify(object));
      const scripts = others.flatMap((text) => text.match(/(?<="sh","-c",)"(?:\\.|[^"])*"/g) ?? []);
      const calls = scripts.flatMap((script) => callsIn(JSON.parse(script) as string));

      expect(calls.map(([name]) => name)).to.have.members(['probe', 'plan', 'snapshot', 'dr', 'dr', 'agent']);
      for (const args of calls) await expectKnown(args);
      expect(others.join()).to.not.contain('"labels":{"app.kubernetes.io/name":"quorate"');
      expect(tool('helm', ['template', 'work', chart, '--set', 'promote.pod=work-0']).all).to.contain('set replicas to 0');
    });

    it('tells a promotion of earlier recoveries, whose fences it must not repeat', () => {
      const job = rendered('--set', 'replicas=0,promote.pod=work-0,promote.earlierRecoveries=2').find(({ kind }) => kind === 'Job');

      expect(JSON.stringify(job)).to.contain(' --earlier-recoveries 2 ');
    });

    it('has a release for each region and cell, whose pods have the keys and addresses of its Secret', async () => {
      const flags = ['--regions', 'a=3,b=3,c=2', '--cells', '2', '--domain', 'nodes.example.org', '-o', 'k8s-secret'];
      const secrets = objectsIn((await runWith({}, 'cluster', 'init', ...flags)).out) as ISecret[];
      const files = secrets.map(({ stringData = {} }) => stringData);

      expect(new Set(files.map((each) => each['admin.token']))).to.have.length(1);
      for (const [region, cell] of [
        ['a', 0],
        ['b', 1],
        ['c', 1],
      ] as const) {
        const release = `quorate-${region}-c${cell}`;
        const own = Object.entries(files[secrets.findIndex(({ metadata }) => metadata?.name === release)] ?? {});
        const found = renderedAs(release, ...valuesOf(`region-${region}`, `cell-${cell}`));
        const nodes = found.find(({ kind }) => kind === 'StatefulSet') as IStatefulSet;
        const pod = `${release}-${(nodes.spec?.replicas ?? 0) - 1}`;
        const env = envOf(nodes.spec?.template.spec?.containers[0], pod);
        const dataDir = env['QUORATE_DATA_DIR'] ?? '';
        for (const [name, text] of own) writeFileSync(join(folder, 'etc/quorate/founders', name), text);

        expect(initialize(pod, nodes)).to.include({ status: 0 });

        const { genesis, nodeId } = await readNode(dataDir);
        const addresses = { http: env['QUORATE_ADVERTISE_HTTP'], peer: env['QUORATE_ADVERTISE_PEER'] };
        expect(genesis.members.find((member) => member.nodeId === nodeId)).to.deep.include({ ...addresses, labels: { region } });
        expect(genesis.cell).to.deep.equal({ number: cell, of: 2 });
        expect(own.filter(([name]) => name.endsWith('.key'))).to.have.length(nodes.spec?.replicas ?? 0);
        expect(readFileSync(join(dataDir, 'cells.json'), 'utf8'))
          .to.contain('quorate-a-c0-0')
          .and.to.contain('quorate-a-c1-0');
        for (const prefix of ['external-dns.kubernetes.io', 'external-dns.alpha.kubernetes.io']) {
          expect(JSON.stringify(found)).to.contain(`${prefix}/hostname":"${release}.nodes.example.org"`);
          // The name for clients leads to cell 0.
          expect(JSON.stringify(found).includes(`${prefix}/set-identifier":"${region}"`)).to.equal(cell === 0);
        }
        expect(await runWith({ env }, 'config', 'check', '--data-dir', dataDir)).to.include({ code: 0 });
      }
    });

    describe('the init container of a founder', () => {
      const founders = () => join(folder, 'etc/quorate/founders');
      const tokens = () => join(folder, 'etc/quorate/join');
      const dataDir = () => join(folder, 'var/lib/quorate/work-0');
      const setWith = (values: string) => rendered('--set', values).find(({ kind }) => kind === 'StatefulSet') as IStatefulSet;
      const noteIn = (name: string) => (existsSync(join(dataDir(), name)) ? readFileSync(join(dataDir(), name), 'utf8') : undefined);
      const loseVolume = () => rmSync(dataDir(), { recursive: true, force: true });
      async function replaceSecret(): Promise<void> {
        const { stringData = {} } = parse(
          (await runWith({}, 'cluster', 'init', '--nodes', '1', '--release', 'work', '-o', 'k8s-secret')).out,
        ) as ISecret;
        for (const path of [founders(), tokens()]) rmSync(path, { recursive: true, force: true });
        mkdirSync(founders());
        for (const [name, text] of Object.entries(stringData)) writeFileSync(join(founders(), name), text);
      }
      beforeEach(async () => {
        loseVolume();
        await replaceSecret();
      });

      it('gives the node TLS while the Secret has an authority, and plain HTTP with the Secret of an earlier release', async () => {
        const [node] = set.spec?.template.spec?.containers ?? [];
        const started = async () => {
          initialize('work-0');
          return [(await readNode(dataDir())).settings.httpTls, envOf(node, 'work-0')['JOIN_URL']];
        };

        const withAuthority = await started();
        for (const name of ['scheme', 'authority.pem', 'ca.pem']) rmSync(join(founders(), name));

        expect(withAuthority).to.deep.equal([{ authority: 'authority.pem' }, 'https://work:7401']);
        expect(await started()).to.deep.equal([undefined, 'http://work:7401']);
      });

      it('lets it found only without further pods and join tokens', () => {
        const alone = setWith('replicas=1');
        const noteOf = (of: IStatefulSet) => initialize('work-0', of).all + (noteIn('await-members') ?? 'founds');

        const [grown, sole] = [set, alone].map(noteOf);
        mkdirSync(tokens());
        writeFileSync(join(tokens(), 'work-1'), 'token');

        expect(grown).to.match(/^the release has more pods than founders/);
        expect(sole).to.equal('founds');
        expect(noteOf(alone)).to.match(/^the Secret work-join has tokens/);
      });

      it('prints a value that permits this volume to found, and no later one', () => {
        initialize('work-0');
        const permitted = setWith(/--set (found\.work-0=\w+)/.exec(noteIn('await-members') ?? '')?.[1] ?? '');

        initialize('work-0', permitted);
        const withValue = noteIn('await-members');
        loseVolume();
        initialize('work-0', permitted);

        expect(withValue).to.equal(undefined);
        expect(noteIn('await-members')).to.contain('more pods than founders');
      });

      it("warns of another cluster's Secret, and advises only the volume of a founder to be deleted", async () => {
        initialize('work-0');
        await replaceSecret();

        const ofFounder = initialize('work-0');
        writeFileSync(join(dataDir(), 'join.token'), '');
        const ofJoined = initialize('work-0');

        expect([ofFounder.status, ofJoined.status]).to.deep.equal([0, 0]);
        expect(ofFounder.all).to.contain('are of different clusters').and.to.contain('kubectl delete pvc');
        expect(ofJoined.all).to.contain('are of different clusters').and.not.to.contain('delete');
        expect(JSON.parse(noteIn('secret.warning') ?? '')).to.include({ level: 'warn', msg: ofJoined.all.trim() });
      });
    });

    it('refuses values that it would ignore, and names that Kubernetes would refuse', () => {
      const refusalOf = (release: string, values: string) => tool('helm', ['template', release, chart, '--set', values]).all;

      expect(refusalOf('work', 'replicaCount=5')).to.contain("'replicaCount' not allowed");
      expect(refusalOf('w'.repeat(52), 'copies.enabled=true,copies.remote=a:b')).to.contain('with copies.enabled the limit is 46');
      expect(refusalOf('work', 'env.QUORATE_HTTP_PORT=8080')).to.contain('must be 7401');
      expect(refusalOf('work', 'restore.copy=newest,copies.remote=a:b')).to.contain('set replicas to 0');
    });

    it("keeps a tag of digits, replaces the chart's variables by those of `env`, and follows TLS everywhere", () => {
      writeFileSync(join(folder, 'values.yaml'), "image: { tag: 20270104 }\nenv: { QUORATE_HTTP_HOST: '::' }\ntls: { secretName: own }\n");

      const found = rendered(
        '-f',
        join(folder, 'values.yaml'),
        '--set',
        'probe.enabled=true,cli.enabled=true,copies.enabled=true,copies.remote=a:b',
      );

      const [node] = (found.find(({ kind }) => kind === 'StatefulSet') as IStatefulSet).spec?.template.spec?.containers ?? [];
      expect(node?.image).to.equal('quorate:20270104');
      expect(node?.env?.filter(({ name }) => name === 'QUORATE_HTTP_HOST')).to.deep.equal([{ name: 'QUORATE_HTTP_HOST', value: '::' }]);
      expect(envOf(node, 'work-0')['QUORATE_HTTP_ALLOWED_HOSTS']?.split(',')).to.include.members([
        'work-peers',
        'work-0.work-peers.team.svc',
      ]);
      expect([node?.livenessProbe?.httpGet?.scheme, node?.readinessProbe?.httpGet?.scheme]).to.deep.equal(['HTTPS', 'HTTPS']);
      expect(JSON.stringify(found)).not.to.contain('http://');
    });

    it('selects no pod by the name that its hook watches, once the release has no replicas', () => {
      const peers = tools.find((object) => JSON.stringify(object).includes('"clusterIP":"None"'));

      expect(peers?.spec).to.nested.include({ 'selector.quorate/replicas': '0' });
    });

    it('says what a further pod lacks', () => {
      expect(initialize('work-3')).to.include({
        status: 1,
        all: 'work-3 has no key in the Secret work, and no join token in the Secret work-join\n',
      });
    });
  });

  describe('compose.yaml', () => {
    interface Service {
      readonly image: string;
      readonly entrypoint?: readonly string[] | null;
      readonly command?: readonly string[] | null;
      readonly volumes?: readonly { readonly type: string; readonly source: string }[];
      readonly ports?: readonly { readonly host_ip: string }[];
    }
    let services: Readonly<Record<string, Service>>;
    before(() => {
      const config = outputOf('docker-compose', ['--profile', 'cli', 'config', '--format', 'json']);
      ({ services } = JSON.parse(config) as { services: typeof services });
    });

    it('mounts files that exist, opens ports on loopback only, and calls commands that exist', async () => {
      const all = Object.values(services);
      const files = all.flatMap(({ volumes = [] }) => volumes.filter(({ type }) => type === 'bind').map(({ source }) => source));
      const calls = all.flatMap(({ entrypoint, command }) =>
        entrypoint?.[0] === 'sh' ? callsIn(command?.[0] ?? '') : command ? [command] : [],
      );

      expect(files.filter((file) => !existsSync(file))).to.deep.equal([]);
      expect(new Set(all.flatMap(({ ports = [] }) => ports.map((port) => port.host_ip)))).to.have.keys('127.0.0.1');
      expect(calls).to.have.length(7);
      for (const args of calls) await expectKnown(args);
    });

    it('gives a client https if the certificate of an authority lies beside its token, and else http', () => {
      const script = services['cli']?.entrypoint?.at(-2)?.replaceAll('$$', '$') ?? '';
      const env = { PATH: process.env['PATH'], QUORATE_TOKEN_FILE: join(folder, 'admin.token') };
      const endpoints = (): string => outputOf('sh', ['-ec', script, 'printenv', 'QUORATE_ENDPOINTS'], { env });

      const before = endpoints();
      writeFileSync(join(folder, 'ca.pem'), '');

      expect(before).to.match(/^http:\/\/node-1:7401,/);
      expect(endpoints()).to.match(/^https:\/\/node-1:7401,/);
    });

    it('founds one cluster, whose members are its services and the targets of Prometheus, and have tokens and TLS', async () => {
      const [program = '', ...args] = [...(services['init']?.entrypoint ?? []), ...(services['init']?.command ?? [])];
      const options = { cwd: folder, env: { PATH: `${join(folder, 'bin')}:${process.env['PATH']}` } };

      // Compose prints `$` as `$$`.
      const script = args.map((word) => word.replaceAll('$$', '$'));

      outputOf(program, script, options);
      outputOf(program, script, options);

      const { genesis, asksTokens, settings } = await readNode(join(folder, services['node-2']?.command?.[2] ?? ''));
      const hosts = genesis.members.map(({ http }) => new URL(http));
      expect([asksTokens, settings.httpTls]).to.deep.equal([true, { authority: 'authority.pem' }]);
      expect(existsSync(join(folder, 'cluster/node-2/await-members'))).to.equal(true);
      expect(services).to.include.keys(hosts.map(({ hostname }) => hostname));
      expect(textOf('deploy/compose/prometheus.yml')).to.contain(hosts.map(({ host }) => `'${host}'`).join(', '));
    });
  });

  it('the Dockerfile copies files that exist, runs as no root, and calls commands that exist', async () => {
    const file = textOf('Dockerfile');
    const argsOf = (pattern: RegExp) => JSON.parse(pattern.exec(file)?.[1] ?? '') as string[];
    const copied = [...file.matchAll(/^COPY (?!--from)(.*) \S+$/gm)].flatMap(([, sources = '']) => sources.split(' '));
    const ignored = textOf('.dockerignore').split('\n');

    expect(copied.filter((source) => !existsSync(join(root, source)) || ignored.includes(source))).to.deep.equal([]);
    expect(file).to.match(/^USER 10001:10001$/m);
    // Process 1 can't kill itself, and has to reap orphans.
    expect(argsOf(/^ENTRYPOINT (.*)$/m)).to.deep.equal(['tini', '-s', '--', 'quorate']);
    await expectKnown(argsOf(/^HEALTHCHECK .* CMD (.*)$/m).slice(1));
    await expectKnown(argsOf(/^CMD (.*)$/m));
  });

  for (const name of ['quorate', 'quorate@', 'quorate-probe'])
    it(`the unit ${name}.service is valid, is hardened, and calls commands that exist`, async () => {
      const source = textOf(`deploy/systemd/${name}.service`);
      const unit = join(folder, `${name}.service`);
      const instance = unit.replace('@', '@1');
      // systemd-analyze wants programs that exist.
      writeFileSync(unit, source.replaceAll(/^(Exec\w+)=\w+/gm, `$1=${executable}`));

      // It only warns of an unknown setting.
      expect(tool('systemd-analyze', ['verify', instance])).to.include({ status: 0, all: '' });
      outputOf('systemd-analyze', ['security', '--offline=true', '--threshold=20', instance]);
      for (const args of callsIn(source.replaceAll(/^(?!Exec).*/gm, ''))) await expectKnown(args);
    });

  it('NSD accepts the zone; a mistake is noticed', () => {
    const zone = 'deploy/dns/quorate.example.org.zone';
    writeFileSync(join(folder, 'wrong'), textOf(zone).replace('192.0.2.10', '192.0.2.10x'));

    const codes = [zone, join(folder, 'wrong')].map((path) => tool('nsd-checkzone', ['quorate.example.org', path]).status);

    expect(codes).to.deep.equal([0, 1]);
  });
});
