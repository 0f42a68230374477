import { hasInstructions, maxPromptLength, maxSchemaLength } from '../core/instructions.ts';
import { baggagePattern, isTracestate, maxBaggageLength, maxTracestateLength } from '../core/trace-headers.ts';
import type { Rate } from '../tasks/bucket.ts';
import { allDeadTasks, maxPriority, maxUnits } from '../tasks/limits.ts';
import { defaultSettings, earlierSettings, historyModes, type QueueSettings } from '../tasks/queues.ts';
import type { Rule } from '../tasks/rule.ts';
import { strategyNames } from '../tasks/strategies/all.ts';
import { optionFacts, type OptionName, optionNames, type TaskOptions } from '../tasks/task-options.ts';
import type { UsageReport } from '../tasks/usage.ts';
import {
  attemptTimeoutMs,
  digestLength,
  leaseMs,
  maxAfter,
  maxAmount,
  maxAttempts,
  maxBackoffFactor,
  maxBackoffMs,
  maxDelayMs,
  maxNameLength,
  maxNoteLength,
  maxPayloadLength,
  maxTags,
  earlierMaxKeep,
  queueBounds,
  raceBounds,
  ruleBounds,
  taskLabels,
  traceparentPattern,
  unitPattern,
} from './bounds.ts';
import {
  decimal,
  type Field,
  flag,
  Flaw,
  group,
  name,
  taskName,
  oneOf,
  optional,
  setOf,
  since,
  text,
  texts,
  type ValuesOf,
  where,
  whole,
} from './field.ts';
import { arrayOf, json, mapOf, orElse, orEmpty, shape, textOr } from './json-field.ts';
import { storedSourceShape } from './source-fields.ts';

// The fields of tasks, queues and rules, as commands and snapshots read them.

const tag = text(1, maxNameLength);
const labelName = text(1, taskLabels.name);
const unit = where(text(1, 32), (given) => unitPattern.test(given), `a unit must match ${unitPattern.source}`);
const amount = decimal(0, maxAmount);
const priority = whole(0, maxPriority);
const attempts = whole(1, maxAttempts);
const lease = whole(leaseMs.min, leaseMs.max);
const attemptTimeout = optional(whole(attemptTimeoutMs.min, attemptTimeoutMs.max));
const backoff = { baseMs: whole(0, maxBackoffMs), factor: decimal(1, maxBackoffFactor), maxMs: whole(0, maxBackoffMs) };

export const areDistinct = (names: readonly string[]): boolean => new Set(names).size === names.length;

export const usageField: Field<UsageReport> = json(1024, mapOf(maxUnits, unit, amount));

/** Without the log's limit of their text, which a schedule may exceed when it adds a key. */
export const optionsShape: Field<TaskOptions> = shape({
  title: optional(text(1, maxNoteLength)),
  labels: optional(mapOf(taskLabels.most, labelName, text(0, taskLabels.value))),
  after: optional(where(arrayOf(1, maxAfter, taskName), areDistinct, 'names a task twice')),
  afterFailure: optional(oneOf(['wait', 'cancel', 'run'])),
  approval: optional(oneOf(['person', 'vote'])),
  key: optional(tag),
  inOrder: optional(flag),
  correlation: optional(tag),
  traceparent: optional(where(tag, (given) => traceparentPattern.test(given), 'is not in the form of W3C Trace Context')),
  tracestate: optional(where(text(1, maxTracestateLength), isTracestate, 'is not in the form of W3C Trace Context')),
  baggage: optional(where(text(1, maxBaggageLength), (given) => baggagePattern.test(given), 'is not in the form of W3C Baggage')),
  attemptTimeoutMs: attemptTimeout,
  budget: optional(mapOf(maxUnits, unit, amount)),
  to: optional(name()),
  race: optional(where(arrayOf(raceBounds.minRunners, raceBounds.maxRunners, tag), areDistinct, 'names a capability twice')),
  agree: optional(whole(raceBounds.minRunners, raceBounds.maxRunners)),
  agreeOn: optional(arrayOf(0, raceBounds.comparedFields, text(1, raceBounds.fieldLength))),
  batch: optional(taskName),
  source: optional(storedSourceShape),
  prompt: optional(text(1, maxPromptLength)),
  answerSchema: optional(text(1, maxSchemaLength)),
} satisfies Record<OptionName, unknown>);
const shortOptions = json(64 * 1024, optionsShape);
const longOptions = json(384 * 1024, optionsShape);
/** Only options with instructions may be long, because earlier state versions have the shorter limit. */
const optionsField: Field<TaskOptions> = {
  ...shortOptions,
  read(values, at) {
    const short = shortOptions.read(values, at);
    if (!(short instanceof Flaw)) return short;
    const long = longOptions.read(values, at);
    return long instanceof Flaw || hasInstructions(long) ? long : short;
  },
};

