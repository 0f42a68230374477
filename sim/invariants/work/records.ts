import type { TaskId } from '../../../src/core/ids.ts';
import { isBroken } from '../../../src/registry/agent.ts';
import type { Submission } from '../../../src/state/work-fields.ts';
import type { Rule } from '../../../src/tasks/rule.ts';
import { isHeld, isTerminal, isWaiting } from '../../../src/tasks/task.ts';
import { type QueueModel, type QueuedTask, isAnswer, isReadmission, submissionsIn, namedBy } from '../../model/queue-model.ts';
import { firstFlaw, isIdleTick, unless, type WorkInvariant } from './work-invariant.ts';

// The invariants of queues, graphs, seats, schedules and attempts, each from the section of docs/guide that it names.

/**
 * A submission leaves at most `maxWaiting` waiting tasks in a queue, and a spawn twice as many. A rejected task exists
 * nowhere ("A full queue").
 */
export const withinWaiting: WorkInvariant = {
  name: 'within-waiting',
  onEvent(queueModel, event, command) {
    if (event.kind !== 'task' || queueModel.tasks.has(event.task) || isReadmission(command)) return undefined;
    const maxWaiting =
      (command.op === 'SpawnTasks' || command.op === 'OpenWaits' ? 2 : 1) * queueModel.queue(event.queue).settings.maxWaiting;
    return unless(
      queueModel.liveIn(event.queue, isWaiting).length < maxWaiting,
      () => `${event.task} joins ${maxWaiting} in ${event.queue}`,
    );
  },
  onState: (queueModel, { tasks }) =>
    firstFlaw(tasks, ({ id }) => unless(queueModel.tasks.has(id), () => `${id} exists, but was not accepted`)),
};

/**
 * In any span w of the log's time a queue takes at most burst + w / T tasks, while its `intake` stays the same. Tasks
 * that come together may exceed that, and are paid off afterwards ("A full queue").
 */
export function withinIntake(): WorkInvariant {
  const taken = new Map<string, { readonly rate: string; readonly times: number[] }>();
  return {
    name: 'within-intake',
    onEvent(queueModel, event, command) {
      if (event.kind !== 'queue' && (event.kind !== 'task' || queueModel.tasks.has(event.task))) return undefined;
      const { intake } = queueModel.queue(event.queue).settings;
      const rate = JSON.stringify(intake ?? null);
      const known = taken.get(event.queue);
      const times = known?.rate === rate && queueModel.version >= 5 ? known.times : [];
      taken.set(event.queue, { rate, times });
      if (event.kind === 'queue' || intake === undefined || isReadmission(command)) return undefined;
      const count = times.push(event.ts);
      const free = Math.max(intake.burst ?? 1, submissionsIn(command).length);
      return firstFlaw(times.entries(), ([at, fromTs]) =>
        unless(
          (count - at - free) * intake.perMs <= intake.count * (event.ts - fromTs),
          () => `${event.queue} takes ${count - at} tasks in ${event.ts - fromTs} ms`,
        ),
      );
    },
  };
}

/**
 * A seat has one holder, a member that is up. Its fence rises with each change. It is vacant only if no member is up,
 * and stays with an open breaker only if all have one. It goes to the first named heir that can take it ("Groups").
 */
