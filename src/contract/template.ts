import { failure, QuorateError } from '../core/errors.ts';
import { isObject } from '../core/object-of.ts';
import { nearest } from '../core/text.ts';

// A task's prompt is a template with `{{column}}` for each cell. `sdk/quorate/_prompts.py` renders it alike.

const placeholder = /\{\{(?!\{)(.{0,500}?)\}\}/gs;
/** Stands for the whole payload, unless a column has this name. */
const wholePayload = 'payload';
/** Stands for two opening braces. */
const quotedBraces = '"{{"';
/** Bounds the length of a rendered prompt. */
const maxPlaceholders = 256;

/** A header may have a line break or a no-break space, which no one types. */
const asTyped = (name: string): string => name.normalize('NFC').replaceAll(/\s+/g, ' ').trim();

const columnNamed = (name: string, columns: readonly string[]): string | undefined =>
  columns.includes(name) ? name : columns.find((column) => asTyped(column) === asTyped(name));

const namesIn = (template: string): string[] =>
  [...template.matchAll(placeholder)].map(([, name = '']) => name).filter((name) => name.trim() !== quotedBraces);

const cellText = (cell: unknown): string => (typeof cell === 'string' ? cell : (cell ?? null) === null ? '' : JSON.stringify(cell));

export const columnsOfPayload = (payload: unknown): readonly string[] => (isObject(payload) ? Object.keys(payload) : []);

/**
 * Replaces each placeholder by its cell, in one pass, so that no cell is expanded. A cell that the payload lacks is
 * empty. If the template has no placeholder, the payload follows it.
 */
export function renderTemplate(template: string, payload: unknown): string {
  const columns = columnsOfPayload(payload);
  const text = template.replaceAll(placeholder, (_, name: string) => {
    if (name.trim() === quotedBraces) return '{{';
    const column = columnNamed(name, columns);
    if (column !== undefined && isObject(payload)) return cellText(payload[column]);
    return name.trim() === wholePayload ? cellText(payload) : '';
  });
  return namesIn(template).length > 0 || cellText(payload) === '' ? text : `${text}\n\n${cellText(payload)}`;
}

/** @throws QuorateError if a placeholder is not closed, or names none of the columns. */
export function checkTemplate(template: string, columns: readonly string[]): void {
  const flaw = flawOfTemplate(template, columns);
  if (flaw !== undefined) throw new QuorateError(failure('invalid_argument', flaw));
}

function flawOfTemplate(template: string, columns: readonly string[]): string | undefined {
  if (template.trim() === '') return 'the prompt is empty';
  const names = namesIn(template);
  if (names.length > maxPlaceholders) return `the prompt has ${names.length} placeholders; the limit is ${maxPlaceholders}`;
  const known = new Set([wholePayload, ...columns.map(asTyped)]);
  const unknown = names.map(asTyped).find((name) => !known.has(name));
  if (unknown !== undefined) return `the prompt has {{${unknown}}}, but there is no such column; ${hintFor(unknown, columns.map(asTyped))}`;
  const [open] = /\{\{.{0,40}/u.exec(template.replaceAll(placeholder, '…')) ?? [];
  return open && `the prompt lacks }} after ${open}; for the braces themselves, write {{${quotedBraces}}}`;
}

function hintFor(name: string, columns: readonly string[]): string {
  if (columns.length === 0) return `the input has no columns, and {{${wholePayload}}} stands for a whole payload`;
  const wanted = name.toLowerCase();
  const folded = columns.map((column) => column.toLowerCase());
  const near = nearest(wanted, folded) ?? folded.find((column) => column.includes(wanted));
  if (near !== undefined) return `did you mean {{${columns[folded.indexOf(near)]}}}?`;
  return `the columns are ${columns.slice(0, 30).join(', ')}${columns.length > 30 ? ', …' : ''}`;
}
