import { chownSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { IPersistentVolumeClaim, IPod, ISecret, ISecretVolumeSource, IVolume } from 'kubernetes-models/v1';
import type { ControlPlane } from './control-plane.ts';
import { putFile, sh } from './programs.ts';
import { state } from './state.ts';

const diskOf = (claimUid = ''): string => join(state, 'disks', claimUid);

/** Plays the storage driver: gives each new claim a disk that belongs to root, as a new ext4 does. */
export async function provisionDisks(plane: ControlPlane): Promise<void> {
  for (const { metadata: { name, namespace, uid } = {}, spec } of await plane.list<IPersistentVolumeClaim>(
    '/api/v1/persistentvolumeclaims',
  )) {
    if (existsSync(diskOf(uid))) continue;
    mkdirSync(diskOf(uid), { recursive: true });
    mkdirSync(join(diskOf(uid), 'lost+found'), 0o700);
    await plane.send('POST', '/api/v1/persistentvolumes', {
      metadata: { name: `pv-${uid}` },
      spec: {
        capacity: spec?.resources?.requests,
        accessModes: spec?.accessModes,
        storageClassName: spec?.storageClassName,
        claimRef: { name, namespace, uid },
        csi: { driver: 'rig', volumeHandle: uid },
      },
    });
  }
}

/** The entries of a Secret; undefined if there is none. */
export async function readSecret(plane: ControlPlane, pod: IPod, name = ''): Promise<Record<string, string> | undefined> {
  const secret = await plane.get<ISecret>(`/api/v1/namespaces/${pod.metadata?.namespace}/secrets/${name}`);
  return secret && Object.fromEntries(Object.entries(secret.data ?? {}).map(([key, value]) => [key, atob(value)]));
}

/** The volumes of one pod: claims, Secrets and empty folders. */
export class PodVolumes {
  readonly #plane: ControlPlane;
  readonly #pod: IPod;
  readonly #folders = new Map<string, string>();
  /** The entries that each volume of a Secret shows, as text. */
  readonly #shown = new Map<string, string>();
  #writes = 0;

  constructor(plane: ControlPlane, pod: IPod) {
    this.#plane = plane;
    this.#pod = pod;
  }

  folderOf(volume: string): string {
    return this.#folders.get(volume) ?? join(state, 'volumes', this.#pod.metadata?.uid ?? '', volume);
  }

  /** Mounts the volumes, or brings their Secrets up to date. False while a Secret is missing. */
  async sync(): Promise<boolean> {
    const synced = await Promise.all((this.#pod.spec?.volumes ?? []).map((volume) => this.#sync(volume)));
    return !synced.includes(false);
  }

  async #sync({ name, persistentVolumeClaim, secret, emptyDir, projected }: IVolume): Promise<boolean> {
    if (secret !== undefined) return await this.#project(name, secret);
    if (this.#folders.has(name)) return true;
    if (persistentVolumeClaim !== undefined) {
      this.#folders.set(name, await this.#attach(persistentVolumeClaim.claimName));
    } else if ((emptyDir ?? projected) !== undefined) {
      // Kubernetes projects a service account's token into most pods. No pod of the rig uses it.
      sh(`mkdir -p ${this.folderOf(name)}; chmod 777 ${this.folderOf(name)}`);
      this.#folders.set(name, this.folderOf(name));
    } else {
      throw new Error(`the rig doesn't play the kind of the volume ${name}`);
    }
    return true;
  }

  /** Opens all files to the pod's group at each mount, as some drivers do whatever `fsGroupChangePolicy` says. */
  async #attach(claimName: string): Promise<string> {
    const { metadata, spec } = this.#pod;
    const claim = await this.#plane.get<IPersistentVolumeClaim>(
      `/api/v1/namespaces/${metadata?.namespace}/persistentvolumeclaims/${claimName}`,
    );
    const disk = diskOf(claim?.metadata?.uid);
    const group = spec?.securityContext?.fsGroup;
    if (group !== undefined) sh(`chgrp -R ${group} ${disk}; chmod -R ug+rw ${disk}; find ${disk} -type d -exec chmod ug+x,g+s {} +`);
    return disk;
  }

  /** Like the kubelet, replaces all files at once by swapping the link `..data`. */
  async #project(volume: string, { secretName, optional, items, defaultMode }: ISecretVolumeSource): Promise<boolean> {
    const entries = (await readSecret(this.#plane, this.#pod, secretName)) ?? (optional === true ? {} : undefined);
    if (entries === undefined) return false;
    if (optional !== true && items?.some(({ key }) => entries[key] === undefined) === true) return false;
    if (JSON.stringify(entries) === this.#shown.get(volume)) return true;
    this.#shown.set(volume, JSON.stringify(entries));
    const folder = this.folderOf(volume);
    const version = `..${++this.#writes}`;
    mkdirSync(join(folder, version), { recursive: true });
    for (const { key, path } of items ?? Object.keys(entries).map((name) => ({ key: name, path: name }))) {
      const content = entries[key];
      if (content !== undefined)
        chownSync(putFile(join(folder, version, path), content, defaultMode), 0, this.#pod.spec?.securityContext?.fsGroup ?? 0);
    }
    sh(`cd ${folder}; ln -s ${version} ..new; mv -T ..new ..data; find . -maxdepth 1 -xtype l -delete
      for name in $(ls ${version}); do [ -L $name ] || ln -s ..data/$name $name; done`);
    return true;
  }
}
