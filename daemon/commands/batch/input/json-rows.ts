import type { ListFile } from '../../../../src/table/text-file.ts';
import { usageError } from '../../../cli/errors.ts';
import { type Item, jsonAt } from '../../../cli/json-items.ts';
import { maxValueBytes, tooLarge } from '../../../cli/user-file.ts';

type Part = Omit<Item<string>, 'place'>;

/** The values of one array, or those that follow each other on lines. @throws CliError for one that is not JSON. */
export async function* jsonRows({ name, head, texts }: ListFile): AsyncGenerator<Omit<Item, 'place'>> {
  const hasArraysOnLines = /^\s*\[.*\][ \t]*[\r\n]\s*[^\s,\]]/.test(head);
  const splitter = new Splitter(name, head.trimStart().startsWith('[') && !hasArraysOnLines);
  const parsed = ({ line, value }: Part) => ({
    line,
    value: jsonAt(value, (within) => `${name}: line ${line + within - 1}`, 'write one payload a line, or give --format text'),
  });
  for await (const text of texts()) for (const part of splitter.take(text)) yield parsed(part);
  for (const part of splitter.end()) yield parsed(part);
}

/** Cuts JSON that arrives in pieces into the texts of its values. It leaves their grammar to the parser. */
class Splitter {
  readonly #name: string;
  /** The depth of the values: 1 in an array, and 0 on lines. */
  readonly #level: number;
  #depth = 0;
  #within: 'structure' | 'string' | 'escape' = 'structure';
  #line = 1;
  #last = '';
  #open: { readonly line: number; value: string } | undefined;

  constructor(name: string, isArray: boolean) {
    this.#name = name;
    this.#level = isArray ? 1 : 0;
  }

  *take(text: string): Generator<Part> {
    let from = 0;
    for (let at = 0; at < text.length; at++) {
      const character = text.charAt(at);
      if (this.#separates(character)) {
        if (this.#open !== undefined) yield { line: this.#open.line, value: this.#open.value + text.slice(from, at) };
        this.#open = undefined;
      } else if (this.#open === undefined && character.trim() !== '') {
        this.#open = { line: this.#line, value: '' };
        from = at;
      }
      if (character === '\r' || (character === '\n' && this.#last !== '\r')) this.#line++;
      this.#last = character;
    }
    if (this.#open === undefined) return;
    this.#open.value += text.slice(from);
    if (this.#open.value.length > maxValueBytes) throw tooLarge(`${this.#name}: the value in line ${this.#open.line}`, maxValueBytes);
  }

  *end(): Generator<Part> {
    if (this.#level === 1 && (this.#depth !== 0 || this.#open !== undefined))
      throw usageError(`${this.#name} begins a list, but doesn't end with ]`, 'check that it is complete');
    if (this.#open !== undefined) yield this.#open;
  }

  /** Takes the next character, and says whether it stands between two values. */
  #separates(character: string): boolean {
    if (this.#within === 'escape') this.#within = 'string';
    else if (this.#within === 'string') this.#within = character === '\\' ? 'escape' : character === '"' ? 'structure' : 'string';
    else if (character === '"') this.#within = 'string';
    else if (character === '[' || character === '{') return ++this.#depth === 1 && this.#level === 1 && character === '[';
    else if (character === ']' || character === '}') return --this.#depth === 0 && this.#level === 1 && character === ']';
    else if (this.#depth === this.#level) return this.#level === 1 ? character === ',' : character === '\n' || character === '\r';
    return false;
  }
}
