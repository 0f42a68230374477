import { checkJsonDepth } from '../core/json-text.ts';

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
