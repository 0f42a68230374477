import { type Document, isMap, isNode, isSeq, visit } from 'yaml';
import { messageOf } from '../../src/core/errors.ts';
import { InexactJson } from '../../src/core/exact-json.ts';
import { isObject } from '../../src/core/object-of.ts';
import { CliError, usageError } from './errors.ts';
import { type Item, jsonAt, jsonItems } from './json-items.ts';
import { noteTo } from './output.ts';
import { jsonSlipIn } from './slips.ts';
import { maxListBytes, maxValueBytes, pathIn, type Reader, readDocument, tooLarge } from './user-file.ts';
import { parseYaml, type YamlFile } from './yaml-documents.ts';

/** Limit of the uses of one anchor: each task of a flow may use it. A nested one counts many times. */
const maxAliasCount = 2000;

export interface ListKind {
  /** The name of the items. The list may stand under it in an object. */
  readonly field: string;
  /** A field that every item has, by which one that stands alone is known. */
  readonly mark: string;
  readonly example: string;
}

interface ListFile extends ListKind {
  readonly name: string;
  readonly text: string;
  readonly reader: Reader;
}

/** Reads a list that fits into one request from YAML or JSON, or from stdin for `-`. @throws CliError */
export async function readList(argument: string, kind: ListKind, reader: Reader): Promise<readonly Item[]> {
  const file = await listFile(argument, maxValueBytes, kind, reader);
  try {
    if (isJson(file)) return [...itemsOfJson(file)];
  } catch (error) {
    // YAML may begin like JSON, and have comments further down.
    if (!(error instanceof CliError) || error.cause instanceof InexactJson || /\}\s*\n\{/.test(file.text)) throw error;
  }
  return itemsOfYaml(file);
}

/** Reads a list that may be too long to keep parsed. Each pass over JSON parses it again. @throws CliError */
export async function readLongList(argument: string, kind: ListKind, reader: Reader): Promise<Iterable<Item>> {
  const file = await listFile(argument, maxListBytes, kind, reader);
  return isJson(file) ? { [Symbol.iterator]: () => itemsOfJson(file) } : itemsOfYaml(file);
}

async function listFile(argument: string, maxBytes: number, kind: ListKind, reader: Reader): Promise<ListFile> {
  const { name, text } = await readDocument(pathIn(argument), maxBytes, reader);
  if (text.trim() === '') throw usageError(`${name} is empty: it has no ${kind.field}`, `write for example ${kind.example}`);
  if (/^\s*(```|\/\/)/.test(text)) throw usageError(`${name}: line 1 is not YAML or JSON`, jsonSlipIn(text));
  const file = { ...kind, name, text, reader };
  if (!/[:[{#%]|^-/.test(firstLineOf(file))) throw noList(file);
  return file;
}

const firstLineOf = ({ text }: ListFile): string => text.trimStart().split('\n', 1).join('');

/** Whether it begins like JSON, or has an object on each line, which YAML can't have. */
const isJson = ({ text }: ListFile): boolean => /^\s*((\[\s*)?\{\s*["“]|\{.*\}\s*\n\{)/.test(text);

function noList(file: ListFile): CliError {
  const form = /[,;\t]/.test(firstLineOf(file)) ? 'a table (CSV)' : 'plain text';
  return usageError(
    `${file.name} has no list of ${file.field}: line 1 is ${form}, not JSON or YAML`,
    `write lines like ${file.example}${file.field === 'tasks' ? ', or submit its rows with `quorate task submit TYPE --from`' : ''}`,
  );
}

function* itemsOfJson(file: ListFile): Generator<Item> {
  let added = 0;
  for (const { line, place, value: text } of jsonItems(file.text, file.name)) {
    const value = jsonAt(text, (within) => `${file.name}: line ${line + within - 1}`, `write for example ${file.example}`);
    const list = wrappedIn(value, file, () => false);
    if (list === undefined) yield { line, place: place + added, value };
    else for (const item of list) yield { line, place: place + added++, value: item };
  }
}

/** Fields beside a list that ask for nothing: they describe the file, or commands print them with a list. */
const descriptiveFields = new Set(['name', 'title', 'description', 'comment', '$schema', 'version', 'index']);

/** The list in an object around it, if any. @throws CliError for another field, which would be ignored. */
function wrappedIn(value: unknown, { name, field, mark }: ListFile, hasAnchor: (key: string) => boolean): readonly unknown[] | undefined {
  if (!isObject(value) || mark in value) return undefined;
  const list: unknown = Reflect.get(value, field);
  if (!Array.isArray(list)) return undefined;
  const ignored = Object.keys(value).filter((key) => key !== field && !descriptiveFields.has(key) && !hasAnchor(key));
  if (ignored.length > 0)
    throw usageError(
      `${name} has ${ignored.join(', ')} beside "${field}", which would have no effect`,
      `write such fields in each of the ${field}`,
    );
  return list;
}

/** Whether a node of YAML defines an anchor, by which the items can use it. */
function definesAnchor(node: unknown): boolean {
  let isFound = false;
  if (isNode(node)) visit(node, { Value: (_, { anchor }) => void (isFound ||= anchor !== undefined) });
  return isFound;
}

function itemsOfYaml(file: ListFile): readonly Item[] {
  if (file.text.length > maxValueBytes) throw tooLarge(`${file.name}, which is not JSON,`, maxValueBytes);
  const { documents, lineAt } = parseYaml(file.text, file.name, (text) => noteTo(file.reader, text));
  const lists = documents.map((document) => listOf(document, lineAt, file)).filter((list) => list !== undefined);
  if (lists.length === 0) throw usageError(`${file.name} has no list of ${file.field}`, `write for example ${file.example}`);
  return lists.flat().map((item, at) => ({ ...item, place: at + 1 }));
}

/** Undefined for an empty document. */
function listOf(document: Document.Parsed, lineAt: YamlFile['lineAt'], file: ListFile): Omit<Item, 'place'>[] | undefined {
  const { name, field, mark } = file;
  const value = plainValueOf(document, name);
  const { contents } = document;
  if (value === null) return undefined;
  if (typeof value !== 'object') throw noList(file);
  const rangeOf = (node: unknown) => (isNode(node) ? node.range : undefined) ?? document.range;
  if (mark in value) return [{ line: lineAt(rangeOf(contents)[0]), value }];
  const list = Array.isArray(value) ? value : wrappedIn(value, file, (key) => definesAnchor(document.get(key, true)));
  if (list === undefined) throw usageError(`${name} has no list of ${field}`, `write a list, or an object with the list as "${field}"`);
  const nodes: unknown = isMap(contents) ? document.get(field) : contents;
  return list.map((item: unknown, at) => ({ line: lineAt(rangeOf(isSeq(nodes) ? nodes.items[at] : nodes)[0]), value: item }));
}

function plainValueOf(document: Document.Parsed, name: string): unknown {
  try {
    return document.toJS({ maxAliasCount });
  } catch (error) {
    throw usageError(`${name} is not valid YAML or JSON: ${messageOf(error)}`);
  }
}
