import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { Browser, Locator, Page } from 'playwright-core';

const axe = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8');
const screenshots = fileURLToPath(new URL('../../../screenshots', import.meta.url));

const looks = {
  light: { colorScheme: 'light', width: 1280 },
  dark: { colorScheme: 'dark', width: 1280 },
  phone: { colorScheme: 'dark', width: 375 },
} as const;

/** A tab with the dashboard. It notes all that a page must never do. */
export class Tab {
  readonly page: Page;
  /** Errors of scripts, breaches of the policy, and requests to other hosts. */
  readonly faults: string[] = [];
  /** The requests that change something, such as `POST tasks/a/retry`. */
  readonly changes: string[] = [];
  /** Number of open streams of events. */
  streams = 0;

  private constructor(page: Page, origin: string) {
    this.page = page;
    const count = (url: string, step: number): void => void (this.streams += url.includes('/v1/events') ? step : 0);
    page.on('pageerror', (error) => this.faults.push(error.stack ?? error.message));
    page.on('console', (message) => void (/Content.Security.Policy/i.test(message.text()) && this.faults.push(message.text())));
    page.on('dialog', (dialog) => void (dialog.type() === 'confirm' ? dialog.accept() : this.faults.push(dialog.message())));
    page.on('request', (request) => {
      const url = new URL(request.url());
      if (url.origin !== origin) this.faults.push(`a request to ${url.href}`);
      if (request.method() !== 'GET') this.changes.push(`${request.method()} ${url.pathname.slice('/v1/'.length)}`);
      count(request.url(), 1);
    });
    page.on('requestfailed', (request) => count(request.url(), -1));
    page.on('requestfinished', (request) => count(request.url(), -1));
  }

  static async open(browser: Browser, url: string): Promise<Tab> {
    const tab = new Tab(await browser.newPage({ viewport: { width: 1280, height: 720 } }), new URL(url).origin);
    tab.page.setDefaultTimeout(60_000);
    await tab.page.goto(url);
    return tab;
  }

  /** Goes to a page without loading the document again, and waits for these texts. */
  async go(path: string, ...texts: (string | RegExp)[]): Promise<void> {
    await this.page.evaluate(`location.hash = ${JSON.stringify(path)}`);
    await this.sees(...texts);
  }

  async sees(...texts: (string | RegExp)[]): Promise<void> {
    for (const text of texts) await this.page.locator('body').filter({ hasText: text }).waitFor();
  }

  button(name: string): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  /** Clicks twice at the place of a control, 200 ms apart, whatever is there by then. Returns the changes once all is calm. */
  async doubleClick(control: Locator): Promise<readonly string[]> {
    this.changes.length = 0;
    await control.click({ trial: true });
    const { x = 0, y = 0, width = 0, height = 0 } = (await control.boundingBox()) ?? {};
    await this.page.mouse.move(x + width / 2, y + height / 2);
    await this.isCalm();
    // A timer of the page sends the second click, so that a busy test can't delay it.
    await this.page.evaluate(`new Promise((clicked) => {
      const place = { clientX: ${x + width / 2}, clientY: ${y + height / 2}, detail: 1, bubbles: true, cancelable: true };
      const click = () => document.elementFromPoint(place.clientX, place.clientY).dispatchEvent(new MouseEvent('click', place));
      click();
      setTimeout(() => clicked(click()), 200);
    })`);
    await this.isCalm();
    return [...this.changes];
  }

  /** Waits until no action runs or pauses. */
  async isCalm(): Promise<void> {
    await this.page.locator('body:not(:has([aria-busy=true], [aria-disabled=true]))').waitFor();
  }

  /** Checks the page with axe and for its width. With SCREENSHOTS=1, saves a picture in `dist/screenshots`. */
  async check(name: string, ...kinds: (keyof typeof looks)[]): Promise<void> {
    const { page } = this;
    if (await page.evaluate('window.axe === undefined')) await page.evaluate(axe);
    for (const kind of kinds) {
      const { colorScheme, width } = looks[kind];
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 720 });
      // The page has followed the new width when the next frame is drawn.
      await page.evaluate('new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn)))');
      if (process.env['SCREENSHOTS'] === '1') await page.screenshot({ path: join(screenshots, `${name}-${kind}.png`), fullPage: true });
      const found = await page.evaluate(`axe.run({ preload: false, resultTypes: ['violations'] }).then(({ violations }) => [
        ...violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)),
        ...(document.documentElement.scrollWidth > innerWidth ? ['wider than the window'] : []),
      ])`);
      expect(found, `${name}, ${kind}`).to.deep.equal([]);
    }
  }
}
