import type { LandingItem, LandingOrder } from '../../contract/coding/landing.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import type { ChangeParts } from '../change/options.ts';
import type { LandingGate } from './gate.ts';
import type { LandingLink } from './landing-link.ts';
import type { NoteReconciler } from './note-reconciler.ts';
import type { LandingTarget } from './target.ts';

/** A way into the target: the merge queue, or pull requests. */
export interface LandingWay {
  /** Brings each change as far as it can come now. `memory` is that of the pass before, perhaps on another worker. */
  pass(items: readonly LandingItem[], memory: unknown): Promise<PassEnd>;
}

export interface PassEnd {
  /** JSON. */
  readonly memory: unknown;
  /** The shortest pause before the next pass. */
  readonly restMs?: number;
}

/** The parts of one run of a landing. */
export interface LandingRun {
  readonly parts: ChangeParts;
  readonly execution: Execution;
  readonly order: LandingOrder;
  readonly link: LandingLink;
  readonly target: LandingTarget;
  readonly gate: LandingGate;
  readonly reconciler: NoteReconciler;
}
