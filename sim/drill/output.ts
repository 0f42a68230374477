import { defined } from '../../src/core/assert.ts';
import { taskId } from '../../src/core/ids.ts';
import { OutputKeeper } from '../../src/node/work/output-keeper.ts';
import { maxOutputBytes } from '../../src/state/bounds.ts';
import type { Holding } from '../../src/state/holding.ts';
import { defaultQueue } from '../../src/tasks/task.ts';
import { AttemptOutput } from '../../src/wire/attempt-output.ts';
import { textOfPiece } from '../../src/wire/output.ts';
import { put } from '../clients/work/queue-operator.ts';
import { job } from '../clients/work/tenants.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { hold } from '../violation.ts';
import type { StateDriver } from './state-driver.ts';
import { drawAgent } from './work-steps.ts';

/**
 * An agent sends output to two nodes, whose proposals are late, lost or repeated, as around a change of leaders. The
 * history must get all of it, however the attempt ends, and none once the task is erased. Uploads of files overlap.
 */
export function drillOutput(driver: StateDriver): void {
  const nodes = new Nodes(driver);
  put(driver, defaultQueue, { keepMs: 0 });
  for (let round = 0; round < 8; round++) {
    const held = begin(driver, round);
    const written = nodes.write(held);
    attachTwo(driver, held);
    const end = ['goes on', 'completes', 'crashes', 'is erased'][round % 4];
    if (end === 'crashes') driver.send({ op: 'ExpireLeases', leases: [held] });
    else if (end !== 'goes on') driver.send({ op: 'CompleteTask', ...held, result: '1' });
    if (end === 'is erased') {
      driver.send({ op: 'EraseTasks', ids: [{ task: held.task }] });
      driver.kept.length = 0;
    }
    // The next attempt may begin before the last words arrive. Or the task may leave the state.
    if (end === 'crashes' && driver.oneIn(2)) begin(driver, round);
    if (driver.oneIn(2)) driver.send({ op: 'Tick' });
    // Too short a time for output to be due by its age, unless the attempt goes on.
    nodes.settle(end === 'goes on' ? 6 : 2);
    const stored = new AttemptOutput();
    for (const record of driver.kept.splice(0)) if (record.kind === 'output') stored.add(record);
    const text = stored.piecesFrom(0).map(textOfPiece).join('…');
    if (end === 'is erased') hold(text === '', 'erased-output-is-gone', () => `${text.length} characters were kept after the erasure`);
    else hold(text === written, 'output-is-kept', () => `${text.length} of ${written.length} characters are kept of a task that ${end}`);
  }
}

function begin(driver: StateDriver, round: number): Holding {
  const { state } = driver;
  const task = taskId(`talk-${round}`);
  const registration = { ...drawAgent(driver, 1), queues: undefined, group: undefined, role: undefined };
  driver.send({ op: 'DeregisterAgent', agent: registration.agent });
  driver.send({ ...registration, resumes: undefined });
  const generation = state.index;
  driver.send(job(task, { type: 'job-a' }));
  driver.send({ op: 'TakeTask', task, agent: registration.agent, generation });
  return { task, fence: defined(state.tasks.get(task), 'the task is submitted').fence };
}

/** The pieces of two files with one name come in any order. A file that gets its hash has only its own pieces. */
function attachTwo(driver: StateDriver, held: Holding): void {
  const before = driver.kept.length;
  const size = 3;
  for (let piece = 0; piece < 30; piece++) {
    const digit = Number(driver.oneIn(4));
    const offset = driver.below(size);
    driver.send({ op: 'AttachFile', ...held, name: 'f', size, sha256: `${digit}`.repeat(64), offset, bytes: Uint8Array.of(digit) });
  }
  beginRoundTrip(driver.state)();
  let content = '';
  for (const record of driver.kept.slice(before)) {
    if (record.kind !== 'file') continue;
    content = (record.offset === 0 ? '' : content) + record.bytes.join('');
    const { sha256 } = record;
    if (sha256 !== undefined) hold(content === sha256.slice(0, size), 'files-are-kept', () => `file ${sha256} has the bytes ${content}`);
  }
}

/** The keepers of two nodes, and the way from them to the log. */
class Nodes {
  readonly #driver: StateDriver;
  readonly #keepers: readonly OutputKeeper[];
  readonly #proposals: ((fate: 'applied' | 'unconfirmed' | 'lost') => void)[] = [];

  constructor(driver: StateDriver) {
    this.#driver = driver;
    const keeper = (): OutputKeeper =>
      new OutputKeeper({
        state: () => driver.state,
        clock: { monotonicMs: () => driver.ts },
        propose: (command, done) =>
          void this.#proposals.push((fate) => {
            if (fate !== 'lost') driver.send(command);
            done(fate === 'applied');
          }),
      });
    this.#keepers = [keeper(), keeper()];
  }

  /** Returns the whole output. The agent repeats what it has no answer for. */
  write({ task, fence }: Holding): string {
    const driver = this.#driver;
    let answered = '';
    let text = '';
    for (let beat = driver.below(12); beat >= 0; beat--) {
      text += `${beat}ö`.repeat(1 + driver.below(driver.oneIn(8) ? maxOutputBytes / 4 : 10));
      driver.pick(this.#keepers).write(task, fence, { offset: Buffer.byteLength(answered), text });
      if (!driver.oneIn(3)) {
        answered = answered + text;
        text = '';
      }
      if (driver.oneIn(2)) this.#proposals.shift()?.(driver.pick(['applied', 'unconfirmed', 'lost']));
      this.#pass(driver.below(1500));
    }
    return answered + text;
  }

  /** Lets so many seconds pass without faults. */
  settle(seconds: number): void {
    for (let second = 0; second < seconds; second++) {
      this.#pass(1000);
      while (this.#proposals.length > 0) this.#proposals.shift()?.('applied');
    }
  }

  #pass(ms: number): void {
    this.#driver.ts += ms;
    for (const keeper of this.#keepers) keeper.tick();
  }
}