export const oneHolderPerSeat: WorkInvariant = {
  name: 'one-holder-per-seat',
  onCommand(_queueModel, _command, effects) {
    const lost = new Set(effects.flatMap((event) => (event.kind === 'agent' && event.state === 'down' ? [event.agent] : [])));
    return firstFlaw(effects, (event) =>
      event.kind === 'seat' && event.holder !== undefined && lost.has(event.holder) ? `${event.holder} is heir and lost` : undefined,
    );
  },
  onEvent({ seats, heirs, agents, version }, event, { op }) {
    if (event.kind !== 'seat') return undefined;
    const heir = heirs.get(event.group)?.find(({ agent, generation }) => {
      const known = agents.get(agent);
      const trialTs = known?.streak.trialTs;
      const isFit = trialTs === undefined || (version >= 9 && event.ts >= trialTs);
      return known?.generation === generation && known.state === 'up' && isFit && agent !== event.former;
    });
    if (heir !== undefined && heir.agent !== event.holder && op !== 'MoveSeat' && op !== 'AgentsDown')
      return `the seat of ${event.group} goes to ${event.holder}, and its heir is ${heir.agent}`;
    const before = seats.get(event.group)?.fence ?? 0;
    return unless(event.fence > before, () => `the seat of ${event.group} has fence ${event.fence} after ${before}`);
  },
  afterCommand({ version, agents, seats }) {
    if (version < 3) return undefined;
    const up = [...agents.values()].filter(({ state }) => state === 'up');
    const groups = new Set([...seats.keys(), ...up.flatMap(({ registration }) => registration.group ?? [])]);
    return firstFlaw(groups, (group) => {
      const seat = seats.get(group);
      const members = up.filter(({ registration }) => registration.group === group);
      if (seat?.holder === undefined) return unless(members.length === 0, () => `the seat of ${group} is vacant beside its members`);
      const holder = members.find(({ registration, generation }) => registration.agent === seat.holder && generation === seat.generation);
      if (holder === undefined) return `${seat.holder} holds the seat of ${group}, but is no member that is up`;
      const isBest = holder.streak.trialTs === undefined || members.every(({ streak }) => streak.trialTs !== undefined);
      return unless(isBest, () => `${seat.holder} keeps the seat of ${group} with an open breaker`);
    });
  },
};

/**
 * Once all ends are passed on, a task is `blocked` exactly if `after`, `approval` or `wait` is closed, or if it would
 * be pending beyond its budget ("Gates"). A race with runners has invariants of its own.
 */
export const blockedWhileClosed: WorkInvariant = {
  name: 'blocked-while-closed',
  afterCommand: (queueModel, state) => blockedWhileClosed.onState?.(queueModel, state),
  onState(queueModel, { tasks }) {
    if (tasks.graph.due !== undefined) return undefined;
    return firstFlaw(queueModel.live, ({ id, last: { state }, waitsFor, options, isApproved, stepState }) => {
      if (stepState.runners.length > 0) return undefined;
      const failed = [...waitsFor].find((before) => isTerminal(queueModel.tasks.get(before)?.last.state ?? 'blocked'));
      if (failed !== undefined && options.afterFailure === 'cancel') return `${id} is ${state}, although ${failed} has failed`;
      const isUnpaid = stepState.isOverBudget && (state === 'pending' || state === 'blocked');
      const isClosed = waitsFor.size > 0 || (options.approval !== undefined && !isApproved) || stepState.isSuspended || isUnpaid;
      return unless(isClosed === (state === 'blocked'), () => `${id} is ${state}, and its gates are ${isClosed ? 'closed' : 'open'}`);
    });
  },
};

/** Every predecessor of an unfinished task exists, and is older than the task ("Gates"). */
export const predecessorsStay: WorkInvariant = {
  name: 'predecessors-stay',
  afterCommand: (queueModel) =>
    firstFlaw(queueModel.live, ({ id, number, options: { after = [] } }) =>
      firstFlaw(after, (before) =>
        unless((queueModel.tasks.get(before)?.number ?? number) < number, () => `${id} runs after the absent ${before}`),
      ),
    ),
};

/** A date of a schedule is fired at most once, and makes at most one task ("Schedules"). */
export function datesFireOnce(): WorkInvariant {
  const fired = new Set<string>();
  return {
    name: 'dates-fire-once',
    onCommand(_queueModel, command, effects) {
      if (command.op === 'DeleteSchedule') fired.clear();
      if (command.op !== 'FireSchedule') return undefined;
      const date = `${command.schedule} at ${command.dateTs ?? command.atTs}`;
      const isNew = !fired.has(date);
      fired.add(date);
      return unless(isNew && effects.filter(({ kind }) => kind === 'task').length <= 1, () => `${date} was fired twice`);
    },
  };
}

/** A paused schedule makes no task, also if it is set again. */
export function pausedDatesPass(): WorkInvariant {
  const paused = new Set<string>();
  return {
    name: 'paused-dates-pass',
    onCommand(_queueModel, command, effects) {
      if (command.op === 'PauseSchedule') paused[command.paused ? 'add' : 'delete'](command.schedule);
      if (command.op === 'DeleteSchedule') paused.delete(command.schedule);
      if (command.op !== 'FireSchedule') return undefined;
      const isSkipped = effects.every(({ kind }) => kind !== 'task');
      return unless(isSkipped || !paused.has(command.schedule), () => `${command.schedule} has made a task while it is paused`);
    },
  };
}

