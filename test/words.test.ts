import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folders = ['src', 'daemon', 'sim', 'tools', 'ui', 'docs'];
const pages = ['README.md', 'ARCHITECTURE.md', 'CONTRIBUTING.md', 'SECURITY.md', 'test/README.md'];

/** Words that hide the meaning, with better ones. */
const unclear: readonly (readonly [word: string, better: string])[] = [
  ['whoever', 'name the subject, such as "a node that"'],
  ['whomever', 'name the object, such as "the node that"'],
  ['nobody', '"no node", "no member" or "no one"'],
  ['anew', '"again" or "from scratch"'],
  ['for ever', '"permanently" or "never again"'],
  ['in vain', '"without success"'],
  ['(?:come|comes|came) of', '"the result of"'],
  ['what came', 'name the thing that arrived'],
  ['(?:goes|went) by', '"uses", "is judged by" or "passes"'],
  ['furthest', '"most up to date" or "highest"'],
  ['(?:given|gives|gave) up', '"timed out", "expired", "marked down", "failed" or "stops waiting"'],
  ['(?:let|lets|letting) go', '"releases", "drops" or "forgets"'],
  ['heed(?:s|ed|ing)?', '"accepted" or "ignored"'],
  ['of no account', '"ignored"'],
  ['(?:come|comes|came) to nothing', '"failed"'],
  ['all the same', '"still" or "anyway"'],
];

/** A text without code blocks and quoted code of a page, or without the marks of comments. Line numbers stay. */
const wordsOf = (file: string, text: string): string =>
  file.endsWith('.md')
    ? withoutBlocks(text).replaceAll(/`[^`\n]*`/g, '`…`')
    : text.replaceAll(/^[ \t]*(?:\/\*\*?|\*(?!\/)|\/\/)[ \t]*/gm, '').replaceAll("\\'", "'");

const withoutBlocks = (page: string): string => page.replaceAll(/^ *```[\s\S]*?^ *```/gm, (code) => code.replaceAll(/[^\n]/g, ''));

/** All places of a pattern, as `file:line: "what was found"`. A space in the pattern stands for a line break too. */
function places(file: string, text: string, pattern: string, flags = ''): readonly (readonly [place: string, found: RegExpExecArray])[] {
  return [...text.matchAll(new RegExp(pattern.replaceAll(' ', '\\s+'), `g${flags}`))].map((found) => [
    `${file}:${text.slice(0, found.index).split('\n').length}: "${found[0].replaceAll(/\s+/g, ' ')}"`,
    found,
  ]);
}

/** Names in code and hyphenated names may contain the words: `liars-move-nobody`. */
const unclearWords = (file: string, text: string): string[] =>
  unclear.flatMap(([word, better]) =>
    places(file, wordsOf(file, text), `(?<![\\w-])${word}(?![\\w-])`, 'i').map(([place]) => `${place}: write ${better}`),
  );

/** Comments that begin with a relative clause: only its end would tell what they are about. */
const riddles = (file: string, text: string): string[] =>
  file.endsWith('.md')
    ? []
    : places(file, text, '(?:/\\*\\*?\\s*(?:\\* )?|(?<!//[^\\n]*\\n\\s*)// )(?:Who|What)(?:ever)?\\b').map(
        ([place]) => `${place}: begin with the thing itself, or with a verb`,
      );

/** Comments and paragraphs of more than 120 columns. Tables, code and the targets of links may be longer. */
function longLines(file: string, text: string): string[] {
  const isProse = file.endsWith('.md') ? /^(?! *[|<])/ : /^\s*(?:\/\*\*?|\*|\/\/) /;
  const lines = (file.endsWith('.md') ? withoutBlocks(text) : text).split('\n');
  return lines.flatMap((line, at) => {
    const { length } = line.replaceAll(/\]\([^)]*\)|https?:\S+/g, '');
    return length > 120 && isProse.test(line) ? [`${file}:${at + 1}: ${length} columns; the limit is 120`] : [];
  });
}

/** References to pages, or to sections of pages, that are not in the repository. */
function lostReferences(file: string, text: string): string[] {
  const words = wordsOf(file, text);
  const designs = places(file, words, '\\bdesign [A-Z§]?\\s*\\d[\\d.]*');
  const pagesNamed = places(file, words, '(?<![\\w./-])((?:docs/[\\w./-]+|README|ARCHITECTURE|CONTRIBUTING)\\.md)(?:, "([^"]+)")?');
  const links = file.endsWith('.md') ? places(file, words, '\\]\\((?!\\w+:)([^)#\\s]+)') : [];
  return [
    ...designs,
    ...pagesNamed.filter(([, [, path = '', section]]) => !hasSection(path, section)),
    ...links.filter(([, [, to = '']]) => !existsSync(join(root, dirname(file), to))),
  ].map(([place]) => `${place} is not in the repository`);
}

const hasSection = (path: string, section: string | undefined): boolean =>
  existsSync(join(root, path)) &&
  (section === undefined ||
    textOf(path)
      .split('\n')
      .some((line) => line.replace(/^#+ /, '') === section.replaceAll(/\s+/g, ' ')));

const textOf = (file: string): string => readFileSync(join(root, file), 'utf8');

const texts: readonly (readonly [file: string, text: string])[] = [
  ...pages,
  ...folders.flatMap((folder) =>
    readdirSync(join(root, folder), { withFileTypes: true, recursive: true })
      .filter((entry) => entry.isFile() && /\.(?:tsx?|md)$/.test(entry.name))
      .map((entry) => relative(root, join(entry.parentPath, entry.name))),
  ),
].map((file) => [file, textOf(file)]);

const found = (check: (file: string, text: string) => readonly string[], except = ''): string[] =>
  texts.flatMap(([file, text]) => (file === except ? [] : check(file, text)));

describe('plain words', () => {
  it('begin with the subject', () => {
    expect(found(riddles)).to.deep.equal([]);
  });

  it('are those of the glossary', () => {
    expect(found(unclearWords, 'docs/glossary.md')).to.deep.equal([]);
  });

  it('fit into 120 columns', () => {
    expect(found(longLines)).to.deep.equal([]);
  });

  it('refer only to pages and sections that are in the repository', () => {
    expect(found(lostReferences)).to.deep.equal([]);
  });

  it('would notice each mistake', () => {
    expect(riddles('a.ts', '/** Who asked is answered. */')).to.have.length(1);
    expect(riddles('a.ts', '/**\n * What is left.\n */')).to.have.length(1);
    expect(unclearWords('a.ts', "fail('nobody answers');")).to.have.length(1);
    expect(unclearWords('a.ts', '// It waits for\n// ever.\n')).to.have.length(1);
    expect(riddles('a.ts', '// The leader sends\n// what is missing.\n// What else?')).to.have.length(0);
    expect(unclearWords('a.ts', "const name = 'liars-move-nobody';")).to.have.length(0);
    expect(longLines('a.ts', `// ${'long '.repeat(30)}`)).to.have.length(1);
    expect(longLines('a.md', `| ${'long '.repeat(30)} |`)).to.have.length(0);
    expect(lostReferences('a.ts', '// Protocol design 1.5.')).to.have.length(1);
    expect(lostReferences('a.ts', '// README.md, "No such section"')).to.have.length(1);
  });
});
