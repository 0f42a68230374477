import { expect } from 'chai';
import { type SimulatedTest, type SimulateOptions, simulate, SimulationFailure } from '../../../sim/testing/index.ts';

/** One seed, on the cluster that costs least. */
export const small: SimulateOptions = { nodes: 1, seed: 1, faults: 'none', pictures: false };

export const errorOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => undefined,
    (error: unknown) => error,
  );

export async function failureOf(options: SimulateOptions, test: SimulatedTest): Promise<SimulationFailure> {
  const error = await errorOf(simulate({ ...small, ...options }, test));
  expect(error).to.be.instanceOf(SimulationFailure);
  return error as SimulationFailure;
}
