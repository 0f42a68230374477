import type { Clock } from '../../../src/core/time.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import type { SmallLimits } from '../../plan/plan.ts';
import type { Invariant } from '../invariant.ts';
import { ClaimsModel } from './claims.ts';
import { DeliveriesModel } from './deliveries.ts';
import { EventReader } from './events.ts';
import { checkOwnAnswers } from './heartbeats.ts';

const lookMs = 150;

/**
 * Follows how each process serves agents and watchers. The models judge a node by its own clock and state, just after
 * it had the chance to act. So no fault excuses anything.
 */
export class ServingModels implements Invariant {
  readonly name = '';
  readonly #limits: SmallLimits;
  /** Fences that any process has handed out. */
  readonly #fences = new Set<number>();

  constructor(limits: SmallLimits = {}) {
    this.#limits = limits;
  }

  onProcess(replica: Replica, clock: Clock): void {
    checkOwnAnswers(replica);
    const deliveries = new DeliveriesModel(replica, clock, this.#fences);
    const { maxClaims, maxEvents } = this.#limits;
    const models = [new ClaimsModel(replica, clock, deliveries, maxClaims), deliveries, new EventReader(replica, maxEvents)];
    const { claims } = replica.requests.queues;
    const onTick = claims.onTick.bind(claims);
    let nextLookMs = 0;
    claims.onTick = () => {
      const nowMs = clock.monotonicMs();
      onTick();
      if (nowMs < nextLookMs) return;
      nextLookMs = nowMs + lookMs;
      for (const model of models) model.look(nowMs);
    };
  }
}
