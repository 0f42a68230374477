import { dirname, join } from 'node:path';
import { expect } from 'chai';
import type { Command } from 'commander';
import { bareContext } from '../../../daemon/cli/context.ts';
import { createProgram } from '../../../daemon/program.ts';
import { alertRules, textOf } from './monitoring-files.ts';

const handbook = 'docs/operations.md';
const pages = [handbook, 'docs/deploy.md', 'docs/observability.md', 'docs/recovery.md', 'docs/upgrades.md', 'docs/security.md'];

/** The words of each call of the executable in the code of a page. */
const callsIn = (page: string): string[][] =>
  (page.match(/```[\s\S]*?```|`[^`]+`/g) ?? []).flatMap((code) =>
    [...code.replaceAll('\\\n', ' ').matchAll(/(?:^ *|[`(;] ?|&& |\d {2}|\* {2})quorate ([a-z][^\n`#|;&>)]*)/gm)].map(([, call = '']) =>
      call.trim().split(/ +/),
    ),
  );

/** The first word of a call that the executable doesn't know. Values are left alone, because a page has placeholders. */
function unknownIn(program: Command, words: readonly string[]): string | undefined {
  let command = program;
  for (const word of words) {
    if (command.commands.length === 0) break;
    const next = command.commands.find((each) => each.name() === word);
    if (next === undefined) return word;
    command = next;
  }
  const flags = [...program.options, ...command.options].flatMap(({ long, short }) => [long, short]);
  return words.find((word) => /^--?[a-z]/.test(word) && !flags.includes(word.split('=')[0]));
}

const anchorsOf = (page: string): string[] =>
  (page.match(/(?<=^#+ ).*/gm) ?? []).map((title) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );

describe("the operator's handbook", () => {
  let program: Command;
  before(async () => {
    program = await createProgram(bareContext({ out: () => {}, err: () => {} }));
  });

  it('has a page for each alert and for no other, with something to type', () => {
    const [, ...sections] = textOf(handbook).split('\n## Alerts\n')[1]?.split('\n### ') ?? [];

    expect(sections.map((section) => section.split('\n')[0])).to.have.members(alertRules().map(({ alert }) => alert));
    expect(sections.filter((section) => callsIn(section).length === 0)).to.deep.equal([]);
    for (const { alert, annotations } of alertRules()) expect(annotations.runbook).to.equal(`${handbook}#${alert.toLowerCase()}`);
  });

  it('names only commands and flags that exist; a wrong one is noticed', () => {
    const wrongIn = (page: string): string[] => callsIn(page).flatMap((words) => (unknownIn(program, words) ? words.join(' ') : []));

    expect(pages.flatMap((page) => wrongIn(textOf(page)))).to.deep.equal([]);
    expect(wrongIn('`quorate dr practise`, then\n```sh\nquorate status \\\n  --fast\n```')).to.have.length(2);
  });

  it('links only to sections that exist', () => {
    for (const page of pages)
      for (const [link, file = '', anchor] of textOf(page).matchAll(/\]\(([\w./-]*)#([^)]+)\)/g))
        expect(anchorsOf(textOf(file === '' ? page : join(dirname(page), file))), `${page}: ${link}`).to.include(anchor);
  });
});
