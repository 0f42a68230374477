import { maxNodes, type Plan, type Target } from './plan.ts';
import { nodesIn } from './regions.ts';

/** Thrown for a text that is not a scenario. The message names the line and the expected word. */
export class ScenarioError extends Error {
  override readonly name = 'ScenarioError';
}

/** More than any list of nodes has. */
const maxParts = 1000;

/** The words of one line. */
export class LineReader {
  readonly #words: string[];
  readonly #line: number;
  readonly #names: readonly string[];
  readonly #regions: Plan['regions'];
  #at = 0;

  constructor(words: readonly string[], line: number, { names = [], regions }: Pick<Plan, 'names' | 'regions'>) {
    this.#regions = regions;
    this.#names = names;
    this.#words = [...words];
    this.#line = line;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#words.length;
  }

  get isAtTarget(): boolean {
    this.#separate();
    const word = this.#words[this.#at] ?? '';
    return isTarget(word) || numberOf(word) !== undefined || this.#names.includes(word) || nodesIn(this.#regions, word).length > 0;
  }

  /** Takes a word like `1,2/3` apart. A comma between nodes is the same as a space. */
  #separate(): void {
    while (this.#words[this.#at] === ',') this.#at++;
    const word = this.#words[this.#at] ?? '';
    if (word.length < 2 || !/[,|/>]/.test(word)) return;
    const parts = word.split(/([,|/>])/).filter((part) => part !== '' && part !== ',');
    this.#words.splice(this.#at, 1, ...parts.slice(0, maxParts));
  }

  /** True if the next word has this unit. */
  isAt(unit: string): boolean {
    return this.#words[this.#at]?.endsWith(unit) === true;
  }

  /** Reads `300ms` or `3s`, in milliseconds. */
  duration(): number {
    return Math.round(this.isAt('ms') ? this.number('ms', 0, 86_400_000) : this.number('s', 0, 86_400) * 1000);
  }

  fail(message: string): never {
    throw new ScenarioError(`line ${this.#line}: ${message}`);
  }

  word(): string {
    return this.#words[this.#at++] ?? this.fail('the line ends too early');
  }

  maybe(word: string): boolean {
    if (this.#words[this.#at] !== word) return false;
    this.#at++;
    return true;
  }

  expect(word: string): void {
    if (!this.maybe(word)) this.fail(`expected ${word} instead of ${this.#words[this.#at] ?? 'the end'}`);
  }

  end(): void {
    const extra = this.#words[this.#at];
    if (extra !== undefined) this.fail(`unexpected ${extra} at the end`);
  }

  /** The rest of the line after its first word, as written. */
  rest(line: string): string {
    this.#at = this.#words.length;
    return line.trim().slice('title'.length).trim();
  }

  number(unit: string, min: number, max: number): number {
    const word = this.word();
    const value = word.endsWith(unit) ? Number(word.slice(0, word.length - unit.length)) : Number.NaN;
    if (!(value >= min && value <= max))
      this.fail(`${word} is not a number from ${min} to ${max}${unit === '' ? '' : ` with the unit ${unit}`}`);
    return value;
  }

  whole(min: number, max: number): number {
    const value = this.number('', min, max);
    return Number.isInteger(value) ? value : this.fail(`${value} is not a whole number`);
  }

  /** Reads a range like `0.2..1ms`, in microseconds. */
  range(): [number, number] {
    const word = this.word();
    const match = /^([\d.]+)\.\.([\d.]+)ms$/.exec(word);
    const min = Math.round(Number(match?.[1]) * 1000);
    const max = Math.round(Number(match?.[2]) * 1000);
    if (!(min >= 0 && max >= min && max <= 60_000_000)) this.fail(`${word} is not a range like 0.2..1ms`);
    return [min, max];
  }

  /** Reads `b,a`. */
  regions(): readonly string[] {
    const regions = this.word().split(',');
    const unknown = regions.find((region) => nodesIn(this.#regions, region).length === 0);
    return unknown === undefined ? regions : this.fail(`there is no region ${unknown}`);
  }

  /** One word. The name of a region stands for all its nodes. */
  target(): Target[] {
    if (!this.isAtTarget) return [];
    const word = this.word();
    const region = nodesIn(this.#regions, word);
    return region.length > 0 ? region : [this.#names.includes(word) ? this.#names.indexOf(word) : targetOf(word)];
  }

  targets(): Target[] {
    const found: Target[] = [];
    while (this.isAtTarget) found.push(...this.target());
    if (found.length > 0) return found;
    const nodes = this.#names.length === 0 ? 'n1' : this.#names.join(', ');
    return this.fail(`expected ${nodes}, leader, follower, others or all instead of ${this.#words[this.#at] ?? 'the end'}`);
  }

  groups(separator: string, min: number, max: number): Target[][] {
    const groups = [this.targets()];
    while (this.maybe(separator)) groups.push(this.targets());
    if (groups.length < min || groups.length > max)
      this.fail(`expected ${min === max ? min : `${min} or more`} groups with ${separator} between them`);
    return groups;
  }

  /**
   * The sides of a split. With `/` between them, they mean what they do for `quorate dev partition`: the nodes that
   * none names are one more side.
   */
  sides(): Target[][] {
    const first = this.targets();
    if (this.maybe('|')) return this.apart([first, ...this.groups('|', 1, maxNodes - 1)]);
    if (this.maybe('>')) this.fail('a split cuts both directions; for one direction write, for example: cut n1 > n2');
    if (!this.maybe('/')) this.fail('expected 2 or more groups with | between them, as in: split n1 n2 | others');
    const sides = [first, ...this.groups('/', 1, maxNodes - 1)];
    return this.apart(sides.flat().includes('others') ? sides : [...sides, ['others']]);
  }

  /** Returns the groups, unless a node is in two of them. */
  apart(groups: Target[][]): Target[][] {
    // Each `follower` is another one.
    const named = groups.flatMap((group) => [...new Set(group)]).filter((target) => target !== 'follower');
    const twice = named.find((target, at) => named.indexOf(target) < at);
    if (twice === undefined) return groups;
    const name = typeof twice === 'number' ? (this.#names[twice] ?? `n${twice + 1}`) : twice;
    return this.fail(`${name} is on two sides; a node that both sides hear is the middle of a bridge, as in: bridge n1 | n2 | n3`);
  }
}

/** The node of `3` or `node-3`, as the `dev` commands call it, counted from 0. */
function numberOf(word: string): number | undefined {
  const number = Number(/^(?:node-)?([1-9]\d?)$/.exec(word)?.[1]);
  return number <= maxNodes ? number - 1 : undefined;
}

export const isTarget = (word: string): boolean => /^(n[1-9]\d?|leader|follower|others|all|it)$/.test(word);

function targetOf(word: string): Target {
  return word === 'leader' || word === 'follower' || word === 'others' || word === 'all' || word === 'it'
    ? word
    : (numberOf(word) ?? Number(word.slice(1)) - 1);
}
