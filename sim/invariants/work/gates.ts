import { closedGates, type GateName } from '../../../src/tasks/gates/all.ts';
import { isHeld } from '../../../src/tasks/task.ts';
import type { QueueModel } from '../../model/queue-model.ts';
import { firstFlaw, type Start, unless, type WorkInvariant } from './work-invariant.ts';

// No task starts while one of its gates is closed, and no gate is closed without a reason
// (docs/reference/scheduling.md, "Gates").

/** The invariant of a gate that belongs to the task or its queue. It needs no agent. */
interface GateInvariant extends WorkInvariant {
  onStart(queueModel: QueueModel, start: Start): string | undefined;
}

/** At a start, every predecessor has succeeded, or has ended under `run`, or a person has opened the gate. */
export const predecessorsFirst: GateInvariant = {
  name: 'predecessors-first',
  onStart: (_queueModel, { task }) => unless(task.waitsFor.size === 0, () => `it waits for ${[...task.waitsFor].join(', ')}`),
};

/** At a start, a task that needs an approval has got one since its submission or its last retry. */
export const approvedFirst: GateInvariant = {
  name: 'approved-first',
  onStart: (_queueModel, { task }) => unless(task.options.approval === undefined || task.isApproved, () => 'it is not approved'),
};

/** Agents hold at most one task for each key of a queue. A task with `inOrder` starts only as the oldest of its key. */
export const oneTaskPerKey: GateInvariant = {
  name: 'one-task-per-key',
  onStart(queueModel, { task: { queue, number, options } }) {
    if (options.key === undefined) return undefined;
    const same = queueModel.liveIn(queue, () => true).filter((other) => other.options.key === options.key);
    const other = same.find((each) => isHeld(each.last.state) || (options.inOrder === true && each.number < number));
    return other && `${other.id} has the key ${options.key} too, and is ${other.last.state}`;
  },
};

/** A paused queue starts nothing, and agents hold at most `maxRunning` tasks of a queue. */
export const withinRunning: GateInvariant = {
  name: 'within-running',
  onStart(queueModel, { task: { queue } }) {
    const { isPaused, settings } = queueModel.queue(queue);
    if (isPaused) return `queue ${queue} is paused`;
    const { maxRunning } = settings;
    return unless(
      maxRunning === undefined || queueModel.liveIn(queue, isHeld).length < maxRunning,
      () => `${maxRunning} of ${queue} are held`,
    );
  },
};

/** In any span w of the log's time a queue starts at most burst + w / T tasks, while its rate stays the same. */
export const withinRate: GateInvariant = {
  name: 'within-rate',
  onStart: (queueModel, start) => beyondRate(queueModel, start, false),
};

/** @param wasEmpty assumes that the bucket was empty when the rate was set. It may have been. */
function beyondRate(queueModel: QueueModel, { task: { queue }, ts }: Start, wasEmpty: boolean): string | undefined {
  const { settings, rate } = queueModel.queue(queue);
  if (settings.rate === undefined) return undefined;
  const { count, perMs, burst = Math.ceil((100 * count) / perMs) } = settings.rate;
  const intervalUs = Math.ceil((1000 * perMs) / count);
  const starts = [...Array.from({ length: wasEmpty ? burst : 0 }, () => rate.sinceTs), ...rate.starts, ts];
  return firstFlaw(starts.entries(), ([at, fromTs]) =>
    unless(
      (starts.length - at - burst) * intervalUs <= 1000 * (ts - fromTs),
      () => `that makes ${starts.length - at} starts of ${queue} in ${ts - fromTs} ms`,
    ),
  );
}

/**
 * At a start, spent + reserve * held <= limit. Spent is the reported usage of this period, and at least the reserve for
 * each attempt that began and ended without a last report.
 */
export const withinBudget: GateInvariant = {
  name: 'within-budget',
  onStart: (queueModel, { task: { queue }, ts }) =>
    firstFlaw(queueModel.accounts(queue, ts), ({ unit, limit, reserve, spent }) => {
      const held = queueModel.liveIn(queue, isHeld).length + 1;
      return unless(spent < limit && spent + reserve * held <= limit, () => `${spent} + ${reserve} * ${held} exceeds ${limit} of ${unit}`);
    }),
  afterCommand: (queueModel, { queues }) =>
    firstFlaw(queues.values(), ({ name, spent: counted, spentTs }) => {
      const ts = Math.max(spentTs, queueModel.queue(name).spent.ts);
      return firstFlaw(queueModel.accounts(name, ts), ({ unit, spent }) =>
        unless(spent === (counted.get(unit) ?? 0), () => `${name} has spent ${spent} of ${unit}, but counts ${counted.get(unit)}`),
      );
    }),
};