/** With `overlap: skip`, a date makes no task while the last one of its schedule is unfinished ("Schedules"). */
export function datesDontOverlap(): WorkInvariant {
  const skipping = new Set<string>();
  const lastTasks = new Map<string, TaskId>();
  return {
    name: 'dates-dont-overlap',
    onCommand(_queueModel, command, effects) {
      // A date whose task is there already has no event, and that task becomes the last one.
      if (command.op === 'FireSchedule' && effects.length === 0) lastTasks.delete(command.schedule);
      if (command.op === 'PutSchedule') skipping[command.overlap === 'skip' ? 'add' : 'delete'](command.name);
      if (command.op === 'DeleteSchedule') lastTasks.delete(command.schedule);
      return undefined;
    },
    onEvent({ tasks }, event, command) {
      if (command.op !== 'FireSchedule' || event.kind !== 'task' || tasks.has(event.task)) return undefined;
      const last = lastTasks.get(command.schedule);
      const state = last === undefined ? undefined : tasks.get(last)?.last.state;
      lastTasks.set(command.schedule, event.task);
      const isFree = !skipping.has(command.schedule) || state === undefined || isTerminal(state);
      return unless(isFree, () => `${event.task} is submitted while ${last} is ${state}`);
    },
  };
}

/** Each date is dealt with in its turn, also if the schedule is set again. The workload's come every second. */
export function noDateIsSkipped(): WorkInvariant {
  const nextTs = new Map<string, number | undefined>();
  return {
    name: 'no-date-is-skipped',
    onCommand(_queueModel, command) {
      if (command.op === 'DeleteSchedule') nextTs.delete(command.schedule);
      if (command.op === 'PutSchedule' && !nextTs.has(command.name)) nextTs.set(command.name, command.nextTs);
      if (command.op !== 'FireSchedule') return undefined;
      const dueTs = nextTs.get(command.schedule);
      const { atTs, dateTs } = command;
      nextTs.set(command.schedule, command.nextTs);
      const isRight = atTs === dueTs && (dateTs === undefined || command.nextTs === dateTs + 1000);
      return unless(isRight, () => `${dueTs} was due, ${atTs} is fired as ${dateTs}, and the next date is ${command.nextTs}`);
    },
  };
}

/**
 * A task has all the time to its deadline, also after a retry. Then it ends, a second later if held
 * (docs/reference/http.md).
 */
export function deadlinesHold(): WorkInvariant {
  const deadlines = new Map<TaskId, { readonly sinceTs: number; readonly forMs: number }>();
  let isNoneDue = false;
  return {
    name: 'deadlines-hold',
    onCommand(_queueModel, command, effects) {
      isNoneDue = isIdleTick(command, effects);
      return undefined;
    },
    afterCommand: ({ live }, { ts }) =>
      firstFlaw(isNoneDue ? live : [], ({ id, last: { state } }) => {
        const deadline = deadlines.get(id);
        if (deadline === undefined || state === 'cancelling') return undefined;
        const lateMs = ts - deadline.sinceTs - deadline.forMs;
        return unless(lateMs < (isHeld(state) ? 1000 : 0), () => `${id} is ${state} ${lateMs} ms after its deadline`);
      }),
    onEvent({ tasks, stepModel }, event, command) {
      if (event.kind !== 'task') return undefined;
      const { task: id, ts, reason } = event;
      const last = tasks.get(id)?.last;
      const submission = stepModel.owed.get(id)?.submission ?? submissionsIn(command).find(({ task }) => task === id);
      const forMs = last === undefined ? submission?.deadlineMs : deadlines.get(id)?.forMs;
      if (last === undefined) deadlines.delete(id);
      if (forMs === undefined) return undefined;
      if (last === undefined || isTerminal(last.state)) deadlines.set(id, { sinceTs: ts, forMs });
      const afterMs = ts - (deadlines.get(id)?.sinceTs ?? ts);
      return unless(reason !== 'deadline' || afterMs >= forMs, () => `${id} expires after ${afterMs} of ${forMs} ms`);
    },
  };
}

/**
 * The states, counts and indexes of the tables equal a recount, also after a restore (ARCHITECTURE.md, "Invariants").
 */
