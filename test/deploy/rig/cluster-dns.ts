import type { IEndpointSlice } from 'kubernetes-models/discovery.k8s.io/v1';
import type { INamespace, IService } from 'kubernetes-models/v1';
import type { ControlPlane } from './control-plane.ts';

export const clusterDomain = 'cluster.local';

/** The annotation of a namespace that makes its names late by so many seconds. */
export const lagAnnotation = 'rig/dns-lag-seconds';

/** More than the longest lag of a suite. */
const keptMs = 120_000;

interface View {
  readonly atMs: number;
  readonly names: ReadonlyMap<string, readonly string[]>;
}

function namesOf(services: readonly IService[], slices: readonly IEndpointSlice[]): View['names'] {
  const names = new Map<string, readonly string[]>();
  const add = (name: string, address: string): void => void names.set(name, [...(names.get(name) ?? []), address]);
  for (const { metadata, spec } of services) {
    const name = `${metadata?.name}.${metadata?.namespace}.svc.${clusterDomain}`;
    if (spec?.clusterIP !== 'None') {
      add(name, spec?.clusterIP ?? '');
      continue;
    }
    const own = slices.filter(
      ({ metadata: of }) => of?.namespace === metadata?.namespace && of?.labels?.['kubernetes.io/service-name'] === metadata?.name,
    );
    for (const { addresses, hostname, conditions } of own.flatMap(({ endpoints }) => endpoints ?? []))
      for (const address of conditions?.ready === true ? addresses : []) {
        add(name, address);
        add(`${hostname}.${name}`, address);
      }
  }
  return names;
}

/** Plays CoreDNS. With a lag it shows the cluster of that time ago: new names are missing, and old addresses remain. */
export class ClusterDns {
  #views: readonly View[] = [];
  /** A lag doesn't reach back before it was set. */
  readonly #lags = new Map<string, { readonly ms: number; readonly sinceMs: number }>();

  resolve(name: string): readonly string[] | undefined {
    const namespace = name.slice(0, -`.svc.${clusterDomain}`.length).replace(/.*\./, '');
    const { ms = 0, sinceMs = 0 } = this.#lags.get(namespace) ?? {};
    const shownMs = Math.max(performance.now() - ms, sinceMs);
    return this.#views.findLast(({ atMs }) => atMs <= shownMs)?.names.get(name);
  }

  async refresh(plane: ControlPlane): Promise<void> {
    const [services, slices, namespaces] = await Promise.all([
      plane.list<IService>('/api/v1/services'),
      plane.list<IEndpointSlice>('/apis/discovery.k8s.io/v1/endpointslices'),
      plane.list<INamespace>('/api/v1/namespaces'),
    ]);
    const atMs = performance.now();
    this.#views = [...this.#views.filter((view) => view.atMs > atMs - keptMs), { atMs, names: namesOf(services, slices) }];
    for (const { metadata: { name = '', annotations } = {} } of namespaces) {
      const ms = 1000 * Number(annotations?.[lagAnnotation] ?? 0);
      if (this.#lags.get(name)?.ms !== ms) this.#lags.set(name, { ms, sinceMs: atMs });
    }
  }
}
