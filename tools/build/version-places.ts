/** A file that repeats the version of package.json. Each match of the pattern is one copy. */
export interface VersionPlace {
  readonly file: string;
  readonly pattern: RegExp;
}

const after = (file: string, before: string): VersionPlace => ({
  file,
  pattern: new RegExp(String.raw`(?<=${before})\d+\.\d+\.\d+(?:-[\w.]*?(?=\.tgz|[^\w.]))?`, 'gm'),
});

export const versionPlaces: readonly VersionPlace[] = [
  after('package-lock.json', String.raw`"name": "quorate",\s+"version": "`),
  after('src/core/version.ts', "version: string = '"),
  after('sdk/quorate/__init__.py', '^__version__ = "'),
  after('deploy/helm/quorate/Chart.yaml', '^(?:version|appVersion): '),
  after('deploy/kubernetes/workers.yaml', 'image: quorate:'),
  after('docs/deploy.md', 'quorate(?:-client)?[-:]'),
  after('docs/guide/workers.md', 'quorate-'),
  after('docs/upgrades.md', String.raw`image\.tag=`),
];
