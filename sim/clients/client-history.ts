import { type Failure, isDefinite } from '../../src/core/errors.ts';
import type { LogIndex } from '../../src/core/ids.ts';
import type { CommandResult } from '../../src/state/results.ts';
import type { Task } from '../../src/tasks/task.ts';
import { requestOf } from '../invariants/requests.ts';
import type { AppliedCommand, Invariant, NodeView } from '../invariants/invariant.ts';
import { checkLinearizable, type Model } from '../linearizability/checker.ts';
import type { Operation } from '../linearizability/history.ts';
import { refutationOf } from '../linearizability/refutation.ts';
import { type KeysInput, keysModel, type KeysOutput, type RegisterInput, type RegisterOutput } from '../linearizability/register.ts';
import { type TaskInput, taskModel, type TaskOutput } from '../linearizability/task-queue.ts';
import { evaluated, hold, Violation } from '../violation.ts';

/** Far more than the history of some keys or a task needs: answers carry log indices, which leave few orders to try. */
const maxVisited = 50_000;

/** An open request. It is one operation, however often it is sent. */
export class Open<Input, Output> {
  readonly client: number;
  readonly input: Input;
  /** The request's name in the log; undefined for a read. */
  readonly request: string | undefined;
  readonly invokedUs: number;
  attempts = 0;
  answer: { readonly output: Output; readonly returnedUs: number } | undefined;
  /** Number of attempts that reached a node. */
  sent = 0;
  /** Number of attempts that were definitely rejected. */
  refused = 0;

  readonly #nowUs: () => number;

  constructor(client: number, input: Input, request: string | undefined, nowUs: () => number) {
    this.client = client;
    this.input = input;
    this.request = request;
    this.invokedUs = nowUs();
    this.#nowUs = nowUs;
  }

  /** @param output undefined if the answer tells nothing about the object. */
  answered(output: Output | undefined): void {
    if (output !== undefined) this.answer = { output, returnedUs: this.#nowUs() };
  }

  failed(failure: Failure): void {
    if (isDefinite(failure)) this.refused++;
  }
}

interface Done {
  readonly index: LogIndex;
  readonly atUs: number;
  readonly result: CommandResult;
}

/**
 * Records the requests and answers of all clients. At the end of the run every task must be linearizable, and so must
 * the keys that transactions change together (Herlihy & Wing 1990).
 *
 * The checker would have to try an unanswered write at every point after its call. The world knows more: it sees which
 * node applies which request.
 * - If no node has applied an unanswered request by the end, no client can have seen it: it counts as failed.
 * - If a node has applied it, it took effect when the first node did so, because its leader commits and applies at the
 *   same moment. Its result is the one in the log.
 */
export class ClientHistory implements Invariant {
  readonly name = 'linearizable';
  /** Number of histories that the checker could neither prove nor refute within its limit. */
  gaveUp = 0;
  readonly #nowUs: () => number;
  readonly #purgedUs: ReadonlyMap<string, number>;
  readonly #done = new Map<string, Done>();
  /** Requests of which some attempt was not definitely rejected. */
  readonly #openEnded = new Set<string>();
  /** By group of keys, separated by spaces. */
  readonly #keys = new Map<string, Open<KeysInput, KeysOutput>[]>();
  readonly #tasks = new Map<string, Open<TaskInput, TaskOutput>[]>();
  readonly #assignments = new Map<string, Operation<TaskInput, TaskOutput>[]>();

  /** @param purgedUs when tasks were rightly removed. After that they are unknown, whatever their history. */
  constructor(nowUs: () => number, purgedUs: ReadonlyMap<string, number> = new Map()) {
    this.#nowUs = nowUs;
    this.#purgedUs = purgedUs;
  }

