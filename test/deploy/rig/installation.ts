import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defined } from '../../../src/core/assert.ts';
import { version } from '../../../src/core/version.ts';
import { quoted, sh } from './programs.ts';

/** The release from which the suites upgrade. */
export const previous = { version: '1.4.0', commit: '3e28c3d7' };

const debianPackages = ['buildah', 'debootstrap', 'nftables', 'bubblewrap', 'iproute2', 'openssl', 'curl'];
const condaPackages = [
  ...['server', 'node', 'client'].map((part) => `kubernetes-${part}=1.34`),
  'kubernetes-helm=4',
  'docker-compose',
  'rclone',
];

function step(title: string, script: string): void {
  process.stdout.write(`${title}\n`);
  execFileSync('sh', ['-ec', script], { stdio: ['ignore', 'ignore', 'inherit'] });
}

/** The release of Node.js in the Dockerfile of a source tree. */
const nodeReleaseOf = (source: string): string =>
  defined(/^FROM node:(\d+)-slim/m.exec(readFileSync(join(source, 'Dockerfile'), 'utf8'))?.[1], 'the image begins with node:N-slim');

/** The lasting folder of the rig: its programs, and its images as `images/NAME:TAG/root` with `config.json`. */
export class Installation {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  get programs(): string {
    return join(this.folder, 'conda/bin');
  }

  /** The files of the previous release. */
  get previousSource(): string {
    return join(this.folder, `source-${previous.commit}`);
  }

  imageFolder(name: string): string {
    return join(this.folder, 'images', name);
  }

  /** Installs what is missing, and builds the Dockerfile of this checkout. */
  complete({ mayKeepImage }: { readonly mayKeepImage: boolean }): void {
    mkdirSync(join(this.folder, 'images'), { recursive: true });
    this.#installPrograms();
    if (!existsSync(join(this.previousSource, 'Dockerfile')))
      sh(`mkdir -p ${quoted(this.previousSource)}; git archive ${previous.commit} | tar -xC ${quoted(this.previousSource)}`);
    for (const source of [this.previousSource, process.cwd()]) this.#makeBase(nodeReleaseOf(source));
    this.#makeRcloneImage();
    if (!this.#hasImage(`quorate:${previous.version}`)) this.#build(this.previousSource, `quorate:${previous.version}`);
    if (!mayKeepImage || !this.#hasImage(`quorate:${version}`)) this.#build(process.cwd(), `quorate:${version}`);
  }

  #hasImage(name: string): boolean {
    return existsSync(join(this.imageFolder(name), 'config.json'));
  }

  get #buildah(): string {
    return `buildah --root ${quoted(join(this.folder, 'storage'))} --runroot ${quoted(join(this.folder, 'run'))} --storage-driver overlay`;
  }

  #installPrograms(): void {
    const missing = debianPackages.filter((name) => !sh(`dpkg-query -Wf '\${Status}' ${name} || true`).includes('ok installed'));
    if (missing.length > 0)
      step(
        `Installing ${missing.join(', ')}`,
        `apt-get update -qq; DEBIAN_FRONTEND=noninteractive apt-get install -qqy --no-install-recommends ${missing.join(' ')}`,
      );
    const conda = join(this.folder, 'conda');
    if (!existsSync(join(this.programs, 'rclone')))
      step(
        'Installing Kubernetes, Helm, Compose and rclone',
        `micromamba ${existsSync(conda) ? 'install' : 'create'} -qy -p ${quoted(conda)} -c conda-forge ${condaPackages.join(' ')}`,
      );
    // Only the program is unpacked, because the package would start a server.
    if (!existsSync(join(this.programs, 'etcd')))
      step(
        'Unpacking etcd',
        `work=$(mktemp -d); cd "$work"; apt-get update -qq; apt-get download -qq etcd-server; dpkg-deb -x etcd-server*.deb .
        install usr/bin/etcd ${quoted(this.programs)}; rm -r "$work"`,
      );
  }

  /** Stands in for node:RELEASE-slim, which is Debian's minimal system with Node.js under /usr/local. */
  #makeBase(release: string): void {
    const image = `node:${release}-slim`;
    if (sh(`${this.#buildah} images --format '{{.Name}}:{{.Tag}}'`).includes(`localhost/${image}`)) return;
    step(
      `Making a stand-in for ${image}`,
      `cd ${quoted(this.folder)}; rm -rf base nodejs
      debootstrap --variant=minbase bookworm base
      micromamba create -qy -p "$PWD/nodejs" -c conda-forge nodejs=${release}
      cp -a nodejs base/usr/local/node
      for program in node npm npx; do ln -s "../node/bin/$program" base/usr/local/bin; done
      rm -f base/var/cache/apt/archives/*.deb
      box=$(${this.#buildah} from scratch)
      ${this.#buildah} add -q "$box" base /
      ${this.#buildah} config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$box"
      ${this.#buildah} commit -q --rm "$box" localhost/${image}`,
    );
  }

  #makeRcloneImage(): void {
    if (this.#hasImage('rclone:1')) return;
    const image = this.imageFolder('rclone:1');
    step(
      'Making a stand-in for the image of rclone',
      `rm -rf ${quoted(image)}; mkdir ${quoted(image)}; cd ${quoted(image)}
      cp -al ../../base root; cp ${quoted(join(this.programs, 'rclone'))} root/usr/local/bin`,
    );
    writeFileSync(join(image, 'config.json'), JSON.stringify({ Env: ['PATH=/usr/local/bin:/usr/bin:/bin'], Entrypoint: ['rclone'] }));
  }

  /** Builds the unchanged Dockerfile. The build gets this machine's certificates and npm's cache. */
  #build(source: string, name: string): void {
    const npmrc = join(this.folder, 'npmrc');
    const draft = `${this.imageFolder(name)}.draft`;
    writeFileSync(npmrc, 'cafile=/run/ca.crt\nprefer-offline=true\n');
    // Without the format of Docker, HEALTHCHECK is dropped.
    step(
      `Building ${name}`,
      `${this.#buildah} build --quiet --isolation chroot --format docker --pull-never -t ${name} \\
        -v /etc/ssl/certs/ca-certificates.crt:/run/ca.crt:ro -v "$(npm config get cache):/root/.npm" \\
        -v ${quoted(`${npmrc}:/root/.npmrc:ro`)} ${quoted(source)}
      box=$(${this.#buildah} from --pull-never ${name})
      rm -rf ${quoted(draft)}; mkdir ${quoted(draft)}
      cp -a "$(${this.#buildah} mount "$box")" ${quoted(join(draft, 'root'))}
      ${this.#buildah} inspect --type image ${name} > ${quoted(join(draft, 'inspection.json'))}
      ${this.#buildah} rm "$box"; ${this.#buildah} rmi ${name}`,
    );
    const inspection = JSON.parse(readFileSync(join(draft, 'inspection.json'), 'utf8')) as { Docker: { config: unknown } };
    writeFileSync(join(draft, 'config.json'), JSON.stringify(inspection.Docker.config));
    rmSync(this.imageFolder(name), { recursive: true, force: true });
    renameSync(draft, this.imageFolder(name));
  }
}