/** The first state version that knows all these options. */
function versionOfOptions(options: TaskOptions | undefined): number {
  if (options === undefined) return 1;
  let version = 3;
  for (const option of optionNames) if (options[option] !== undefined) version = Math.max(version, optionFacts[option].since);
  for (const id of options.after ?? []) version = Math.max(version, taskName.versionOf?.(id) ?? 1);
  return version;
}

/** The fields of a task for which its queue has defaults. */
export const queuedFields = ['priority', 'maxAttempts', 'leaseMs', 'backoff'] as const;

export const taskFields = {
  task: taskName,
  type: tag,
  /** JSON text. */
  payload: text(0, maxPayloadLength),
  /**
   * Hexadecimal SHA-256 of the canonical request body. It distinguishes a repeat from another task with the same id.
   */
  digest: text(0, digestLength),
  requires: texts(maxTags, 1, maxNameLength),
  swarm: optional(tag),
  /** Higher is more urgent. */
  priority,
  maxAttempts: attempts,
  leaseMs: lease,
  /** Time from submission to the deadline; undefined for none. */
  deadlineMs: optional(whole(1, maxDelayMs)),
  delayMs: whole(0, maxDelayMs),
  backoff: group(backoff),
  queue: since(3, name()),
  /**
   * A field with the built-in default counts as left out, and gets its queue's value, unless it is named here. So a
   * plain submission has the same bytes in all versions.
   */
  own: since(3, setOf(queuedFields)),
  options: { ...since(3, optionsField), versionOf: versionOfOptions },
};

export type Submission = ValuesOf<typeof taskFields>;

const period = whole(1, queueBounds.perMs);
const rate: Field<Rate> = where(
  shape({ count: whole(1, queueBounds.count), perMs: period, burst: optional(whole(1, queueBounds.burst)) }),
  ({ count, perMs }) => count <= 1000 * perMs,
  'the limit is 1000 in a millisecond',
);
const usual = defaultSettings;

