import { RE2JS } from 're2js';
import { BoundedMap } from '../core/bounded-map.ts';
import type { LogIndex } from '../core/ids.ts';
import { globTest } from '../core/text.ts';
import { type Routed, type Rule, valueFor } from './rule.ts';

/** Limit of the cache's entries. */
const maxCached = 10_000;
/** Limit of the length of the values in one entry. */
const maxCachedLength = 512;
/**
 * Limit of the instructions of one regular expression. Every node matches in `apply`, and a client's label can make
 * that take a step for each instruction and character.
 */
const maxProgramSize = 100;
/** The same for all regular expressions together. */
const maxTotalSize = 1024;

type Test = (value: string) => boolean;

interface Compiled {
  readonly rule: Rule;
  readonly position: number;
  /** Each with the position of its value in the table's names. */
  readonly tests: readonly { readonly at: number; readonly test: Test }[];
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
  /** For each name, the rules that demand an exact value of it, by that value. A rule is listed under one name only. */
  #byValue: readonly ReadonlyMap<string, readonly Compiled[]>[] = [];
  /** The rules that demand no exact value. */
  #unindexed: readonly Compiled[] = [];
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
    const rule = this.#search(values);
    if (key.length <= maxCachedLength) this.#cache.set(key, rule ?? null);
    return rule;
  }

  #search(values: readonly (string | undefined)[]): Rule | undefined {
    let first = firstFitting(this.#unindexed, values, undefined);
    for (const [at, value] of values.entries())
      if (value !== undefined) first = firstFitting(this.#byValue[at]?.get(value) ?? [], values, first);
    return first?.rule;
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
      const tests: Compiled['tests'][number][] = [];
      for (const [name, condition] of Object.entries(rule.when)) {
        if (typeof condition === 'string') {
          tests.push({ at: names.indexOf(name), test: globTest(condition) });
          if (condition.includes('*')) steps.set(name, (steps.get(name) ?? 0) + 1);
          continue;
        }
        const expression = expressionOf(condition.re);
        if (typeof expression === 'string') return `rule ${rule.id}: the condition on ${name} ${expression}`;
        totalSize += expression.programSize();
        steps.set(name, (steps.get(name) ?? 0) + expression.programSize());
        if (totalSize > maxTotalSize) return `the regular expressions up to rule ${rule.id} have more than ${maxTotalSize} instructions`;
        tests.push({ at: names.indexOf(name), test: expressionTest(expression) });
      }
      compiled.push({ rule, position: compiled.length, tests });
    }
    const byName = Map.groupBy(compiled, ({ rule }) => exactConditionOf(rule)?.name);
    this.#version = version;
    this.#compiled = compiled;
    this.#names = names;
    this.#byValue = names.map((name) => Map.groupBy(byName.get(name) ?? [], ({ rule }) => exactConditionOf(rule)?.value ?? ''));
    this.#unindexed = byName.get(undefined) ?? [];
    this.#steps = names.map((name) => steps.get(name) ?? 0);
    this.#cache.clear();
    return undefined;
  }
}

/** The first of these rules whose conditions all hold, if it comes before `found`; otherwise `found`. */
function firstFitting(
  rules: readonly Compiled[],
  values: readonly (string | undefined)[],
  found: Compiled | undefined,
): Compiled | undefined {
  for (const each of rules) {
    if (found !== undefined && found.position < each.position) break;
    if (fits(each, values)) return each;
  }
  return found;
}

function fits({ tests }: Compiled, values: readonly (string | undefined)[]): boolean {
  for (const { at, test } of tests) {
    const value = values[at];
    if (value === undefined || !test(value)) return false;
  }
  return true;
}

function exactConditionOf({ when }: Rule): { readonly name: string; readonly value: string } | undefined {
  for (const [name, value] of Object.entries(when)) if (typeof value === 'string' && !value.includes('*')) return { name, value };
  return undefined;
}

/** RE2JS derives this tree from an expression, but uses it only in searches, and not to match a whole text. */
interface Prefilter {
  /** 1: the text contains `str`. 2: all `subs` hold. */
  readonly type: number;
  readonly str: string;
  readonly subs: readonly Prefilter[];
}

/** Texts that each match contains. */
const literalsOf = (filter: Prefilter | null): readonly string[] =>
  filter?.type === 2 ? filter.subs.flatMap(literalsOf) : filter?.type === 1 ? [filter.str] : [];

function expressionTest(expression: RE2JS): Test {
  const { prefilter }: { readonly prefilter: Prefilter | null } = expression.re2();
  // The longest is the least likely to be there.
  const literals = literalsOf(prefilter).toSorted((a, b) => b.length - a.length);
  // Not `testExact`: it builds an automaton as it goes, and labels can make it build a state for each character.
  return (value) => literals.every((literal) => value.includes(literal)) && expression.matcher(value).matches();
}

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
