import { createServer, type Server } from 'node:http';
import { expect } from 'chai';
import type { Browser, Page } from 'playwright-core';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { json, post } from '../../support/polling.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

describe('end to end: web pages in a browser', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;
  let node: string;
  let browser: Browser;
  let pages: Server;
  let pagesPort: number;

  before(async () => {
    pages = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<!doctype html><title>A page</title>'));
    await new Promise<void>((resolve) => pages.listen(0, '127.0.0.1', resolve));
    const address = pages.address();
    pagesPort = typeof address === 'object' && address !== null ? address.port : 0;

    [cluster, browser] = await Promise.all([
      ProcessCluster.withKeys({ 'http-allowed-origins': `http://friend.test:${pagesPort}` }, 1),
      startBrowser('--host-resolver-rules=MAP *.test 127.0.0.1'),
    ]);
    node = cluster.endpoints[0] ?? '';
    await post(`${node}/v1/tasks`, { id: 'private', type: 'x' });
  });

  after(async () => {
    await browser?.close();
    pages?.close();
    await cluster?.down();
  });

  async function open(url: string): Promise<Page> {
    const page = await browser.newPage();
    await page.goto(url);
    return page;
  }

  /**
   * Tries to reach the node from a page of that origin: with a request without a preflight, by reading, and with a
   * WebSocket.
   */
  async function attack(name: string): Promise<Record<string, unknown>> {
    const page = await open(`http://${name}.test:${pagesPort}/`);
    const script = `(async () => {
      const body = JSON.stringify({ id: ${JSON.stringify(`by-${name}`)}, type: 'x' });
      await fetch('${node}/v1/tasks', { method: 'POST', mode: 'no-cors', body });
      const read = await fetch('${node}/v1/tasks/private').then((answer) => answer.status, () => 'refused');
      const socket = new WebSocket('${node.replace('http', 'ws')}/v1/stream');
      const stream = await new Promise((resolve) => {
        socket.onmessage = () => resolve('open');
        socket.onerror = () => resolve('refused');
      });
      return { read, stream };
    })()`;
    const seen = await page.evaluate<Record<string, unknown>>(script);
    return { ...seen, submitted: (await json(`${node}/v1/tasks/by-${name}`))?.['state'] };
  }

  it('lets no page of another origin submit, read or open a stream', async () => {
    expect(await attack('evil')).to.deep.equal({ read: 'refused', stream: 'refused', submitted: undefined });
  });

  it('lets the pages of an allowed origin do all of it', async () => {
    expect(await attack('friend')).to.deep.equal({ read: 200, stream: 'open', submitted: 'pending' });
  });

  it('lets no page learn what exists by embedding it, also where the browser names no site', async () => {
    const page = await open(`http://127.0.0.1:${pagesPort}/`);
    const outcomesOf = (id: string): Promise<unknown> =>
      page.evaluate(`Promise.all(['127.0.0.1', '0.0.0.0', '[::ffff:127.0.0.1]'].flatMap((host) => ['object', 'script', 'img'].map((tag) =>
        new Promise((resolve) => {
          const element = document.createElement(tag);
          element[tag === 'object' ? 'data' : 'src'] = 'http://' + host + ':${new URL(node).port}/v1/tasks/${id}';
          element.onload = element.onerror = ({ type }) => resolve(host + ' ' + tag + ' ' + type);
          document.body.append(element);
        }))))`);

    expect(await outcomesOf('private')).to.deep.equal(await outcomesOf('absent'));
  });

  it('answers no page whose name was rebound to the node', async () => {
    const status = async (base: string): Promise<unknown> =>
      (await open(`${base}/livez`)).evaluate("fetch('/v1/tasks/private').then((answer) => answer.status)");

    expect(await status(`http://evil.test:${new URL(node).port}`)).to.equal(421);
    expect(await status(node)).to.equal(200);
  });
});
