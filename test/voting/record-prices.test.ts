import { expect } from 'chai';
import { encodeAnnouncement, isAnnouncement } from '../../src/byzantine/channel/key-announcement.ts';
import type { FrameRecord } from '../../src/byzantine/channel/records.ts';
import { digest } from '../../src/byzantine/digest.ts';
import { createAgreementKey } from '../../src/crypto/node.ts';
import { VoteNetwork } from '../support/votes/vote-network.ts';

const times = <T>(length: number, item: T): T[] => Array.from({ length }, () => item);
const proposal = digest('1'.repeat(64));
const ballot = {
  ballot: { proposal, voter: 0, choices: Uint8Array.of(0) },
  signature: { signature: new Uint8Array(64), index: 0, path: [] },
};
const witness = { proposal, value: proposal, outcome: Uint8Array.of(0), ballots: times(128, ballot), expiries: [] };
const policies = times<FrameRecord>(511, { type: 'policy', kinds: times(256, 'a'), asks: false });
const frames: Record<string, readonly FrameRecord[]> = {
  'the kinds in policies': policies,
  'the ballots in witnesses': times(70, { type: 'witness', witness }),
  'the records before a malformed one': [...policies, { type: 'policy', kinds: [''], asks: false }],
};

describe('node: prices of the records of votes', () => {
  for (const [name, records] of Object.entries(frames))
    it(`make a member pay for ${name}`, () => {
      const network = new VoteNetwork(4);
      const liar = network.corrupt(3);
      const isAnswered = (): boolean => {
        liar.heard.length = 0;
        liar.say(0, { type: 'policy', kinds: [], asks: true });
        network.settle();
        return liar.heard.length > 0;
      };
      const before = isAnswered();

      for (let i = 0; i < 10; i++) liar.say(0, ...records);
      network.settle();

      expect([before, isAnswered()]).to.deep.equal([true, false]);
    });
});

describe('node: a flood of new keys for votes', () => {
  it('gets few answers, and holds up no vote of the others', () => {
    const network = new VoteNetwork(4, { autoApprove: ['decision'] });
    const { electorate } = network;
    const key = { cluster: electorate.configuration.cluster, nodeId: network.node(3).id, publicKey: createAgreementKey().publicKey };
    let answers = 0;
    network.corrupt(3).onFrame = (_, bytes) => {
      if (isAnnouncement(bytes)) answers++;
    };

    for (let i = 1; i <= 200; i++)
      network.send(3, 0, encodeAnnouncement({ ...key, boot: 2 ** 31, generation: 2 ** 31 + i }, electorate.keyOf(3).sign));
    const id = network.begin(1);
    network.settle();

    expect(answers).to.be.within(1, 10);
    expect(network.outcomes(id).slice(0, 3)).to.deep.equal(['approve', 'approve', 'approve']);
  });
});
