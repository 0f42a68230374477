import { expect } from 'chai';
import { failure } from '../../../src/core/errors.ts';
import { Claims } from '../../../src/replica/work/claims.ts';
import { Deliveries } from '../../../src/replica/work/deliveries.ts';
import type { Question, Reply } from '../../../src/wire/questions.ts';
import { a1, Log, registration } from '../../support/state/log.ts';
import { contextOf } from '../support.ts';

describe('node: the end of a claim', () => {
  for (const code of ['overloaded', 'no_leader'] as const)
    it(`is reported again after ${code}, until the leader has heard it`, () => {
      const log = new Log();
      log.must(registration());
      let nowMs = 0;
      let isLost = false;
      const heard: number[] = [];
      const ask = (question: Question, done: (reply: Reply) => void): void => {
        if (isLost) done({ kind: 'failure', failure: failure(code, 'lost') });
        else if (question.kind === 'claim') heard.push(question.slots);
      };
      const context = contextOf({ clock: { monotonicMs: () => nowMs, unixMs: () => log.ts }, applier: log });
      const claims = new Claims(context, { ask }, new Deliveries(context, { submit() {} }));
      claims.begin();
      const withdraw = claims.open({ agent: a1, generation: log.index, max: 1, waitMs: 30_000, types: ['x'] }, () => {});
      isLost = true;
      withdraw();
      for (; nowMs < 1000; nowMs += 100) {
        isLost = nowMs < 300;
        claims.onTick();
      }
      expect(heard).to.deep.equal([1, 0]);
    });
});
