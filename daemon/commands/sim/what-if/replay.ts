import { RecordedWork } from '../../../../sim/what-if/recorded-work.ts';
import { type WorkFigures, workFigures } from '../../../../sim/what-if/work-figures.ts';
import { WorkModel } from '../../../../sim/what-if/work-model.ts';
import { strategiesToTry, type WorkChanges, WorkReplay } from '../../../../sim/what-if/work-replay.ts';
import { jsonIn } from '../../../../src/core/parse-json.ts';
import type { Context } from '../../../cli/context.ts';
import { usageError } from '../../../cli/errors.ts';
import type { Printer } from '../../../cli/output.ts';
import { fitted } from '../../../cli/record-file.ts';
import { entrySchema, firstLine } from '../../audit.ts';
import { allowOnly, type WhatIfFlags } from './flags.ts';
import { type Row, sideBySide, spreadRows, timeText } from './text.ts';

const help = 'write the log with `quorate audit export FILE`';
/** Limit of the agents in the table. */
const maxAgents = 20;

/** Shows the tasks of an exported log as they happened, as a replay has them, and as it has them with changes. */
export function replayLog(text: string, path: string, flags: WhatIfFlags, context: Context, printer: Printer): void {
  allowOnly(flags, ['strategy', 'lease', 'loseAgent', 'from', 'to'], 'a log');
  const work = context.blocking(() => RecordedWork.of(entriesIn(text, path)));
  if (work.taskWithSteps !== undefined)
    throw usageError(
      `task ${work.taskWithSteps} in ${path} uses steps, waits or children, which a replay of the log can't play`,
      'export a stretch without them, or test that task with simulate({ from }) of quorate/testing',
    );
  const submissions = work.submissions(flags.from ?? 0, flags.to ?? Infinity);
  if (submissions.size === 0)
    throw usageError(`no task was submitted in this stretch of ${path}`, 'export a log with tasks, or widen --from and --to');
  const changes = changesOf(flags, work, submissions.values().next().value ?? 0);
  const isCounted = (task: string): boolean => submissions.has(task) || (flags.from ?? flags.to) === undefined;
  const model = new WorkModel(work);
  const replay = (given: WorkChanges) => {
    const { events, guesses } = context.blocking(() => new WorkReplay(work, model, given));
    return { ...workFigures(events, isCounted), guessedAttempts: guesses };
  };
  const recorded = { ...workFigures(work.events, isCounted), guessedAttempts: 0 };
  const replayed = replay({});
  const whatIf = (flags.strategy ?? flags.lease ?? flags.loseAgent) === undefined ? undefined : replay(changes);
  const columns = { RECORDED: recorded, REPLAYED: replayed, ...(whatIf && { 'WHAT IF': whatIf }) };
  const notes = notesOn(work, flags);
  printer.value({ logMs: work.toTs - work.fromTs, recorded, replayed, whatIf: whatIf ?? null, notes }, () =>
    [
      `${recorded.tasks} tasks in ${timeText(work.toTs - work.fromTs)} of the log\n`,
      sideBySide(columns, [...rowsFor(Object.values(columns)), ['attempts with a guessed end', (one) => one.guessedAttempts]], printer),
      ...notes,
    ].join('\n'),
  );
}

function entriesIn(text: string, path: string): Parameters<typeof RecordedWork.of>[0] {
  const [first = '', ...lines] = text.trimEnd().split('\n');
  let { index } = fitted(firstLine, jsonIn(first), `${path}: line 1`, help).after;
  return lines.flatMap((line, at) => {
    const json = jsonIn(line);
    const place = `${path}: line ${at + 2}`;
    if (typeof json === 'object' && json !== null && 'signature' in json) return [];
    const entry = fitted(entrySchema, json, place, help);
    if (entry.index - entry.count !== index) throw usageError(`${place}: entry ${entry.index} does not follow entry ${index}`, help);
    index = entry.index;
    return entry;
  });
}

function changesOf({ strategy: name, lease, loseAgent = [] }: WhatIfFlags, { behaviour }: RecordedWork, firstTs: number): WorkChanges {
  const strategy = strategiesToTry.find((each) => each === name);
  if (name !== strategy) throw usageError(`there is no strategy ${name}`, `choose one of ${strategiesToTry.join(', ')}`);
  const agents = [...behaviour.keys()];
  const lost = loseAgent.map(({ agent, afterMs }) => {
    const id = agents.find((each) => each === agent);
    if (id === undefined) throw usageError(`the log has no agent ${agent}`, `it has ${agents.slice(0, maxAgents).join(', ') || 'none'}`);
    return [id, afterMs === 0 ? -Infinity : firstTs + afterMs] as const;
  });
  return { strategy, leaseMs: lease, lost: new Map(lost) };
}

function rowsFor(all: readonly WorkFigures[]): readonly Row<WorkFigures>[] {
  const parts = (of: (one: WorkFigures) => Readonly<Record<string, number>>, title: string): readonly Row<WorkFigures>[] =>
    [...new Set(all.flatMap((one) => Object.keys(of(one))))]
      .slice(0, maxAgents)
      .map((name) => [`${title}${name}`, (one) => (Object.hasOwn(of(one), name) ? (of(one)[name] ?? 0) : 0)]);
  return [
    ...spreadRows<WorkFigures>('waiting for an agent', (one) => one.waitMs),
    ...spreadRows<WorkFigures>('from submission to success', (one) => one.totalMs),
    ['requeues', (one) => one.requeues],
    ...parts((one) => one.requeuesByReason, '  '),
    ['succeeded', (one) => one.succeeded],
    ['dead', (one) => one.dead],
    ['cancelled or expired', (one) => one.cancelledOrExpired],
    ['unfinished', (one) => one.unfinished],
    ['never assigned', (one) => one.neverAssigned],
    ...parts((one) => one.attemptsByAgent, 'attempts of '),
  ];
}

function notesOn({ guessed, behaviour }: RecordedWork, { lease }: WhatIfFlags): readonly string[] {
  const idle = [...behaviour.values()].filter(({ types }) => types.size === 0).length;
  return [
    'REPLAYED changes nothing, so its distance from RECORDED is the error of the model. Compare WHAT IF with REPLAYED.',
    ...(guessed.length === 0 ? [] : [`Agents and queues from before the log begins: ${guessed.length}. Their settings are guessed.`]),
    ...(idle === 0 ? [] : [`Agents that got no task in the log, and so get none in a replay: ${idle}.`]),
    ...(lease === undefined
      ? []
      : ['Renewals are not in the log. Agents are taken to renew in time, unless the log shows that they did not.']),
  ];
}