/** After 100 counted failures of a queue in a row, it starts one task each `trialMs` until one succeeds. */
export const outagesAreWaitedOut: GateInvariant = {
  name: 'outages-are-waited-out',
  onStart(queueModel, { task: { queue }, ts }) {
    const { trialTs = ts } = queueModel.queue(queue).streak;
    return unless(ts >= trialTs, () => `the next trial of ${queue} is due in ${trialTs - ts} ms`);
  },
};

/**
 * An agent with an open breaker gets nothing, and then one task each `trialMs`, unless more than half of the agents for
 * the task are like it. No breaker is open without its failures.
 */
export const breakersHold: WorkInvariant = {
  name: 'breakers-hold',
  onStart(queueModel, { task, ts }, agent) {
    const trialTs = queueModel.trialTsOf(agent, task) ?? ts;
    return unless(ts >= trialTs, () => `its breaker is open for ${trialTs - ts} ms more`);
  },
  afterCommand: (queueModel, { registry }) =>
    firstFlaw(queueModel.agents, ([id, { streak }]) => {
      const trialTs = registry.get(id)?.breaker?.trialTs;
      return unless(
        trialTs === undefined || trialTs === streak.trialTs,
        () => `the breaker of ${id} is open until ${trialTs}, not ${streak.trialTs}`,
      );
    }),
};

/** No agent with a role gets a task while another one holds its group's seat. */
export const backupsRest: WorkInvariant = {
  name: 'backups-rest',
  onStart({ version, seats }, _start, { registration: { agent, role, group } }) {
    if (version < 3 || role === undefined || group === undefined) return undefined;
    const holder = seats.get(group)?.holder;
    return unless(holder === agent, () => `${holder} holds the seat of ${group}`);
  },
};

/** At a start, the agent is up and holds fewer than `concurrency` tasks; for plain work, than `concurrency + ahead`. */
export const onlyPlainWorkAhead: WorkInvariant = {
  name: 'only-plain-work-ahead',
  onStart(queueModel, { task }, agent) {
    const { agent: id, concurrency, ahead = 0 } = agent.registration;
    const { settings, streak } = queueModel.queue(task.queue);
    const limits = [
      task.options.key,
      settings.maxRunning,
      settings.rate,
      settings.budget,
      streak.trialTs,
      queueModel.trialTsOf(agent, task),
    ];
    const most = limits.every((limit) => limit === undefined) ? concurrency + ahead : concurrency;
    return unless(
      agent.state === 'up' && queueModel.heldBy(id) < most,
      () => `it is ${agent.state}, and holds ${queueModel.heldBy(id)} of ${most}`,
    );
  },
};

const reasons: Partial<Record<GateName, GateInvariant['onStart']>> = {
  after: (queueModel, start) => predecessorsFirst.onStart(queueModel, start),
  approval: (queueModel, start) => approvedFirst.onStart(queueModel, start),
  key: (queueModel, start) => oneTaskPerKey.onStart(queueModel, start),
  paused: (queueModel, start) => withinRunning.onStart(queueModel, start),
  running: (queueModel, start) => withinRunning.onStart(queueModel, start),
  rate: (queueModel, start) => beyondRate(queueModel, start, true),
  budget: (queueModel, start) => withinBudget.onStart(queueModel, start),
  outage: (queueModel, start) => outagesAreWaitedOut.onStart(queueModel, start),
};

/** See `due-on-time`, `batch-gates-match` and `races-end-rightly`. */
const judgedElsewhere: ReadonlySet<GateName> = new Set(['time', 'batch', 'batch-budget', 'race']);

/**
 * A gate of a pending task is closed only if a start would break that gate's invariant. `starts-in-time` adds that a
 * task without a closed gate starts soon.
 */
export const closedForAReason: WorkInvariant = {
  name: 'closed-for-a-reason',
  onState: (queueModel, state) =>
    firstFlaw(queueModel.live, (task) => {
      const stored = state.tasks.get(task.id);
      const { ts } = state;
      if (stored?.state !== 'pending') return undefined;
      return firstFlaw(closedGates(state, stored, undefined, ts), (gate) =>
        unless(
          judgedElsewhere.has(gate) || reasons[gate]?.(queueModel, { task, ts }) !== undefined,
          () => `the gate ${gate} of ${task.id} is closed`,
        ),
      );
    }),
};
