import { expect } from 'chai';
import { codeOf } from '../../src/core/errors.ts';
import { ReadLimiter } from '../../src/node/history/history-service.ts';

describe('node: turns of reads of the history', () => {
  it('runs 4 at a time, lets 256 wait, and half as many of one token', async () => {
    const turns = new ReadLimiter();
    let running = 0;
    let most = 0;
    const read = async (): Promise<string> => {
      most = Math.max(most, ++running);
      await Promise.resolve();
      running--;
      return 'served';
    };

    const answers = await Promise.all(
      ['a', 'b', 'c'].map((by) => Promise.all(Array.from({ length: 200 }, () => turns.run(by, read).catch(codeOf)))),
    );

    expect(answers.map((own) => own.indexOf('overloaded'))).to.deep.equal([132, 128, 0]);
    expect(most).to.equal(4);
  });
});
