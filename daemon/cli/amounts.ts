import { InvalidArgumentError } from 'commander';
import { quantityIn, shareIn } from '../../src/core/quantities.ts';
import { pairs } from './arguments.ts';

/** For commander: `0.5`, `20k`, `5M` or `80%`. */
const decimal =
  (read: (text: string) => number | undefined, examples: string) =>
  (text: string): number => {
    const value = read(text);
    if (value === undefined) throw new InvalidArgumentError(`Expected a number such as ${examples}.`);
    // Amounts are whole millionths.
    const rounded = Number(value.toFixed(6));
    if (rounded === 0 && value > 0) throw new InvalidArgumentError('Expected 0, or at least 0.000001.');
    return rounded;
  };

export const amount = decimal(quantityIn, '0.5, 20k or 5M');
export const share = decimal((text) => shareIn(text) ?? quantityIn(text), '0.8 or 80%');

/** For commander: `usd=20,tokens=5M`, with each amount wrapped. */
export const amounts =
  (wrap: (value: number) => unknown, read = amount) =>
  (text: string) =>
    Object.fromEntries(Object.entries(pairs(text)).map(([name, value]) => [name, wrap(read(value))]));
