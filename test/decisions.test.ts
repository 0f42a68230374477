import { readdirSync, readFileSync } from 'node:fs';
import { expect } from 'chai';

const folder = new URL('../../docs/decisions/', import.meta.url);
const textOf = (file: string): string => readFileSync(new URL(file, folder), 'utf8');
const pages = readdirSync(folder).filter((file) => /^\d/.test(file));

describe('decisions', () => {
  it('have their number in the title, and that title in the index', () => {
    const index = textOf('README.md');

    const wrong = pages.filter((file) => {
      const [, title = ''] = /^# (.*)/.exec(textOf(file)) ?? [];
      return !title.startsWith(`${Number.parseInt(file, 10)}. `) || !index.includes(`[${title}](${file})`);
    });

    expect(pages).to.include('0001-sans-io-cores.md');
    expect(wrong).to.deep.equal([]);
  });

  it('have the same sections', () => {
    const layout = /^Context, Decision, (?:Rejected alternatives, )?Consequences$/;
    const sectionsIn = (file: string): string => (textOf(file).match(/(?<=^## ).*/gm) ?? []).join(', ');

    const wrong = pages.filter((file) => !layout.test(sectionsIn(file)));

    expect(wrong, 'write Context, Decision, perhaps Rejected alternatives, and Consequences').to.deep.equal([]);
  });
});
