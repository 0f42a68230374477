import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folders = ['.ci', 'bin', 'daemon', 'deploy', 'docs', 'examples', 'plugin', 'sdk', 'sim', 'src', 'test', 'tools', 'ui'];

const files = [
  ...readdirSync(root, { withFileTypes: true }),
  ...folders.flatMap((folder) => readdirSync(join(root, folder), { withFileTypes: true, recursive: true })),
]
  .filter((entry) => entry.isFile())
  .map((entry) => relative(root, join(entry.parentPath, entry.name)));

const textOf = (file: string): string => readFileSync(join(root, file), 'utf8');

const withoutBlocks = (page: string): string => page.replaceAll(/^ *```[\s\S]*?^ *```/gm, '');

/** The anchors of a page's headings, as GitHub makes them: a repeated one gets a number. */
function anchorsOf(page: string): string[] {
  const seen = new Map<string, number>();
  return [...withoutBlocks(page).matchAll(/^#+ (.*)/gm)].map(([, heading = '']) => {
    const slug = heading
      .toLowerCase()
      .replaceAll(/\]\([^)]*\)|[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-');
    const earlier = seen.get(slug) ?? 0;
    seen.set(slug, earlier + 1);
    return earlier === 0 ? slug : `${slug}-${earlier}`;
  });
}

/** The targets of a page's relative links and images, as paths from the root. */
function linksOf(file: string, page: string): string[] {
  const prose = withoutBlocks(page).replaceAll(/`[^`\n]*`/g, '');
  return [...prose.matchAll(/(?:\]\(|^\[[^\]]+\]: +)(?!\w+:)([^)\s]+)/gm)].map(([, to = '']) =>
    to.startsWith('#') ? file + to : join(dirname(file), to),
  );
}

/** The pages of the manual that any text names by their path from the root. */
const mentionsOf = (text: string): string[] => text.match(/(?<![\w./-])docs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? [];

function isBroken(target: string): boolean {
  const [path = '', anchor] = target.split('#');
  if (!existsSync(join(root, path))) return true;
  return anchor !== undefined && !anchorsOf(textOf(path)).includes(anchor);
}

const brokenIn = (file: string, targets: readonly string[]): string[] => targets.filter(isBroken).map((target) => `${file}: ${target}`);

describe('links', () => {
  it('lead from every Markdown file to files and headings that exist', () => {
    const pages = files.filter((file) => file.endsWith('.md'));

    expect(pages).to.include.members(['README.md', 'docs/guide/tasks.md']);
    expect(pages.flatMap((file) => brokenIn(file, linksOf(file, textOf(file))))).to.deep.equal([]);
  });

  it('lead from code, messages and alerts to pages and headings that exist', () => {
    // Tests make up paths, and logs and compiled Python are not ours to keep current.
    const sources = files.filter((file) => !/^test\/|\.(?:log|pyc)$/.test(file));

    expect(sources).to.include.members(['daemon/cli/errors.ts', 'deploy/prometheus/alerts.yml']);
    expect(sources.flatMap((file) => brokenIn(file, mentionsOf(textOf(file))))).to.deep.equal([]);
  });

  it('lead from the index to every page of the manual', () => {
    const pages = files.filter((file) => /^docs\/(?!decisions\/|README).*\.md$/.test(file));

    expect(linksOf('docs/README.md', textOf('docs/README.md'))).to.include.members(pages);
  });

  it('lead from the index of decisions to every decision', () => {
    const pages = files.filter((file) => /^docs\/decisions\/\d/.test(file));
    const listed = linksOf('docs/decisions/README.md', textOf('docs/decisions/README.md'));

    expect(pages).to.include('docs/decisions/0001-sans-io-cores.md');
    expect(
      pages.filter((page) => !listed.includes(page)),
      'add a line to docs/decisions/README.md',
    ).to.deep.equal([]);
  });

  it('count as broken if the file or the heading is missing', () => {
    const good = '[a](../README.md#quick-start) [b](#next-steps) [c](https://example.org/gone.md) `[d](gone.md)`';
    const bad = '![a](gone.png) [b](../README.md#gone) [c](#gone)\n[d]: gone.md';

    expect(linksOf('docs/start.md', `${good} ${bad}`).filter(isBroken)).to.deep.equal([
      'docs/gone.png',
      'README.md#gone',
      'docs/start.md#gone',
      'docs/gone.md',
    ]);
    expect(mentionsOf('See docs/start.md, docs/start.md#gone and docs/gone.md.').filter(isBroken)).to.deep.equal([
      'docs/start.md#gone',
      'docs/gone.md',
    ]);
  });

  it('know a heading by the anchor that GitHub gives it', () => {
    const page = "# The log's `chain`\n```sh\n# a comment\n```\n## What-if\n## [What-if](a.md)";

    expect(anchorsOf(page)).to.deep.equal(['the-logs-chain', 'what-if', 'what-if-1']);
  });
});
