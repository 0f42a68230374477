import { agentId, taskId } from '../../core/ids.ts';
import { leaseMs, maxDateTs, maxKeyLength, maxTags } from '../../state/bounds.ts';
import { type Command, refusalOf } from '../../state/commands.ts';
import type { SnapshotRecord } from '../../state/snapshot/snapshot-fields.ts';
import { ClusterState, type Restoring } from '../../state/state.ts';
import { newestVersion } from '../../state/versions.ts';
import { maxPriority, type StateLimits } from '../../tasks/limits.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { byCreation, fenceOf, isHeld, isTerminal, maxTasksPerCommand } from '../../tasks/task.ts';

/** Kinds of records whose second field is a name that no other one has. */
const named: ReadonlySet<unknown> = new Set([
  'agent',
  'queue',
  'seat',
  'session',
  'message',
  'mailbox',
  'reservation',
  'purged',
  'idempotent',
]);

/** Like `ClusterState.restoring`, for a state from another node. It also refuses a record that contradicts others. */
export function restoringForeign(limits: Partial<StateLimits> = {}): Restoring {
  const restoring = ClusterState.restoring(limits);
  const contradictions = new Contradictions(restoring.soFar);
  return {
    ...restoring,
    take(record) {
      restoring.take(record);
      contradictions.check(record);
    },
  };
}

/** The same for all records at once. @throws RangeError */
export function restoreForeign(records: Iterable<SnapshotRecord>, limits: Partial<StateLimits> = {}): ClusterState {
  const restoring = restoringForeign(limits);
  for (const record of records) restoring.take(record);
  return restoring.finish();
}

/**
 * Checks a state from another node for contradictions that no log can produce. `apply` assumes that there are none.
 * Without this check, a lying leader could make the nodes crash later, at every start. A node doesn't check its own
 * snapshots.
 */
class Contradictions {
  readonly #state: ClusterState;
  readonly #kinds = new Set<unknown>();
  #kind: unknown;
  readonly #names = new Set<unknown>();

  constructor(state: ClusterState) {
    this.#state = state;
  }

