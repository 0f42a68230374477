// The places in which a secret must never show up. Each function collects all text of one place.

import { execFile } from 'node:child_process';
import { globSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { secureFetch } from '../../../src/client/link/secure-fetch.ts';

const textAt = (path: string): string => {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    // The process has ended, or it is a folder.
    return '';
  }
};

/** The files of LevelDB with such names are data. */
export const logsIn = (folder: string): string =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => /(?<!\/\d+\.)\blog$/.test(name))
    .map((name) => textAt(join(folder, name)))
    .join('\n');

/** Looks at the command lines of all processes again and again, as any user of the machine can. */
export function watchCommandLines(): () => string {
  const seen = new Set<string>();
  const look = (): void => {
    for (const path of globSync('/proc/[0-9]*/cmdline')) seen.add(textAt(path));
  };
  const timer = setInterval(look, 100).unref();
  return () => {
    clearInterval(timer);
    look();
    return [...seen].join('\n');
  };
}

/** What arrives for a GET, also of a stream that stays open. The node is the test's own, so its certificate is not checked. */
async function answerAt(url: string, token: string): Promise<string> {
  const end = new AbortController();
  const fetch = secureFetch({ rejectUnauthorized: false, keepAlive: false });
  const { body, rawHeaders } = await fetch(url, { method: 'GET', headers: { authorization: `Bearer ${token}` }, signal: end.signal });
  const isEndless = rawHeaders?.['content-type'] === 'text/event-stream';
  let text = '';
  for await (const piece of body ?? []) {
    text += Buffer.from(piece).toString();
    if (isEndless && text.includes('event: current')) break;
  }
  end.abort();
  return text;
}

/** The answers of every GET route in the node's OpenAPI, for each of these ids, and for each name in those answers. */
export async function answersTo(base: string, token: string, ids: readonly string[]): Promise<string> {
  const { paths }: { paths: Record<string, { get?: unknown }> } = JSON.parse(await answerAt(`${base}/openapi.json`, token));
  const routes = Object.keys(paths).filter((path) => paths[path]?.get !== undefined);
  const filled = (path: string, names: readonly string[]): string[] =>
    path.includes('{') ? names.map((name) => path.replace(/\{.*?\}/, encodeURIComponent(name))) : [path];
  const queries: Readonly<Record<string, string>> = { '/v1/events': '?from=0&proofs=true', '/v1/history': '?full=true' };
  const answers = [];
  const open = routes.flatMap((path) => filled(path, ids));
  for (const path of open.filter((each) => !each.includes('{'))) answers.push(await answerAt(base + path + (queries[path] ?? ''), token));
  const names = new Set(Array.from(answers.join().matchAll(/\{"name":"([^"]+)","(?:bytes|size)"/g), ([, name = '']) => name));
  for (const path of open.filter((each) => each.includes('{')).flatMap((each) => filled(each, [...names])))
    answers.push(await answerAt(base + path, token));
  return answers.join('\n');
}

/** What the user `nobody` gets at these addresses. Needs root. */
export async function answersToAnotherUser(urls: readonly string[]): Promise<string> {
  const program = 'for (const url of process.argv.slice(1)) console.log(await (await fetch(url)).text())';
  const options = { uid: 65_534, gid: 65_534, cwd: '/', env: {} };
  return (await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program, ...urls], options)).stdout;
}
