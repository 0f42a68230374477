import type { LogIndex, TaskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import type { HistoryRecord } from '../../tasks/history-records.ts';
import { isTerminal, type Task } from '../../tasks/task.ts';
import { absenceOfTask } from '../find-task.ts';
import type { TaskRecords } from '../past/task-records.ts';
import { FamilyMember } from './family-member.ts';

type FamilyNode = Pick<NodeService, 'state' | 'history' | 'watchTask'>;

/**
 * A task and its descendants, from the state and from the history. It finds them by their parents' lists of children,
 * and hears only of their events, so its cost doesn't depend on other tasks.
 */
export class Family {
  readonly root: FamilyMember;
  readonly #node: FamilyNode;
  readonly #records: TaskRecords;
  readonly #onChange: () => void;
  /** Each member with the ids of the children that were looked for. A parent stands before its children. */
  readonly #members = new Map<FamilyMember, Set<TaskId>>();
  /** The members that may still change. The state may remove a task in the command that ends it, so it is kept here. */
  readonly #watched = new Map<FamilyMember, { task: Task; readonly stop: () => void }>();
  #isClosed = false;

  constructor(node: FamilyNode, records: TaskRecords, root: Task, onChange: () => void = () => {}) {
    this.#node = node;
    this.#records = records;
    this.#onChange = onChange;
    this.root = this.#add(root, undefined);
  }

  get size(): number {
    return this.#members.size;
  }

  get members(): Iterable<FamilyMember> {
    return this.#members.keys();
  }

  /**
   * Reads what only the history has. Returns an index up to which the members are complete, unless the family has
   * more than `maxMembers`.
   *
   * @throws QuorateError if the first task is gone, or the history can't be read.
   */
  async refresh(maxMembers: number): Promise<LogIndex> {
    const { index } = this.#node.state();
    // The loop also visits the members that it adds.
    for (const [member, sought] of this.#members) {
      if (this.size > maxMembers) break;
      this.#look(member);
      if (!isTerminal(member.state) && this.#inState(member) === undefined) await this.#findEnd(member);
      if (member.lacksRecords) await this.#readRecords(member);
      this.#addLiveChildren(member);
      for (const id of member.children.keys()) {
        if (sought.has(id)) continue;
        sought.add(id);
        const child = await newestEnd(this.#records, id, (task) => isChildOf(member, task));
        if (child !== undefined) this.#add(child, member);
      }
    }
    return index;
  }

  close(): void {
    this.#isClosed = true;
    for (const member of this.#watched.keys()) this.#unwatch(member);
  }

  #add(task: Task, parent: FamilyMember | undefined): FamilyMember {
    const member = new FamilyMember(task, parent);
    this.#members.set(member, new Set());
    if (task.state === 'succeeded' || this.#isClosed) return member;
    const stop = this.#node.watchTask(task.id, () => {
      this.#look(member);
      this.#onChange();
    });
    this.#watched.set(member, { task, stop });
    return member;
  }

  #unwatch(member: FamilyMember): void {
    this.#watched.get(member)?.stop();
    this.#watched.delete(member);
  }

  #inState(member: FamilyMember): Task | undefined {
    const task = this.#node.state().tasks.get(member.id);
    return task !== undefined && member.is(task) ? task : undefined;
  }

  /** It runs among the node's listeners, so it must not throw. */
  #look(member: FamilyMember): void {
    const watched = this.#watched.get(member);
    if (watched === undefined) return;
    watched.task = this.#inState(member) ?? watched.task;
    member.see(watched.task);
    if (member.state === 'succeeded') this.#unwatch(member);
  }

  #addLiveChildren(member: FamilyMember): void {
    const sought = this.#members.get(member);
    if (sought === undefined || sought.size === member.children.size) return;
    for (const id of member.children.keys()) {
      const task = sought.has(id) ? undefined : this.#node.state().tasks.get(id);
      if (task === undefined || !isChildOf(member, task)) continue;
      sought.add(id);
      this.#add(task, member);
    }
  }

  /** For a task that has left the state unseen, because a snapshot has replaced the state. */
  async #findEnd(member: FamilyMember): Promise<void> {
    if (!this.#watched.has(member)) return;
    const task = await newestEnd(this.#records, member.id, (each) => member.is(each));
    if (task === undefined && member === this.root) throw absenceOfTask(this.#node, member.id, []);
    this.#unwatch(member);
    if (task !== undefined) member.see(task);
  }

  async #readRecords(member: FamilyMember): Promise<void> {
    member.lacksRecords = false;
    const where = ({ kind }: HistoryRecord): boolean => kind === 'end' || kind === 'attempt';
    await this.#records.of(member.recorded, { full: true, where }, (record) => {
      member.addRecord(record);
      return 'next';
    });
  }
}

/** A later task may have the id of a removed child, or of a removed parent. */
const isChildOf = (parent: FamilyMember, task: Task): boolean =>
  task.extras?.parent?.id === parent.id &&
  task.createdIndex >= parent.firstIndex &&
  (parent.state !== 'succeeded' || task.createdIndex <= (parent.changes.at(-1)?.index ?? 0));

/** The newest of the ended tasks with this id that meets the condition. */
export async function newestEnd(records: TaskRecords, id: string, isWanted: (task: Task) => boolean): Promise<Task | undefined> {
  const found: Task[] = [];
  await records.lookup({ key: id, full: true, where: ({ kind }) => kind === 'end' }, (record) => {
    if (record.kind === 'end' && isWanted(record.task)) found.push(record.task);
    return found.length === 0 ? 'next' : 'stop';
  });
  return found[0];
}
