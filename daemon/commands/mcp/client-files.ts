import { isDeepStrictEqual } from 'node:util';
import { parse, stringify } from 'smol-toml';
import * as z from 'zod';
import { jsonIn } from '../../../src/core/parse-json.ts';
import { jsonSlipIn } from '../../cli/slips.ts';

export type Entry = Readonly<Record<string, unknown>>;

const fields = z.record(z.string(), z.unknown()).default({});
const names = z.array(z.unknown()).default([]);

/** All variables that the bridge reads. Codex passes on only those that its entry names, and skips unset ones. */
export const bridgeVariables = [
  'QUORATE_TOKEN',
  'QUORATE_TOKEN_FILE',
  'QUORATE_ENDPOINTS',
  'QUORATE_CONTEXT',
  'QUORATE_CA',
  'QUORATE_CLIENT_CERT',
  'QUORATE_CLIENT_KEY',
  'QUORATE_LEARN_VOTERS',
  'QUORATE_AGENT',
  'QUORATE_MCP_TOOLS',
  'QUORATE_USER_DIR',
  'XDG_CONFIG_HOME',
  'NODE_EXTRA_CA_CERTS',
];

/** VS Code asks for the token once and stores it, because it may not expand a variable in a header. */
const tokenInput = { type: 'promptString', id: 'quorate-token', description: 'Token for Quorate', password: true };

/** The header `Authorization` in the syntax of each client. */
export const authorizations = {
  claude: `Bearer \${QUORATE_TOKEN}`,
  cursor: `Bearer \${env:QUORATE_TOKEN}`,
  vscode: `Bearer \${input:${tokenInput.id}}`,
};

const credentialFields = ['headers', 'http_headers', 'env_http_headers', 'bearer_token_env_var'];
const originOf = (url: unknown): string | undefined => (typeof url === 'string' && URL.canParse(url) ? new URL(url).origin : undefined);

/** Flags of the bridge. Those of a group belong together: if one is given, the group is replaced. */
const flagGroups = [['--name'], ['--tools'], ['--endpoints', '--context', '--ca']];

/** The new arguments, and the old flags that they don't replace. */
function mergedArgs(old: readonly unknown[], given: readonly unknown[]): unknown[] {
  const kept = flagGroups.filter((group) => !group.some((flag) => given.includes(flag))).flat();
  return [...given, ...kept.flatMap((flag) => (old.includes(flag) ? [flag, old[old.indexOf(flag) + 1]] : []))];
}

/** The new entry, with all that a person has added to the old one. */
function mergedEntry(old: Record<string, unknown>, entry: Entry): Entry {
  const { type: _type, command: _command, args, url, headers, env_vars: passed, ...added } = old;
  if (added['bearer_token_env_var'] === 'QUORATE_TOKEN') delete added['bearer_token_env_var'];
  const ownHeaders = Object.entries(fields.parse(headers)).filter(
    ([name, value]) => name !== 'Authorization' || !Object.values(authorizations).includes(String(value)),
  );
  if (ownHeaders.length > 0) added['headers'] = { ...fields.parse(entry['headers']), ...Object.fromEntries(ownHeaders) };
  const before = originOf(url);
  const after = originOf(entry['url']);
  if (before !== undefined && after !== undefined && before !== after && credentialFields.some((name) => name in added))
    throw new Error('the headers or token that were added to its entry would go to another host');
  const variables = names.parse(passed);
  if (variables.some((name) => !bridgeVariables.includes(String(name))))
    added['env_vars'] = [...new Set([...variables, ...names.parse(entry['env_vars'])])];
  if ('args' in entry) added['args'] = mergedArgs(names.parse(args), names.parse(entry['args']));
  return { ...entry, ...added };
}

