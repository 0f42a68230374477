import { checkExact } from '../core/exact-json.ts';
import { checkJsonDepth, checkJsonText } from '../core/json-text.ts';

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

/** Release 0.1.0 stored JSON of any depth. At some 4,000 levels, `JSON.stringify` overflows the stack. */
const checkStored = (text: string): void => checkJsonDepth(text, 3000);

/** Parses JSON from the log. Text that is no JSON, or that `check` refuses, is returned as it is. */
export function shownJson(text: string, check = checkStored): unknown {
  try {
    check(text);
    return JSON.parse(text);
  } catch {
    return text;
  }
}