  /** Checks a record that the state has just taken. @throws RangeError */
  check(record: SnapshotRecord): void {
    const [kind, name] = record;
    expect(hasOnly(record, this.#rangeOf(record)), 'a number is out of range');
    if (named.has(kind)) this.#checkName(kind, name);
    const { index, ts, tasks, registry } = this.#state;
    const task = kind === 'task' && typeof name === 'string' ? tasks.record(taskId(name)) : undefined;
    const agent = kind === 'agent' && typeof name === 'string' ? registry.get(agentId(name)) : undefined;
    if (kind === 'state') expect(ts <= maxDateTs, 'its time is out of range');
    if (kind === 'key') expect(name !== '' && String(name).length <= maxKeyLength, 'the name of a key is empty or too long');
    if (kind === 'session' || kind === 'message') expect(Number(name) <= index, `a ${kind} is newer than the state`);
    if (kind === 'reservation') expect(Number(name) < fenceOf(index + 1, 0), 'a reservation is newer than the state');
    if (kind === 'sibling') expect(Number(record[4]) < fenceOf(index + 1, 0), 'a task is newer than the state');
    if (task !== undefined) this.#checkTask(task);
    if (agent !== undefined) {
      expect(agent.generation <= index && agent.registeredIndex <= index, 'an agent is newer than the state');
      expectValid({ op: 'RegisterAgent', agent: agent.id, ...agent });
    }
    if (kind === 'end') this.#checkSmallTables();
  }

  /** The limit of a budget and the factor of a backoff may be fractions, and sums of usage may be huge. */
  #rangeOf([kind, name]: SnapshotRecord): (number: number) => boolean {
    if (kind === 'task' || kind === 'queue') return Number.isFinite;
    const batch = kind === 'batch' && typeof name === 'string' ? this.#state.batches.get(name) : undefined;
    if (batch === undefined) return isCount;
    const amounts = [...Object.values(batch.budget?.limits ?? {}), ...batch.usage.values(), ...(batch.budget?.peak?.values() ?? [])];
    return (number) => isCount(number) || (Number.isFinite(number) && number >= 0 && amounts.includes(number));
  }

  /** Records of one kind stand together, so only their names are kept. */
  #checkName(kind: unknown, name: unknown): void {
    if (kind !== this.#kind) {
      expect(!this.#kinds.has(kind), 'its records are out of order');
      this.#kinds.add((this.#kind = kind));
      this.#names.clear();
    }
    expect(!this.#names.has(name), 'two records have the same name');
    this.#names.add(name);
  }

  #checkTask(task: StoredTask): void {
    const { index, tasks, queues, registry } = this.#state;
    const { after = [], waitsFor = [] } = task.extras ?? {};
    const { createdIndex, place, fence, backoff, state } = task;
    const times = [task.createdTs, task.notBeforeTs, task.deadlineTs, task.assignedTs, task.endedTs, task.deadlineMs, backoff.maxMs];
    const counts = [createdIndex, place, fence, task.priority, task.attempt, task.maxAttempts, task.leaseMs, task.generation];
    expect(counts.every(isCount) && times.every((ms = 0) => isCount(ms) && ms <= maxDateTs), 'a number of a task is out of range');
    expect(place < maxTasksPerCommand && task.priority <= maxPriority && task.leaseMs <= leaseMs.max, 'a task exceeds its limits');
    expect(task.requires.length <= 2 * maxTags + 2 && backoff.baseMs >= 0 && backoff.factor >= 1, 'a task exceeds its limits');
    expect(createdIndex <= index && fence < fenceOf(index + 1, 0), 'a task is newer than the state');
    expect(
      waitsFor.every((id, at) => after.includes(id) && waitsFor.indexOf(id) === at),
      'a task waits for one that it does not name',
    );
    if (isTerminal(state)) return;
    expect(queues.has(task.queue), 'an unfinished task has no queue');
    expect(state === 'blocked' || waitsFor.length === 0, 'a task waits for others and is not blocked');
    for (const id of after) expect(byCreation(tasks.get(id) ?? task, task) < 0, 'a task is older than its predecessor');
    const holder = task.agent === undefined ? undefined : registry.get(task.agent);
    expect(!isHeld(state) || (holder?.state ?? 'down') !== 'down', 'a task is held by an agent that is down');
  }

  #checkSmallTables(): void {
    const { members, handles, messages, limits } = this.#state;
    expect(members.size <= limits.maxMembers, 'it has too many members');
    for (const member of members.all()) expectValid({ op: 'PutMember', member });
    if (handles.key !== undefined) expectValid({ op: 'PutHandleKey', hex: handles.key });
    const all = messages.freeze();
    const numbers = all.messages.map(({ number }) => number);
    expect(rises(numbers) && numbers.every((number) => messages.readersOf(number).size > 0), 'a message has no reader or no place');
    for (const [, mailbox] of all.mailboxes) expect(rises(mailbox.numbers), 'a mailbox is out of order');
  }
}

function expect(isSo: boolean, otherwise: string): void {
  if (!isSo) throw new RangeError(otherwise);
}

function expectValid(command: Command): void {
  const refusal = refusalOf(command, newestVersion);
  if (refusal !== undefined) throw new RangeError(refusal.detail);
}

const isCount = (number: number): boolean => Number.isSafeInteger(number) && number >= 0;

const rises = (numbers: readonly number[]): boolean => numbers.every((number, at) => number > (numbers[at - 1] ?? -1));

const hasOnly = (value: unknown, isValid: (number: number) => boolean): boolean =>
  Array.isArray(value) ? value.every((each) => hasOnly(each, isValid)) : typeof value !== 'number' || isValid(value);