export const countsMatch: WorkInvariant = {
  name: 'counts-match',
  onState(queueModel, { tasks, queues, registry, seats }) {
    const live = [...queueModel.live];
    const keyed = live.filter(({ options }) => options.key !== undefined).flatMap(({ id }) => tasks.get(id) ?? []);
    const lineOf = (queue: string, key: string | undefined): readonly QueuedTask[] =>
      live.filter((each) => each.queue === queue && each.options.key === key).toSorted((a, b) => a.number - b.number);
    const pairs: (readonly [what: string, counted: unknown, recounted: unknown])[] = [
      ['unfinished tasks', tasks.live, live.length],
      ['open breakers', registry.broken, [...registry.all()].filter((agent) => agent.state === 'up' && isBroken(agent)).length],
      ['names in after', tasks.graph.size, live.flatMap(namedBy).length],
      ...live.map(({ id, last }) => [`the state of ${id}`, tasks.get(id)?.state, last.state] as const),
      ...[...queueModel.agents.keys()].map((id) => [`the load of ${id}`, registry.get(id)?.load, queueModel.heldBy(id)] as const),
      ...[...queueModel.seats].map(([group, { fence }]) => [`the fence of ${group}`, seats.get(group)?.fence, fence] as const),
      ...[...queues.values()].flatMap(({ name, failures }) => [
        [`waiting in ${name}`, tasks.of(name).waiting, queueModel.liveIn(name, isWaiting).length] as const,
        [`held in ${name}`, tasks.of(name).held, queueModel.liveIn(name, isHeld).length] as const,
        [`dead letters of ${name}`, tasks.of(name).dead.size, lettersIn(queueModel, name).length] as const,
        [`failures of ${name}`, failures?.count ?? 0, queueModel.queue(name).streak.count] as const,
      ]),
      ...keyed.flatMap((task) => {
        const line = lineOf(task.queue, task.extras?.key);
        return [
          [`the holder of the key of ${task.id}`, tasks.keys.holderOf(task)?.id, line.find(({ last }) => isHeld(last.state))?.id] as const,
          [`the oldest with the key of ${task.id}`, [...tasks.keys.lineOf(task)][0]?.id, line[0]?.id] as const,
        ];
      }),
    ];
    return firstFlaw(pairs, ([what, counted, recounted]) =>
      unless(counted === recounted, () => `${what}: ${JSON.stringify(counted)}, but a recount gives ${JSON.stringify(recounted)}`),
    );
  },
};

/** A task goes to a target of the first rule that fits, and to an open one if it has no key ("Rules"). */
export const routedByTheRules: WorkInvariant = {
  name: 'routed-by-the-rules',
  onCommand: (queueModel, command, effects) =>
    firstFlaw(submissionsIn(command), (submission) => {
      const event = effects.find((each) => each.kind === 'task' && each.task === submission.task);
      if (event?.kind !== 'task') return undefined;
      const to = submission.queue ?? queueModel.rules.find((rule) => fits(rule, submission))?.to ?? 'default';
      const targets = typeof to === 'string' ? [to] : to.map(({ queue }) => queue);
      const hasRoom = (queue: string): boolean => queueModel.liveIn(queue, isWaiting).length < queueModel.queue(queue).settings.maxWaiting;
      const open =
        submission.options?.key === undefined ? targets.filter((queue) => !queueModel.queue(queue).isPaused && hasRoom(queue)) : [];
      const right = open.length > 0 ? open : targets;
      return unless(right.includes(event.queue), () => `${event.task} went to ${event.queue}, and not to ${right.join(' or ')}`);
    }),
};

/** A rule sends all tasks with one key to one queue, because a key holds within a queue ("Rules"). */
export function oneQueuePerKey(): WorkInvariant {
  const queues = new WeakMap<Rule, Map<string, string>>();
  return {
    name: 'one-queue-per-key',
    onCommand: (queueModel, command, effects) =>
      firstFlaw(submissionsIn(command), (submission) => {
        const rule = queueModel.rules.find((each) => fits(each, submission));
        const key = submission.options?.key;
        const event = effects.find((each) => each.kind === 'task' && each.task === submission.task);
        if (event?.kind !== 'task' || submission.queue !== undefined || rule === undefined || key === undefined) return undefined;
        const byKey = queues.get(rule) ?? new Map<string, string>();
        const first = byKey.get(key) ?? event.queue;
        queues.set(rule, byKey.set(key, first));
        return unless(event.queue === first, () => `${event.task} went to ${event.queue}, and its key ${key} to ${first}`);
      }),
  };
}