export function withJson(text: string, list: string, entry: Entry): string {
  const exact = (key: string, value: unknown): unknown => {
    if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER) throw new Error(`the number of ${key} would be rounded`);
    return value;
  };
  const slip = text.trim() !== '' && jsonIn(text) === undefined ? jsonSlipIn(text) : undefined;
  if (slip !== undefined) throw new Error(`it is not plain JSON (${slip})`);
  const all = fields.parse(text.trim() === '' ? {} : JSON.parse(text, exact));
  const servers = fields.parse(all[list]);
  const quorate = mergedEntry(fields.parse(servers['quorate']), entry);
  if (fields.parse(quorate['headers'])['Authorization'] === authorizations.vscode) {
    const inputs = z.array(fields).parse(all['inputs'] ?? []);
    if (!inputs.some(({ id }) => id === tokenInput.id)) all['inputs'] = [...inputs, tokenInput];
  }
  return `${JSON.stringify({ ...all, [list]: { ...servers, quorate } }, undefined, /^[ \t]+(?=")/m.exec(text)?.[0] ?? 2)}\n`;
}

/** The meaning of a text as plain objects; undefined if it is not TOML. */
function meaningOf(text: string): Entry | undefined {
  try {
    return structuredClone(parse(text));
  } catch {
    return undefined;
  }
}

/** Headers, pairs and other lines: the shortest runs of lines that parse, so no string is taken for a header. */
function statementsOf(text: string): string[] {
  const statements: string[] = [];
  let open = '';
  for (const line of text.split(/(?<=\n)/)) {
    const mayEnd = open === '' || /"""|'''|[\]}]/.test(line);
    open += line;
    if (!mayEnd || meaningOf(open) === undefined) continue;
    statements.push(open);
    open = '';
  }
  return [...statements, open];
}

/** The comments of a pair: the ends of lines without which it means the same. */
const commentsOf = (pair: string): string[] =>
  [...pair.matchAll(/#(?=([^\r\n]*))/g)]
    .map(({ index, 1: rest = '' }) => ({ index, end: index + 1 + rest.length }))
    .filter(({ index, end }) => isDeepStrictEqual(meaningOf(pair.slice(0, index) + pair.slice(end)), meaningOf(pair)))
    .filter(({ end }, at, all) => all[at - 1]?.end !== end)
    .map(({ index, end }) => pair.slice(index, end));

/** Codex does not start if an entry has a setting of the other transport. */
const settingsOf = { bridge: ['env', 'env_vars', 'cwd'], http: ['bearer_token_env_var', 'http_headers', 'env_http_headers'] };

/** Changes only the pairs that differ, and checks that the result means what it should. */
export function withToml(text: string, entry: Entry): string {
  const all = structuredClone(parse(text));
  const servers = fields.parse(all['mcp_servers']);
  const old = fields.parse(servers['quorate']);
  const quorate = mergedEntry(old, entry);
  const misfit = settingsOf['url' in entry ? 'bridge' : 'http'].find((key) => key in quorate);
  if (misfit !== undefined) throw new Error(`its entry has ${misfit}, which Codex refuses beside ${'url' in entry ? 'url' : 'command'}`);
  const end = text.includes('\r\n') ? '\r\n' : '\n';
  const differs = (key: string): boolean => !isDeepStrictEqual(old[key], quorate[key]);
  const pairs = Object.entries(quorate).flatMap(([key, value]) => (differs(key) ? [stringify({ [key]: value }).trim() + end] : []));
  const ended = text === '' || text.endsWith('\n') ? text : text + end;
  const added = servers['quorate'] === undefined ? `${text.trim() === '' ? '' : end}[mcp_servers.quorate]${end}` : '';
  let isOwn = false;
  const changed = statementsOf(ended + added).flatMap((statement) => {
    const meaning = meaningOf(statement);
    if (statement.trimStart().startsWith('[')) {
      isOwn = isDeepStrictEqual(meaning, { mcp_servers: { quorate: {} } });
      return isOwn ? [statement, ...pairs] : [statement];
    }
    return isOwn && Object.keys(meaning ?? {}).some(differs) ? commentsOf(statement).map((comment) => comment + end) : [statement];
  });
  if (!isDeepStrictEqual(meaningOf(changed.join('')), { ...all, mcp_servers: { ...servers, quorate } }))
    throw new Error('its entry is not written as a table [mcp_servers.quorate]');
  return changed.join('');
}
