// Run it with: npx mocha --no-config examples/testing/mocha.test.js
import { expect } from 'chai';
import { simulate } from 'quorate/testing';

describe('reports', () => {
  it('are never overwritten by a worker that has lost its task', () =>
    simulate({ seeds: 30 }, async ({ client, worker, sleep, settle }) => {
      // The store rejects a write under an older fence. Without that check, the test fails.
      let stored = { fence: 0 };
      const save = (report) => report.fence >= stored.fence && (stored = report);
      for (const author of ['ada', 'bob'])
        worker({ id: author }).onTask('report', async (_task, { fence }) => {
          await sleep('2 s');
          save({ author, fence });
          return author;
        });

      await client.tasks.submit({ id: 'report-1', type: 'report' });
      await settle();

      expect(stored.author).to.equal((await client.tasks.get('report-1')).result);
    })).timeout(120_000);
});
