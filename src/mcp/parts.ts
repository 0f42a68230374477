import { failure, QuorateError } from '../core/errors.ts';
import type { ToolOutcome } from './tool.ts';

/** Limit of a result's JSON. Codex cuts the middle out of more than 12,000 bytes, unless it knows the model. */
export const maxToolResultBytes = 11_000;
/** The share of that for a tool's data, and for one part. The rest is for the sentence and for messages. */
const maxDataBytes = 9_500;

export const jsonBytesOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value) ?? '');

/** A value that a result leaves out, or a piece of it. Text stays as it is, and other values are JSON. */
interface Omission {
  readonly field: string;
  readonly format: 'text' | 'json';
  readonly text: string;
}

/** The outcome within the limit. It names what it leaves out, and the calls that return it. */
export function boundedOutcome(outcome: ToolOutcome): ToolOutcome {
  const { text, rest } = outcome;
  if (rest === undefined) return outcome;
  const omissions: Omission[] = [];
  const data = fittingFields(outcome.data, maxDataBytes, '', omissions);
  if (omissions.length === 0) return outcome;
  const omitted = omissions.map(({ field }) => field);
  const parts = rest === 'parts' ? omissions.flatMap(piecesOf).length : undefined;
  const next = rest === 'parts' ? `the same call with part: 1 (of ${parts})` : rest.call;
  return {
    ...outcome,
    text: `${text} Too long for one result, and so left out: ${omitted.join(', ')}. Read it by ${next}.`,
    data: { omitted, parts, ...data },
    next,
  };
}

/** One part of what `boundedOutcome` leaves out. It is cut from a new reading, so any node can answer. */
export function partOfOutcome(outcome: ToolOutcome, part: number): ToolOutcome {
  const omissions: Omission[] = [];
  fittingFields(outcome.data, maxDataBytes, '', omissions);
  const pieces = omissions.flatMap(piecesOf);
  const piece = pieces[part - 1];
  const parts = pieces.length;
  if (piece === undefined) throw new QuorateError(failure('invalid_argument', `part: is ${part}, but the result has ${parts}`));
  return {
    text: `Part ${part} of ${parts}, from ${piece.field}.`,
    data: { part, parts, ...piece },
    next: part < parts ? `the same call with part: ${part + 1}` : outcome.next,
  };
}

/** As much of a value as fits. A list keeps its first items. Adds the rest to `omissions`. */
function fitting(value: unknown, roomBytes: number, field: string, omissions: Omission[]): unknown {
  if (jsonBytesOf(value) <= roomBytes) return value;
  // Half of a user's value could be taken for all of it.
  if (
    typeof value !== 'object' ||
    value === null ||
    /\b(payload|result|outcome|saved|value)$/.test(field) ||
    roomBytes < maxDataBytes / 8
  ) {
    omissions.push(omissionOf(field, value));
    return undefined;
  }
  if (!Array.isArray(value)) return fittingFields(value, roomBytes, `${field}.`, omissions);
  let bytes = 1;
  const count = value.findIndex((item) => (bytes += jsonBytesOf(item) + 1) > roomBytes);
  const kept: unknown[] = count > 0 ? value.slice(0, count) : [fitting(value[0], roomBytes, `${field}[0]`, omissions)];
  if (kept.length < value.length) omissions.push(omissionOf(`${field}[${kept.length}:]`, value.slice(kept.length)));
  return kept;
}

/** The smallest fields get their room first. */
function fittingFields(value: object, roomBytes: number, prefix: string, omissions: Omission[]): Record<string, unknown> {
  const kept: Record<string, unknown> = { ...value };
  const sizes = Object.keys(kept).map((name) => ({ name, bytes: jsonBytesOf(kept[name]) }));
  let leftBytes = roomBytes;
  for (const { name } of sizes.toSorted((a, b) => a.bytes - b.bytes)) {
    kept[name] = fitting(kept[name], leftBytes, `${prefix}${name}`, omissions);
    leftBytes -= jsonBytesOf({ [name]: kept[name] });
  }
  return kept;
}

const omissionOf = (field: string, value: unknown): Omission =>
  typeof value === 'string' ? { field, format: 'text', text: value } : { field, format: 'json', text: JSON.stringify(value) };

function piecesOf({ text, ...about }: Omission): Omission[] {
  const pieces: Omission[] = [];
  for (let at = 0; at < text.length;) {
    let piece = text.slice(at, at + maxDataBytes);
    while (jsonBytesOf(piece) > maxDataBytes) piece = piece.slice(0, Math.floor((piece.length * maxDataBytes) / jsonBytesOf(piece)));
    // Doesn't end within a surrogate pair.
    if ((text.codePointAt(at + piece.length - 1) ?? 0) > 0xffff) piece = piece.slice(0, -1);
    pieces.push({ ...about, text: piece });
    at += piece.length;
  }
  return pieces;
}
