import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Tab } from '../../../support/dashboard/dashboard-tab.ts';

/** A page follows within this time, even after a change that has no event. */
const followMs = 25_000;
/** The same once the test has failed anyway, so that it ends in time. A busy machine may need longer. */
const hurriedMs = 3000;

/** The words that the row of each thing must have, by the thing's name. */
export type Rows = Readonly<Record<string, readonly string[]>>;

const plain = (text: string): string => text.replaceAll(/\s+/g, ' ').trim();

/** Reads a page as a person does, by roles and visible text, and notes where it differs from the truth. */
export class Reader {
  readonly differences: string[] = [];
  readonly #tab: Tab;

  constructor(tab: Tab) {
    this.#tab = tab;
  }

  async go(path: string): Promise<void> {
    await this.#tab.go(path);
  }

  /** Makes the page forget what it has seen itself. */
  async reload(): Promise<void> {
    await this.#tab.page.reload();
  }

  async text(): Promise<string> {
    return plain(await this.#tab.page.getByRole('main').innerText());
  }

  note(what: string, isTrue: boolean, found: unknown): void {
    if (!isTrue) this.differences.push(`${what}; found ${JSON.stringify(found)}`);
  }

  /** The page has all these texts. */
  async says(what: string, ...wanted: readonly (string | RegExp)[]): Promise<void> {
    await this.#equals(what, [], async () => {
      const text = await this.text();
      const missing = wanted.filter((each) => (typeof each === 'string' ? !text.includes(each) : !each.test(text)));
      return missing.length === 0 ? [] : [`no ${missing.join(', no ')}`, text.slice(0, 700)];
    });
  }

  /** A picture of the page explains one of its parts with these words. */
  async draws(what: string, wanted: RegExp): Promise<void> {
    const hints = () => this.#tab.page.getByRole('main').getByRole('img').allTextContents();
    await this.#equals(what, true, async () => (await hints()).some((text) => wanted.test(text)));
  }

  /** The rows whose names match are exactly these. */
  async lists(what: string, names: RegExp, wanted: Rows, role: 'row' | 'listitem' = 'row'): Promise<void> {
    await this.#equals(what, [], async () => {
      const texts = (await this.#tab.page.getByRole('main').getByRole(role).allInnerTexts()).map(plain);
      const rows = Map.groupBy(texts, (text) => names.exec(text)?.[0]);
      const surplus = [...rows.keys()].filter((name) => name !== undefined && wanted[name] === undefined);
      const wrong = Object.entries(wanted).flatMap(([name, words]) => {
        const isRight = rows.get(name)?.some((text) => words.every((word) => ` ${text} `.includes(` ${word} `)));
        return isRight === true ? [] : `${name} should have "${words.join('", "')}", but has "${rows.get(name)?.join(' / ') ?? 'no row'}"`;
      });
      return [...surplus.map((name) => `${name} is surplus`), ...wrong];
    });
  }

  /** Each of these names stands in one link with its count. */
  async counts(what: string, wanted: Readonly<Record<string, number>>): Promise<void> {
    await this.#equals(what, wanted, async () => {
      const links = (await this.#tab.page.getByRole('main').getByRole('link').allInnerTexts()).map((text) => plain(text).toLowerCase());
      const countOf = (name: string): number =>
        Number(links.find((text) => new RegExp(`^${name} ?\\d+$`).test(text))?.slice(name.length) ?? 0);
      return Object.fromEntries(Object.keys(wanted).map((name) => [name, countOf(name)]));
    });
  }

  async #equals(what: string, wanted: unknown, read: () => Promise<unknown>): Promise<void> {
    const limitMs = this.differences.length === 0 ? followMs : hurriedMs;
    const endMs = performance.now() + limitMs;
    let found = await read();
    while (!isDeepStrictEqual(found, wanted) && performance.now() < endMs) found = await sleep(150).then(read);
    this.note(`${what}: expected ${JSON.stringify(wanted)} within ${limitMs} ms`, isDeepStrictEqual(found, wanted), found);
  }
}
