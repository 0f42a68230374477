import { checkExact } from './exact-json.ts';
import { checkJsonText } from './json-text.ts';

/** Parses JSON from a client. @throws SyntaxError that says what is wrong */
export function parseJson(text: string): unknown {
  const value = readJson(text);
  checkExact(text);
  return value;
}

function readJson(text: string): unknown {
  checkJsonText(text);
  return JSON.parse(text);
}

/** The value of a JSON text; undefined if it is no JSON. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
