import { readdir, readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { failure, QuorateError } from '../core/errors.ts';
import type { BrowserRules } from './port/access.ts';

/** Limits what a page may load. */
export const pagePolicy =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'";

const guarding = {
  'content-security-policy': `${pagePolicy}; frame-ancestors 'none'`,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
};

/** The folder `dist`, as seen from the bundled executable and from the library. */
const folders = ['../', '../../'];

export const pageIcon =
  "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 24 24' fill='%2314866d'%3E%3Ccircle cx='12' cy='6' r='5'/%3E%3Ccircle cx='5.5' cy='17.5' r='5'/%3E%3Ccircle cx='18.5' cy='17.5' r='5' opacity='.35'/%3E%3C/svg%3E";

/** The dashboard, and the simulator's page. Each is a folder of `dist`. */
const places = ['ui', 'ui/sim'] as const;

/**
 * Serves the files of the dashboard at `/ui` and those of the simulator at `/ui/sim`. It reads each folder at the first
 * request for it. The files need no token, because they hold no data: the dashboard asks the same routes as any other
 * client, and the simulator asks nothing.
 */
export function serveDashboard(app: FastifyInstance, { ui = 'on' }: BrowserRules, turn: (request: FastifyRequest) => Promise<void>): void {
  for (const place of places) {
    // A promise, so that requests that come together share one reading.
    let files: Promise<ReadonlyMap<string, Buffer>> | undefined;
    const load = async (): Promise<ReadonlyMap<string, Buffer>> => {
      if (ui === 'off') throw new QuorateError(failure('not_found', 'the dashboard of this node is off; set ui = "on" or "read-only"'));
      files ??= readFiles(place).catch((error: unknown) => {
        files = undefined;
        throw error;
      });
      return await files;
    };
    app.get(`/${place}`, async (_request, reply) => {
      await load();
      // Relative, like all addresses of the page, so that a proxy may serve the node under a path.
      return reply.redirect(`${basename(place)}/`);
    });
    app.get<{ Params: { '*': string } }>(`/${place}/*`, async (request, reply) => {
      const name = request.params['*'];
      const all = await load();
      void reply.headers(guarding);
      if (name === '' || name === 'index.html')
        return reply
          .header('cache-control', 'no-store')
          .type('text/html; charset=utf-8')
          .send(all.get('index.html') ?? pageOf([...all.keys()].filter(isEntry), ui));
      const file = all.get(name);
      if (file === undefined) throw new QuorateError(failure('not_found', `the dashboard has no such file; its page is /${place}/`));
      const type = name.endsWith('.css') ? 'text/css' : 'text/javascript';
      void reply.headers({ 'cache-control': 'max-age=31536000, immutable', 'content-length': file.length }).type(`${type}; charset=utf-8`);
      // Fastify would go on reading a stream after the answer, where no limit counts it.
      if (request.method === 'HEAD') return reply.send(file);
      return reply.send(
        Readable.from(
          piecesOf(file, () => turn(request)),
          { objectMode: false, highWaterMark: 1 },
        ),
      );
    });
  }
}

const pieceBytes = 64 * 1024;

/** TLS encrypts all that is written at once, and keeps that copy until the client has read it. */
async function* piecesOf(file: Buffer, turn: () => Promise<void>): AsyncGenerator<Buffer> {
  for (let at = 0; at < file.length; at += pieceBytes) {
    await turn();
    yield file.subarray(at, at + pieceBytes);
  }
}

async function readFiles(place: string): Promise<ReadonlyMap<string, Buffer>> {
  for (const path of folders) {
    const folder = new URL(`${path}${place}/`, import.meta.url);
    const names = (await readdir(folder).catch(() => [])).filter((name) => /^(\w+-\w{8}\.(js|css)|index\.html)$/.test(name));
    if (names.length > 0)
      return new Map(await Promise.all(names.map(async (name) => [name, await readFile(new URL(name, folder))] as const)));
  }
  throw new QuorateError(failure('not_found', 'this installation has no dashboard; `npm run build` makes it'));
}

/** The page's script loads the other files, most of them on demand. */
const isEntry = (name: string): boolean => !name.startsWith('chunk-');

const pageOf = (names: readonly string[], mode: string): string => `<!doctype html>
<html lang="en" data-ui="${mode}">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Quorate</title>
<link rel="icon" href="${pageIcon}">
${names.map((name) => (name.endsWith('.css') ? `<link rel="stylesheet" href="${name}">` : `<script type="module" src="${name}"></script>`)).join('\n')}
</head>
<body><noscript>The dashboard needs JavaScript. In a terminal, try: quorate status</noscript></body>
</html>
`;
