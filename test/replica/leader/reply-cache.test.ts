import { expect } from 'chai';
import { failure } from '../../../src/core/errors.ts';
import { type NodeId, nodeId } from '../../../src/core/ids.ts';
import { ReplyCache } from '../../../src/replica/leader/reply-cache.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');

describe('replica: first replies', () => {
  it('keeps the reply to one node while another asks thousands of questions', () => {
    const replies = new ReplyCache();
    const isJudged = (from: NodeId, id: number): boolean => {
      let wasJudged = false;
      replies.once(
        from,
        id,
        false,
        () => {},
        (respond) => {
          wasJudged = true;
          respond({ kind: 'failure', failure: failure('wrong_state', 'refused') });
        },
      );
      return wasJudged;
    };

    isJudged(n1, 1);
    for (let id = 1; id <= 2000; id++) isJudged(n2, id);

    expect([isJudged(n1, 1), isJudged(n2, 2000), isJudged(n2, 1)]).to.deep.equal([false, false, true]);
  });
});
