import type { StepContext, StepRun } from '../../src/client/worker/step-context.ts';
import { type Place, runAt } from './ambient.ts';
import type { Life } from './life.ts';
import type { StepMoment } from './script.ts';

export interface StepWatch {
  readonly life: Life;
  /** That of the handler. */
  readonly place: Place;
  /** The names whose values the task has got, in any run. */
  readonly known: Set<string>;
  /** May halt the process. */
  onMoment(moment: StepMoment, step: string): void;
  onRun(step: string, key: string): void;
  onThrown(error: unknown): void;
}

type Watched = Pick<StepContext, 'step' | 'sleep' | 'waitFor' | 'ask' | 'vote' | 'call' | 'spawn' | 'join' | 'onCancel'>;

/** The steps of a handler's context, with the moments at which a fault can stop them. */
export function watchedSteps(
  { step, sleep, waitFor, ask, vote, call: callChild, spawn, join, onCancel }: Watched,
  watch: StepWatch,
): Watched {
  const { life, place, known } = watch;
  const reach = (moment: StepMoment, name: string): void => (life.isOver ? undefined : watch.onMoment(moment, name));

  /** The moments around a save cover it, so it doesn't count among the waits of the handler. */
  const inLibrary = <Value>(call: () => Value): Value => runAt({ host: life, who: place.who }, call);

  async function runWatched<Value>(name: string, run: (given: StepRun) => Value | Promise<Value>, given: StepRun): Promise<Value> {
    let phase: 'begun' | 'waiting' | 'ended' = 'begun';
    const onWait = (): void => {
      place.onWait?.();
      if (phase !== 'begun') return;
      phase = 'waiting';
      // By then a request has left, and its answer hasn't come.
      inLibrary(() => life.after(1, () => (phase === 'waiting' ? reach('during', name) : undefined)));
    };
    reach('before', name);
    if (life.isHalted) await life.resumed();
    watch.onRun(name, given.key);
    try {
      const value = await runAt({ ...place, onWait }, () => run(given));
      if (phase === 'begun') reach('during', name);
      reach('after', name);
      return value;
    } catch (error) {
      watch.onThrown(error);
      throw error;
    } finally {
      phase = 'ended';
      await life.resumed();
    }
  }

  /** A wait or a spawn has no function, so its other moments come when the handler first gets its value. */
  const withoutFunction =
    <Rest extends unknown[], Value>(call: (name: string, ...rest: Rest) => Promise<Value>) =>
    async (name: string, ...rest: Rest): Promise<Value> => {
      if (!known.has(name)) reach('before', name);
      if (life.isHalted) await life.resumed();
      const value = await inLibrary(() => call(name, ...rest));
      if (!known.has(name)) for (const moment of ['during', 'after', 'saved'] as const) reach(moment, name);
      known.add(name);
      await life.resumed();
      return value;
    };

  return {
    async step(name, run, options) {
      // The library refuses what a JavaScript caller may pass instead.
      const isFunction: boolean = typeof run === 'function';
      if (!isFunction) return await step(name, run);
      const value = await inLibrary(() => step(name, (given) => runWatched(name, run, given), options));
      if (!known.has(name)) reach('saved', name);
      known.add(name);
      await life.resumed();
      return value;
    },
    sleep: withoutFunction(sleep),
    waitFor: withoutFunction(waitFor),
    ask: withoutFunction(ask),
    vote: withoutFunction(vote),
    call: withoutFunction(callChild),
    spawn: withoutFunction(spawn),
    join: withoutFunction(join),
    onCancel: withoutFunction(onCancel),
  };
}
