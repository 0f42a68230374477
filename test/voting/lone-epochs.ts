import { defined } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { silentLogger } from '../../src/core/logger.ts';
import { createAgreementKey, nodeHashes, verifySignature } from '../../src/crypto/node.ts';
import { Budgets } from '../../src/intake/budgets.ts';
import type { VoteChange } from '../../src/storage/store.ts';
import { VoteEpochs } from '../../src/voting/vote-epochs.ts';
import type { Voting } from '../../src/voting/voting.ts';
import { Disk } from '../support/votes/vote-network.ts';
import { electorate, nodeOf } from './lone-member.ts';

/** Member 0 of four, which hears no other. The test moves its log from epoch to epoch, all with the same members. */
export class LoneEpochs {
  readonly epochs: VoteEpochs;
  readonly disk = new Disk();
  readonly fatal: Error[] = [];
  /** The newest epoch in its log. */
  epoch = 0;
  isRejoining: boolean;
  /** The number of frames that it has sent. */
  frames = 0;
  readonly #jobs: (() => void)[] = [];

  constructor(
    stored: readonly VoteChange[] = [],
    { isRejoining = false, self = nodeOf(0) }: { isRejoining?: boolean; self?: NodeId } = {},
  ) {
    this.isRejoining = isRejoining;
    this.disk.save(
      stored,
      (write) => write(),
      () => {},
    );
    const configurationOf = (epoch: number) => ({ ...electorate.configuration, epoch });
    const clock = { monotonicMs: () => 0, unixMs: () => 0 };
    const later = (job: () => void): void => void this.#jobs.push(job);
    this.epochs = new VoteEpochs(
      {
        self,
        autoApprove: [],
        mayBecomeVoter: () => true,
        learners: () => [],
        lostIn: () => [],
        current: () => ({ configuration: configurationOf(this.epoch), from: 100 * this.epoch }),
        configurationOf,
        isRejoining: () => this.isRejoining,
        readmittedBy: () => 50,
        appliedIndex: () => 0,
        isBelowFloor: () => false,
        votes: {
          send: () => void this.frames++,
          budgets: new Budgets(clock),
          store: { saveVotes: (changes, done) => this.disk.save(changes, later, done) },
          clock,
          logger: silentLogger,
          hashes: nodeHashes,
          verify: verifySignature,
          sign: electorate.keyOf(0).sign,
          createKey: createAgreementKey,
          isReachable: () => false,
          onNews() {},
          defer: later,
          onFatal: (error) => this.fatal.push(error),
        },
      },
      this.disk.records(),
    );
  }

  get votes(): Voting {
    return defined(this.epochs.current, 'it is a member');
  }

  enter(epoch: number): void {
    this.epoch = epoch;
    this.epochs.follow();
    this.settle();
  }

  settle(): void {
    for (let job = this.#jobs.shift(); job !== undefined; job = this.#jobs.shift()) job();
  }
}
