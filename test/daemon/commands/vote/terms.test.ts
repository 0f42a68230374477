import { expect } from 'chai';
import { isRejection } from '../../../../daemon/commands/vote/terms.ts';

describe('daemon: the winner of a vote', () => {
  for (const [options, stoppers] of [
    ['approve,reject,later', 'reject,later'],
    ['Approved,Rejected', 'Rejected'],
    ['accept,postpone', 'postpone'],
    ['blue,green,denied', 'denied'],
  ] as const)
    it(`among ${options} stops a script if it is ${stoppers}`, () => {
      const all = options.split(',');

      expect(all.filter((winner) => isRejection(winner, all)).join()).to.equal(stoppers);
    });
});
