import { mock } from 'node:test';
import { expect } from 'chai';
import { announce, BenchProgress } from '../../../../daemon/bench/progress.ts';
import { bareContext } from '../../../../daemon/cli/context.ts';
import { exitCodes } from '../../../../daemon/cli/errors.ts';

describe('bench: progress', () => {
  let written: string[];
  let stop: AbortController;
  let nowMs = 0;

  beforeEach(() => {
    written = [];
    stop = new AbortController();
    mock.timers.enable({ apis: ['setInterval'] });
    mock.method(performance, 'now', () => nowMs);
  });

  afterEach(() => {
    mock.timers.reset();
    mock.restoreAll();
  });

  function pass(seconds: number): void {
    for (let second = 0; second < seconds; second++) {
      nowMs += 1000;
      mock.timers.tick(1000);
    }
  }

  const progressIn = (stderrIsTerminal: boolean): BenchProgress =>
    new BenchProgress(
      bareContext({
        out: (text) => written.push(`out ${text}`),
        err: (text) => written.push(text),
        interrupt: stop.signal,
        stderrIsTerminal,
      }),
    );

  it('writes a line for each step, and repeats it every 5 s until the end', async () => {
    await progressIn(false).of(async () => {
      pass(1);
      announce('writing');
      pass(7);
    })();
    pass(10);

    expect(written).to.deep.equal(['[1 s] starting\n', '[2 s] writing\n', '[7 s] writing\n']);
  });

  it("clears a terminal's line before a figure, and at the end", async () => {
    const progress = progressIn(true);

    await progress.of(async () => {
      pass(1);
      progress.context.out('figure');
    })();

    expect(written).to.deep.equal(['\r\x1b[K[1 s] starting', '\r\x1b[K', 'out figure', '\r\x1b[K']);
  });

  it('after a signal, prints no figure and hides the errors that the signal has caused', async () => {
    const progress = progressIn(false);
    const action = progress.of(async () => {
      stop.abort();
      progress.context.out('half a measurement');
      throw new Error('the client is closed');
    });

    expect(await action().catch((error: unknown) => error)).to.include({ exitCode: exitCodes.interrupted });
    expect(written).to.deep.equal([]);
  });
});
