import { expect } from 'chai';
import { taskId } from '../../../src/core/ids.ts';
import { OutputKeeper } from '../../../src/node/work/output-keeper.ts';
import { maxOutputBytes, maxOutputHeadBytes } from '../../../src/state/bounds.ts';
import type { CommandOf } from '../../../src/state/commands.ts';
import { settings, WorkLog } from '../../support/state/work-log.ts';

const mebibyte = 1024 * 1024;

/** A node whose proposals are applied at once. */
function node(history = 'all', isCrowded = false) {
  const log = new WorkLog();
  log.must(settings('default', { history }));
  const proposed: CommandOf<'KeepOutput'>[] = [];
  const keeper = new OutputKeeper({
    state: () => log.state,
    isCrowded: () => isCrowded,
    clock: { monotonicMs: () => log.ts },
    propose(command, done) {
      proposed.push(command);
      done(log.apply(command).ok);
    },
  });
  const write = (id: string, text: string): void => {
    if (log.stateOf(id) === undefined) log.submit(id);
    if (log.stateOf(id) === 'pending') log.starts(id);
    keeper.write(taskId(id), log.holding(id).fence, { text });
  };
  /** Returns the texts that were proposed since the last call. */
  const pass = (ms: number): readonly string[] => {
    log.later(ms);
    keeper.tick();
    return proposed.splice(0).map(({ text }) => text);
  };
  return { log, keeper, write, pass };
}

describe('node: output on its way into the log', () => {
  it('waits for the next tick of a crowded node when its attempt ends, unless it is long', () => {
    const { log, keeper, write, pass } = node('all', true);
    write('t', 'last words');
    const { fence } = log.holding('t');
    pass(0);

    log.lose(['a1']);
    keeper.advance(fence);
    expect([pass(499), pass(1)]).to.deep.equal([[], ['last words']]);

    keeper.write(taskId('t'), fence, { text: 'x'.repeat(maxOutputBytes) });
    expect(pass(0)).to.have.length(1);
  });

  it('goes at once, then every 5 s, at 64 KiB, and when its worker is lost', () => {
    const { log, keeper, write, pass } = node();

    for (const text of ['a', 'b', 'c']) write('t', text);
    expect([pass(4999), pass(1)]).to.deep.equal([['a'], ['bc']]);
    for (const text of ['x'.repeat(maxOutputBytes), 'last words']) write('t', text);
    expect(pass(0).map(({ length }) => length)).to.deep.equal([maxOutputBytes]);
    log.lose(['a1']);

    expect(pass(0)).to.deep.equal(['last words']);
    expect(keeper.isIdle).to.equal(true);
  });

  it('takes 2 MiB a second, and beyond 4 MiB only the end', () => {
    const { log, write, pass } = node();

    write('t', `${'x'.repeat(6 * mebibyte)}end`);
    const lengths = [0, 1000, 9000].map((ms) => pass(ms).join('').length);
    log.complete('t');

    expect(lengths).to.deep.equal([2 * mebibyte, maxOutputHeadBytes - 2 * mebibyte, 0]);
    expect(pass(0)).to.deep.equal([`${'x'.repeat(maxOutputBytes - 3)}end`]);
  });

  it('keeps the last words of all attempts if memory is short', () => {
    const { log, write, pass } = node();
    const ids = Array.from({ length: 10 }, (_, at) => `t${at}`);

    for (const id of ids) write(id, `${'x'.repeat(maxOutputHeadBytes - 2)}${id}`);
    for (const id of ids) log.complete(id);
    const texts = Array.from({ length: 20 }, () => pass(1000)).flat();

    expect(texts.map((text) => text.slice(-2))).to.include.members(ids);
    expect(texts.length * maxOutputBytes).to.be.below(35 * mebibyte);
  });

  for (const [history, kept] of [
    ['failures', ['bad']],
    ['none', []],
  ] as const)
    it(`follows a queue whose history is ${history}`, () => {
      const { log, keeper, write, pass } = node(history);

      for (const id of ['good', 'bad']) write(id, id);
      expect(pass(9000)).to.deep.equal([]);
      log.complete('good');
      log.fail('bad');

      expect(pass(0)).to.deep.equal(kept);
      expect(keeper.isIdle).to.equal(true);
    });
});
