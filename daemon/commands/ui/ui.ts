import { once } from 'node:events';
import { buffer } from 'node:stream/consumers';
import type { Command } from 'commander';
import { noNodeLeft } from '../../../src/client/link/nodes.ts';
import { dashboardPageOf } from '../../../src/contract/dashboard-page.ts';
import { anySignal } from '../../../src/core/abort-signals.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { ApiError, CliHttp } from '../../cli/http.ts';
import { openSession, type Session } from '../../cli/session.ts';
import type { GlobalFlags } from '../../cli/settings.ts';
import { wholeTaskId } from '../../cli/short-ids.ts';
import { openBrowser, openPrivately } from './browser.ts';

/** Time for a browser to start and to ask for its ticket. */
const ticketMs = 20_000;

/** `ui`. */
export function addUiCommand(program: Command, context: Context): void {
  program
    .command('ui')
    .description('open the dashboard in a browser (env BROWSER)')
    .argument('[id]', 'a task, agent, vote, split, node or key, or the name of a page')
    .option('--no-open', 'start no browser; the printed address has your rights, so keep it secret')
    .addHelpText('after', example('quorate ui review-17'))
    .action(async (id: string | undefined, { open }: { readonly open: boolean }, command: Command) => {
      const session = openSession(command, context);
      const { printer, settings } = session;
      const base = await serving(session);
      const page = id === undefined ? '/now' : await pageOf(await wholeTaskId(id, session), base, session);
      if (settings.tls?.ca !== undefined && base.startsWith('https:')) return await serveOnLoopback(page, open, session);
      const plain = `${base}/ui/#${page}`;
      const isGiven = Boolean(
        command.optsWithGlobals<GlobalFlags>().token ?? (context.env['QUORATE_TOKEN'] || context.env['QUORATE_TOKEN_FILE']),
      );
      const token = isGiven || (await asksToken(base, session)) ? settings.token : undefined;
      // Browsers send no fragment to a server.
      const own = token === undefined ? plain : `${base}/ui/#${new URLSearchParams({ token, to: page }).toString()}`;
      const expiry = anySignal(context.interrupt, AbortSignal.timeout(ticketMs));
      const opened = open && (await (token === undefined ? openBrowser(plain, context.env) : openPrivately(own, context.env, expiry)));
      const url = opened ? plain : own;
      printer.value({ url, opened }, () => url);
      if (open && !opened && printer.format === 'table') printer.note('No browser could be started here. Open this address in one.');
    });
}

/** For a cluster with an authority of its own. Runs until Ctrl-C. */
async function serveOnLoopback(page: string, open: boolean, session: Session): Promise<void> {
  const { printer, settings, context } = session;
  const { LoopbackDashboard } = await import('./loopback-dashboard.ts');
  const dashboard = new LoopbackDashboard({ token: settings.token, tls: settings.tls, findNode: () => serving(session) });
  await dashboard.listen();
  const url = dashboard.urlOf(page);
  const announce = (opened: boolean): void => {
    printer.value({ url, opened }, () => url);
    if (printer.format === 'table') printer.note('The dashboard is served at this address until Ctrl-C.');
  };
  if (open) await openPrivately(url, context.env, context.interrupt, announce);
  else announce(false);
  if (!context.interrupt.aborted) await once(context.interrupt, 'abort');
  dashboard.close();
}

/** The first endpoint that serves the dashboard. @throws ApiError of a node that refuses, or else of the last one. */
async function serving({ settings: { endpoints, timeoutMs }, at, voters }: Session): Promise<string> {
  const errors: ApiError[] = [];
  if (voters?.hasMemory === true) await voters.start();
  for (const url of voters?.nodes.inOrder() ?? endpoints) {
    try {
      await buffer(await at(url).download('/ui/', timeoutMs));
      return url;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      errors.push(error);
    }
  }
  if (errors.some(({ status }) => status === 404))
    throw new ApiError('not_found', 'no node that answers serves the dashboard', 404, { next: 'start one with --ui on or --ui read-only' });
  throw errors.at(-1) ?? new ApiError('unavailable', noNodeLeft, 0);
}

/** A development cluster has a token, but doesn't ask for it. Then it stays out of the address. */
const asksToken = (base: string, { settings: { tls, timeoutMs }, context }: Session): Promise<boolean> =>
  new CliHttp({ endpoints: [base], tls, timeoutMs, signal: context.interrupt }).request('GET', '/v1/status').then(
    () => false,
    () => true,
  );

async function pageOf(id: string, base: string, { at }: Session): Promise<string> {
  const page = await dashboardPageOf(id, (path, query) =>
    at(base)
      .request('GET', path, { query: { ...query, consistency: 'local' } })
      .catch((error: unknown) => {
        if (error instanceof ApiError && (error.status === 404 || error.status === 400)) return undefined;
        throw error;
      }),
  );
  if (page !== undefined) return page;
  throw new ApiError('not_found', `there is no task, agent, vote, split, node or key ${id}`, 404, {
    next: '`quorate ui` opens the first page',
  });
}
