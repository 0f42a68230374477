import type { TaskOptions } from './task-options.ts';
import { textHash } from './text-hash.ts';

export interface RuleTarget {
  readonly queue: string;
  readonly weight: number;
}

/** Sends the tasks that meet all its conditions to a queue. */
export interface Rule {
  readonly id: string;
  /** A text in which `*` stands for anything, or a regular expression. Both must match the whole value. */
  readonly when: Readonly<Record<string, string | { readonly re: string }>>;
  readonly to: string | readonly RuleTarget[];
  /** The label whose value chooses among the targets; the task's id if undefined. */
  readonly by: string | undefined;
}

/** A task as rules see it. */
export interface Routed {
  readonly task: string;
  readonly type: string;
  readonly swarm: string | undefined;
  readonly options?: Pick<TaskOptions, 'labels' | 'key'> | undefined;
}

/** `type` and `swarm` are the task's fields. Every other name is a label. */
export function valueFor({ type, swarm, options: { labels = {} } = {} }: Routed, name: string): string | undefined {
  if (name === 'type') return type;
  if (name === 'swarm') return swarm;
  return Object.hasOwn(labels, name) ? labels[name] : undefined;
}

export const ruleTargets = ({ to }: Rule): readonly RuleTarget[] => (typeof to === 'string' ? [{ queue: to, weight: 1 }] : to);

/**
 * The rule's queue for a task, chosen by a hash. A queue that isn't open is passed over while another one is. Not for a
 * task with a key, because a key holds within one queue.
 */
export function targetFor(rule: Rule, task: Routed, isOpen: (queue: string) => boolean): string {
  if (typeof rule.to === 'string') return rule.to;
  const key = task.options?.key;
  const hash = textHash(key ?? (rule.by === undefined ? undefined : valueFor(task, rule.by)) ?? task.task);
  const first = weighted(rule.to, hash) ?? '';
  if (key !== undefined || isOpen(first)) return first;
  const open = rule.to.filter(({ queue }) => isOpen(queue));
  // Other bits of the hash, so that the tasks of the closed queue spread over the others.
  return weighted(open, Math.floor(hash / 2 ** 24)) ?? first;
}

function weighted(targets: readonly RuleTarget[], hash: number): string | undefined {
  let rest = hash % targets.reduce((sum, { weight }) => sum + weight, 0);
  return targets.find(({ weight }) => (rest -= weight) < 0)?.queue;
}

// Limits of the work of compiling, which is done before instructions are counted. Each allows for some 50 ms.
const maxUnrolled = 10_000;
const maxUnicodeClasses = 128;
/** For all expressions together: a part that nothing can match is compiled too, but leaves no instructions. */
const maxAllUnrolled = 40_000;

/**
 * Why rules that a client gave would take too long to compile. Every node does that in `apply`, and one short
 * expression can take a second.
 */
export function excessOf(rules: readonly Rule[]): string | undefined {
  let unrolled = 0;
  let classes = 0;
  for (const { id, when } of rules)
    for (const [name, condition] of Object.entries(when)) {
      if (typeof condition === 'string') continue;
      const length = unrolledLength(condition.re);
      if (length > maxUnrolled) return `rule ${id}: the condition on ${name} repeats too much; use + or * in place of counts`;
      unrolled += length;
      if (unrolled > maxAllUnrolled) return `the regular expressions up to rule ${id} repeat too much; use + or * in place of counts`;
      classes += condition.re.match(/\\p/gi)?.length ?? 0;
      if (classes > maxUnicodeClasses)
        return `the regular expressions up to rule ${id} have more than ${maxUnicodeClasses} times \\p or \\P`;
    }
  return undefined;
}

/** An upper bound of the length of an expression whose counts are written out. */
function unrolledLength(text: string): number {
  let length = text.length;
  let copies = 1;
  // After an empty \Q\E, a count applies to what stands before that, which may be a group.
  for (const [, group, count] of text.matchAll(/(\)|\\E)?\{(?:\d+,)?([1-9]\d{0,2}|1000),?\}/g))
    if (group === undefined) length += Number(count);
    else copies *= Number(count);
  return length * copies;
}
