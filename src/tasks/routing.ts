import { RE2JS } from 're2js';
import { BoundedMap } from '../core/bounded-map.ts';
import { matches } from '../core/glob.ts';
import type { LogIndex } from '../core/ids.ts';
import { type Routed, type Rule, valueFor } from './rule.ts';

/** Limits of the cache: its entries, and the length of the values that one may have. */
const [maxCached, maxCachedLength] = [10_000, 512];
/**
 * Limits of the instructions of one regular expression, and of all together. Every node matches in `apply`, and a
 * client's label can make that take a step for each instruction and character.
 */
const [maxProgramSize, maxTotalSize] = [100, 1024];

type Test = (value: string) => boolean;

interface Compiled {
  readonly rule: Rule;
  /** Each with the position of its value in the table's names. */
  readonly tests: readonly (readonly [at: number, test: Test])[];
}

/**
 * The rules that choose a task's queue. A cache remembers which rule fits the values that rules mention. It is emptied
 * with every new table, so it can't be stale.
 */
export class RuleTable {
  /** Index of the entry that set the rules; 0 if none has. */
  #version: LogIndex = 0;
  #compiled: readonly Compiled[] = [];
  /** The names that rules mention. */
  #names: readonly string[] = [];
  /** For each name, the steps that a character of its value may take. */
  #steps: readonly number[] = [];
  readonly #cache = new BoundedMap<string, Rule | null>(maxCached);
  /** Lookups of this process. They are no part of the state. */
  readonly lookups = { hits: 0, misses: 0 };

  get version(): LogIndex {
    return this.#version;
  }

  get rules(): readonly Rule[] {
    return this.#compiled.map(({ rule }) => rule);
  }

  /** The first rule whose conditions all hold. */
  ruleFor(task: Routed): Rule | undefined {
    if (this.#compiled.length === 0) return undefined;
    const values = this.#names.map((name) => valueFor(task, name));
    const key = JSON.stringify(values);
    const cached = this.#cache.get(key);
    this.lookups[cached === undefined ? 'misses' : 'hits']++;
    if (cached !== undefined) return cached ?? undefined;
    const holds = ([at, test]: Compiled['tests'][number]): boolean => values[at] !== undefined && test(values[at]);
    const rule = this.#compiled.find(({ tests }) => tests.every(holds))?.rule;
    if (key.length <= maxCachedLength) this.#cache.set(key, rule ?? null);
    return rule;
  }

  /** The most steps that it takes to find the rules for these tasks. It doesn't depend on what the cache has now. */
  stepsFor(tasks: readonly Routed[]): number {
    const seen = new Set<string>();
    let steps = 0;
    for (const task of tasks) {
      const key = JSON.stringify(this.#names.map((name) => valueFor(task, name)));
      if (seen.has(key)) continue;
      if (key.length <= maxCachedLength) seen.add(key);
      steps += this.stepsForOne(task);
    }
    return steps;
  }

  stepsForOne(task: Routed): number {
    return this.#names.reduce((steps, name, at) => steps + (valueFor(task, name)?.length ?? 0) * (this.#steps[at] ?? 0), 0);
  }

  /** Only for `apply`. If a regular expression is not valid, returns why and changes nothing. */
  replace(rules: readonly Rule[], version: LogIndex): string | undefined {
    const names = [...new Set(rules.flatMap(({ when }) => Object.keys(when)))];
    const compiled: Compiled[] = [];
    const steps = new Map<string, number>();
    let totalSize = 0;
    for (const rule of rules) {
      const tests: [number, Test][] = [];
      for (const [name, condition] of Object.entries(rule.when)) {
        if (typeof condition === 'string') {
          tests.push([names.indexOf(name), testOfGlob(condition)]);
          if (condition.includes('*')) steps.set(name, (steps.get(name) ?? 0) + 1);
          continue;
        }
        const expression = expressionOf(condition.re);
        if (typeof expression === 'string') return `rule ${rule.id}: the condition on ${name} ${expression}`;
        totalSize += expression.programSize();
        steps.set(name, (steps.get(name) ?? 0) + expression.programSize());
        if (totalSize > maxTotalSize) return `the regular expressions up to rule ${rule.id} have more than ${maxTotalSize} instructions`;
        // Not `testExact`: it builds an automaton as it goes, and labels can make it build a state for each character.
        tests.push([names.indexOf(name), (value) => expression.matcher(value).matches()]);
      }
      compiled.push({ rule, tests });
    }
    [this.#version, this.#compiled, this.#names] = [version, compiled, names];
    this.#steps = names.map((name) => steps.get(name) ?? 0);
    this.#cache.clear();
    return undefined;
  }
}

const testOfGlob = (glob: string): Test => (glob.includes('*') ? (value) => matches(glob, value) : (value) => value === glob);

/** The compiled expression, or why it is rejected. */
function expressionOf(text: string): RE2JS | string {
  // To ignore the case in one wide range of characters takes a hundredth of a second.
  if (/\(\?[msU]*i/.test(text) && /\P{ASCII}|\\[pP]|\\x\{/u.test(text)) return 'can ignore the case only of ASCII';
  try {
    const expression = RE2JS.compile(text);
    const size = expression.programSize();
    return size <= maxProgramSize ? expression : `has ${size} instructions; the limit is ${maxProgramSize}; use + or * in place of counts`;
  } catch {
    return 'is not in the syntax of RE2';
  }
}