/** All settings of a queue. One that is missing has its default. */
const settingsWith = (keep: Field<number>): Field<QueueSettings> =>
  shape({
    weight: orElse(whole(1, queueBounds.weight), usual.weight),
    strategy: orElse(oneOf(strategyNames), usual.strategy),
    weights: orEmpty(
      shape({
        load: orElse(decimal(0, queueBounds.weight), usual.weights.load),
        latency: orElse(decimal(0, queueBounds.weight), usual.weights.latency),
        failures: orElse(decimal(0, queueBounds.weight), usual.weights.failures),
      }),
    ),
    requires: orElse(texts(maxTags, 1, maxNameLength), usual.requires),
    swarm: optional(tag),
    task: orEmpty(
      shape({
        priority: orElse(priority, usual.task.priority),
        maxAttempts: orElse(attempts, usual.task.maxAttempts),
        leaseMs: orElse(lease, usual.task.leaseMs),
        backoff: orEmpty(
          shape({
            baseMs: orElse(backoff.baseMs, usual.task.backoff.baseMs),
            factor: orElse(backoff.factor, usual.task.backoff.factor),
            maxMs: orElse(backoff.maxMs, usual.task.backoff.maxMs),
          }),
        ),
        attemptTimeoutMs: attemptTimeout,
      }),
    ),
    maxWaiting: orElse(whole(1, queueBounds.maxWaiting), usual.maxWaiting),
    warnAt: orElse(decimal(0.01, 1), usual.warnAt),
    maxRunning: optional(whole(1, queueBounds.maxRunning)),
    rate: optional(rate),
    intake: optional(rate),
    budget: optional(
      shape({ perMs: optional(period), units: orEmpty(mapOf(maxUnits, unit, shape({ limit: amount, reserve: optional(amount) }))) }),
    ),
    breaker: orEmpty(
      shape({
        failures: orElse(whole(1, queueBounds.failures), usual.breaker.failures),
        openMs: orElse(whole(1, queueBounds.breakerMs), usual.breaker.openMs),
        trialMs: orElse(whole(1, queueBounds.breakerMs), usual.breaker.trialMs),
      }),
    ),
    dead: orEmpty(shape({ keep, forMs: orElse(whole(0, queueBounds.perMs), usual.dead.forMs) })),
    keepMs: optional(whole(0, queueBounds.perMs)),
    agingMs: optional(whole(0, queueBounds.perMs)),
    history: optional(oneOf(historyModes)),
  });

export const settingsField = settingsWith(orElse(whole(0, allDeadTasks), usual.dead.keep));
/** The same before state version 10. */
export const earlierSettingsField = settingsWith(orElse(whole(0, earlierMaxKeep), earlierSettings.dead.keep));

const pattern = text(0, ruleBounds.pattern);
const rule: Field<Rule> = shape({
  id: name(),
  when: mapOf(ruleBounds.conditions, labelName, textOr(pattern, shape({ re: pattern }))),
  to: textOr(name(), arrayOf(1, ruleBounds.targets, shape({ queue: name(), weight: whole(1, queueBounds.weight) }))),
  by: optional(labelName),
});
const expressionsIn = (rules: readonly Rule[]): number =>
  rules.flatMap(({ when }) => Object.values(when)).filter((condition) => typeof condition !== 'string').length;

/** Without the log's limit of their text, which grows when `1e3` is written as `1000`. */
export const rulesShape: Field<readonly Rule[]> = where(
  where(
    arrayOf(0, ruleBounds.rules, rule),
    (rules) => new Set(rules.map(({ id }) => id)).size === rules.length,
    'two rules have the same id',
  ),
  (rules) => expressionsIn(rules) <= ruleBounds.expressions,
  `the limit is ${ruleBounds.expressions} regular expressions`,
);
export const rulesField = json(1_000_000, rulesShape);

/** Whether a submission has the built-in default in this field. */
export function hasDefault(submission: Pick<Submission, (typeof queuedFields)[number]>, field: (typeof queuedFields)[number]): boolean {
  if (field !== 'backoff') return submission[field] === usual.task[field];
  const { baseMs, factor, maxMs } = submission.backoff;
  return baseMs === usual.task.backoff.baseMs && factor === usual.task.backoff.factor && maxMs === usual.task.backoff.maxMs;
}

const submissionField = group(taskFields);

/** A submission as the state keeps it for later: its fields in the layout of the log, as JSON text. */
export function submissionText(submission: Submission): string {
  const values: unknown[] = [];
  submissionField.write(submission, values);
  return JSON.stringify(values);
}

/** @throws RangeError or SyntaxError if the text is not from `submissionText`. */
export function readSubmissionText(written: string): Submission {
  const submission = submissionField.read([JSON.parse(written)].flat(), 0);
  if (submission instanceof Flaw) throw new RangeError(`a stored submission is malformed: ${submission.detail}`);
  return submission;
}