  /** @param group all keys that transactions change together with these. */
  keys(client: number, group: readonly string[], input: KeysInput, request: string | undefined): Open<KeysInput, KeysOutput> {
    return added(this.#keys, group.join(' '), new Open<KeysInput, KeysOutput>(client, input, request, this.#nowUs));
  }

  task(client: number, task: string, input: TaskInput, request: string | undefined): Open<TaskInput, TaskOutput> {
    return added(this.#tasks, task, new Open<TaskInput, TaskOutput>(client, input, request, this.#nowUs));
  }

  onCommand(_node: NodeView, { index, command, result, effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    const atUs = this.#nowUs();
    const request = requestOf(command);
    // Without a session or without room this attempt was not applied, but another may be.
    const isCarriedOut = result.ok || !['session_expired', 'overloaded'].includes(result.failure.code);
    if (request !== undefined && isCarriedOut && !this.#done.has(request)) this.#done.set(request, { index, atUs, result });
    for (const event of effects) {
      if (event.kind !== 'task' || event.state !== 'assigned') continue;
      // Agents learn of an assignment later or never. It takes effect at its time in the log.
      const outcome = { kind: 'ok' as const, output: { kind: 'assigned' as const, fence: event.fence }, returnedUs: atUs };
      added(this.#assignments, event.task, { client: -1, input: { kind: 'assign' }, invokedUs: atUs, outcome });
    }
  }

  atEnd(): void {
    for (const list of [...this.#keys.values(), ...this.#tasks.values()]) {
      for (const { request, sent, refused } of list) if (request !== undefined && refused < sent) this.#openEnded.add(request);
    }
    for (const [group, operations] of this.#keys) {
      this.#judge(
        group,
        keysModel(group.split(' ')),
        operations.map((each) => this.#settle(each, keysOutput)),
      );
    }
    for (const [task, operations] of this.#tasks) {
      const purgedUs = this.#purgedUs.get(task) ?? Infinity;
      const settled = operations
        .map((each) => this.#settle(each, taskOutput))
        .filter(({ outcome }) => outcome.kind !== 'ok' || outcome.output.kind !== 'unknown_task' || outcome.returnedUs < purgedUs);
      this.#judge(task, taskModel, [...(this.#assignments.get(task) ?? []), ...settled]);
    }
  }

  #judge<State, Input, Output>(object: string, model: Model<State, Input, Output>, history: readonly Operation<Input, Output>[]): void {
    const verdict = checkLinearizable(model, history, maxVisited);
    if (verdict.ok === 'gave-up') this.gaveUp++;
    else evaluated(this.name);
    if (verdict.ok === false) throw new Violation(this.name, refutationOf(object, model, verdict));
  }

  #settle<Input, Output>(
    { client, input, request, invokedUs, attempts, answer, sent, refused }: Open<Input, Output>,
    outputOf: (result: CommandResult, input: Input) => Output | undefined,
  ): Operation<Input, Output> {
    const known = request === undefined ? undefined : this.#done.get(request);
    // Undefined if an earlier request with the same content had already been applied when this one began.
    const done = known === undefined || known.atUs < invokedUs ? undefined : known;
    const settled = (output: Output | undefined, fromUs: number, returnedUs: number): Operation<Input, Output> => ({
      client,
      input,
      invokedUs: fromUs,
      outcome: output === undefined ? { kind: 'fail' } : { kind: 'ok', output, returnedUs },
    });
    if (answer !== undefined) {
      hold(request === undefined || known !== undefined, this.name, () => `${request} was answered, but no node has applied it`);
      // The answer to a retry may only say that the first attempt was applied. The log has the result of that one.
      const output = attempts > 1 && done !== undefined ? outputOf(done.result, input) : answer.output;
      return settled(output, invokedUs, answer.returnedUs);
    }
    if (done === undefined) return settled(undefined, invokedUs, invokedUs);
    if (sent > 0 && refused === sent) {
      // Another client may have sent the same request and got no definite answer.
      hold(
        this.#openEnded.has(request ?? ''),
        'refused-is-not-done',
        () => `${request} was definitely rejected, but was applied at ${done.index}`,
      );
      return settled(undefined, invokedUs, invokedUs);
    }
    return settled(outputOf(done.result, input), done.atUs, done.atUs);
  }
}

function added<T>(lists: Map<string, T[]>, name: string, item: T): T {
  const list = lists.get(name);
  if (list === undefined) lists.set(name, [item]);
  else list.push(item);
  return item;
}

/** The output of an operation on keys with this result; undefined if the result tells nothing about them. */
export function keysOutput(result: CommandResult, input: KeysInput): KeysOutput | undefined {
  if (result.ok) {
    const { index, value } = result;
    const outputOf = ({ kind }: RegisterInput): RegisterOutput => {
      if (kind === 'check') return { kind: 'checked' };
      if (value.kind !== 'key') return { kind: 'deleted', index };
      return kind === 'delete' ? { kind: 'absent', index: value.version } : { kind: 'written', version: value.version };
    };
    return Object.fromEntries(Object.entries(input).map(([key, one]) => [key, outputOf(one)]));
  }
  const { code, data } = result.failure;
  // Only a transaction has to name the key.
  const [key = ''] = typeof data?.['key'] === 'string' ? [data['key']] : Object.keys(input);
  if (code === 'not_found') return { [key]: { kind: 'missing' } };
  return code === 'version_mismatch' && typeof data?.['version'] === 'number'
    ? { [key]: { kind: 'version_mismatch', version: data['version'] } }
    : undefined;
}

/** The output of a task operation with this result; undefined if the result tells nothing about the task. */
export function taskOutput(result: CommandResult, input: TaskInput): TaskOutput | undefined {
  if (result.ok) {
    if (result.value.kind !== 'task') return undefined;
    const { created, state } = result.value;
    if (input.kind === 'submit') return { kind: 'submitted', created };
    const phase = phaseOf(state);
    return phase === undefined ? undefined : { kind: 'obeyed', phase };
  }
  const { code, data } = result.failure;
  if (code === 'id_conflict' || code === 'unknown_task' || code === 'wrong_state' || code === 'already_completed') return { kind: code };
  const phase = phaseOf(String(data?.['state']));
  return code === 'stale_fence' && typeof data?.['fence'] === 'number' && phase !== undefined
    ? { kind: code, phase, fence: data['fence'] }
    : undefined;
}

/** The output of a read of a task. */
export function taskRead(task: Task | undefined): TaskOutput | undefined {
  if (task === undefined) return { kind: 'unknown_task' };
  const phase = phaseOf(task.state);
  if (phase === undefined) return undefined;
  const seen = { kind: 'task' as const, phase, fence: task.fence };
  return task.result === undefined ? seen : { ...seen, result: task.result };
}

type Phase = Extract<TaskOutput, { readonly kind: 'obeyed' }>['phase'];

function phaseOf(state: string): Phase | undefined {
  switch (state) {
    case 'pending':
    case 'retry_wait':
      return 'pending';
    case 'assigned':
    case 'running':
      return 'held';
    case 'succeeded':
    case 'dead':
      return state;
    default:
      return undefined;
  }
}