/** The workload's conditions have no characters that a `RegExp` reads otherwise. */
function fits({ when }: Rule, { type, swarm, options }: Submission): boolean {
  const values: Readonly<Record<string, string | undefined>> = { ...options?.labels, type, swarm };
  return Object.entries(when).every(([name, condition]) => {
    const value = values[name];
    const pattern = typeof condition === 'string' ? condition.replaceAll('*', '.*') : condition.re;
    return value !== undefined && new RegExp(`^(?:${pattern})$`).test(value);
  });
}

/**
 * An attempt counts only if its agent began the task or reported its end, or after 32 that didn't count. The return of
 * a task that had begun counts as 10 of those (docs/decisions/0018-tasks-ahead.md).
 */
export const onlyBegunAttemptsCount: WorkInvariant = {
  name: 'only-begun-attempts-count',
  onEvent({ tasks, version }, event, command) {
    const task = event.kind === 'task' ? tasks.get(event.task) : undefined;
    if (event.kind !== 'task' || task?.last.state !== 'assigned' || (event.state !== 'pending' && event.state !== 'dead')) return undefined;
    const mayCount = version < 2 || isAnswer(command) || task.returns.unbegun + 10 * task.returns.begun >= 32;
    return unless(mayCount || event.attempt < task.last.attempt, () => `${task.id} lost an attempt that never began: ${event.reason}`);
  },
};

/** The dead tasks of a queue that no unfinished task names. */
function lettersIn({ tasks, live }: QueueModel, queue: string): readonly QueuedTask[] {
  const named = new Set([...live].flatMap(namedBy));
  return [...tasks.values()].filter((task) => task.queue === queue && task.last.state === 'dead' && !named.has(task.id));
}

/**
 * A dead task stays until it is purged, dismissed, too old or the oldest of too many. Its removal is an event
 * ("Dead letters").
 */
export const deadLettersStay: WorkInvariant = {
  name: 'dead-letters-stay',
  onEvent(queueModel, event, command) {
    if (event.kind !== 'queue' || event.change !== 'dropped') return undefined;
    if (command.op === 'PurgeTask' || (command.op === 'SettleFailure' && command.task === event.task)) return undefined;
    const letters = lettersIn(queueModel, event.queue);
    const diedTs = letters.find(({ id }) => id === event.task)?.last.ts;
    // A task that others name is a matter for `predecessors-stay`.
    if (diedTs === undefined) return undefined;
    const { keep, forMs } = queueModel.queue(event.queue).settings.dead;
    const isDue = event.ts >= diedTs + forMs || (letters.length > keep && letters.every(({ last }) => last.ts >= diedTs));
    return unless(isDue, () => `${event.task} was dropped after ${event.ts - diedTs} ms, as one of ${letters.length}`);
  },
  onState: (queueModel, { tasks }) =>
    firstFlaw(queueModel.tasks.values(), ({ id, last }) =>
      unless(last.state !== 'dead' || tasks.get(id) !== undefined, () => `the dead ${id} is gone without an event`),
    ),
};

/**
 * A task leaves its agent only by the agent's word, by its timeout, or because its lease or its agent is lost. Only a
 * task that has not arrived is taken back (docs/decisions/0018-tasks-ahead.md).
 */
export const onlyHoldersGiveBack: WorkInvariant = {
  name: 'only-holders-give-back',
  onEvent({ tasks }, event, command) {
    const task = event.kind === 'task' && !isHeld(event.state) ? tasks.get(event.task) : undefined;
    if (task === undefined || !isHeld(task.last.state)) return undefined;
    const { last, attempt } = task;
    const isRight =
      ('fence' in command && command.fence === last.fence) ||
      (command.op === 'Tick' && task.terms.attemptTimeoutMs !== undefined) ||
      (command.op === 'ExpireLeases' && command.leases.some(({ fence }) => fence === last.fence)) ||
      (command.op === 'AgentsDown' && command.agents.some(({ agent }) => agent === last.agent)) ||
      ((command.op === 'RegisterAgent' || command.op === 'DeregisterAgent') && command.agent === last.agent) ||
      ((command.op === 'RequeueTasks' || command.op === 'SetStateVersion') && !attempt.isReceived && !attempt.hasBegun);
    return unless(isRight, () => `${command.op} took ${task.id} from ${last.agent}`);
  },
};
