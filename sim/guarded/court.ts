import type { NodeId } from '../../src/core/ids.ts';
import { isVoteFrame } from '../../src/voting/vote-links.ts';
import { CertifiedOnly } from '../invariants/approvals.ts';
import type { Machine } from '../world/machine.ts';
import { World, type WorldOptions } from '../world/world.ts';
import { Deciders } from './deciders.ts';
import { LyingGuard } from './lying-guard.ts';
import { Minutes } from './minutes.ts';
import { rules, Signers } from './signers.ts';
import { voteAgain } from './still-voting.ts';

const randomStream = 11;

/** A world with certificates: the nodes' keys, the clients that open votes, the liars, and the invariants of votes. */
export class Court {
  readonly world: World;
  readonly #minutes: Minutes;
  readonly #deciders: Deciders;

  constructor(options: WorldOptions) {
    const { nodes, founders } = options.plan;
    const signers = new Signers(nodes, founders);
    const { ids, founding } = signers;
    const isAttacker = (id: NodeId): boolean => this.world.observer.attackers.has(id);
    const isLying = (id: NodeId): boolean => this.world.lying.has(id);
    const minutes = new Minutes(isAttacker);
    this.#minutes = minutes;
    this.world = new World({
      ...options,
      ids,
      guardOf: (_id, lies) => new LyingGuard({ rules, founding }, lies),
      onSend: (from, _to, frame) => this.#onSend(from, frame),
      invariants: [new CertifiedOnly(ids.slice(0, founders), minutes, isLying)],
    });
    const { queue, machines } = this.world;
    this.#deciders = new Deciders({
      queue,
      random: this.world.stream(randomStream),
      signers,
      minutes,
      running: () => machines.filter(({ isUp, isPaused }) => isUp && !isPaused),
      isLying,
      isAttacker,
    });
  }

  get counts() {
    return { votesDecided: this.#minutes.decided, decisionsApplied: this.#deciders.carriedOut };
  }

  start(deciders: number): void {
    this.#deciders.start(deciders);
  }

  /** Call it once the world has healed. */
  voteAgain(): void {
    voteAgain(this.world);
  }

  #onSend({ id, votes }: Machine, frame: Uint8Array): readonly Uint8Array[] {
    if (votes !== undefined && isVoteFrame(frame)) this.#minutes.onSent(id, votes, frame);
    return [frame];
  }
}
