import * as fc from 'fast-check';

/** A drawn value. A door must take a `plain` one, and may refuse an `odd` one. */
export interface Sample {
  readonly is: 'plain' | 'odd';
  readonly value: unknown;
}

/** Texts that look like something else, or that tools like to tidy. */
const text = fc.oneof(
  fc.string({ unit: 'grapheme' }),
  fc.string({ unit: fc.constantFrom(' ', '\n', '\r\n', '\t', '"', '\\', ',', ';', '=', '@', 'a', 'ł', '\u2028', '😀') }),
  fc.stringMatching(/^[1-9]\d{1,4}e\d{1,2}$/),
  fc.stringMatching(/^[1-9]\.\d0$/),
  fc.stringMatching(/^0?[1-9]\d{0,22}$/),
  fc.constantFrom('true', 'null', 'no', '2027-03-04', '{"a": 1}', ' padded ', '--- a\n+++ b\n \n'),
);

/** JSON has one zero. */
const number = fc.oneof(fc.maxSafeInteger(), fc.double({ noNaN: true, noDefaultInfinity: true })).map((each) => each + 0);

const name = fc.oneof(text, fc.constantFrom('constructor', 'toJSON', 'then', '0', 'max_attempts'));

const around = (part: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> =>
  fc.oneof(
    part,
    fc.array(part, { minLength: 1, maxLength: 3 }),
    fc.array(fc.tuple(name, part), { minLength: 1, maxLength: 3 }).map(Object.fromEntries),
  );

const plain = around(around(fc.oneof(text, number, fc.boolean(), fc.constantFrom(null, [], {}))));

/** Odd values that a JSON text can state. */
const writable = fc.oneof(
  fc.bigInt({ min: 10n ** 18n, max: 10n ** 24n }).map((each) => 1000n * each + 1n),
  fc.constantFrom('\uD83D', JSON.parse('{"__proto__": 1}')),
);

const unwritable = fc.constantFrom(Number.NaN, Infinity, new Map([[1, 2]]), new Set([1]), new Error('lost'), /lost/, Uint8Array.of(1));

export async function drawSamples(count: number, seed: number): Promise<readonly Sample[]> {
  const draw = async (is: Sample['is'], values: fc.Arbitrary<unknown>, share: number): Promise<Sample[]> =>
    (await fc.sample(values, { numRuns: Math.ceil(share * count), seed })).map((value) => ({ is, value }));
  const parts = [
    draw('plain', text, 0.35),
    draw('plain', plain, 0.35),
    draw('odd', around(writable), 0.15),
    draw('odd', around(unwritable), 0.15),
  ];
  return (await Promise.all(parts)).flat();
}

const isWritable = (value: unknown): boolean => {
  if (typeof value !== 'object' || value === null) return typeof value !== 'number' || Number.isFinite(value);
  return (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype) && Object.values(value).every(isWritable);
};

/** The value as JSON with all its digits. Undefined if no JSON text states it. */
export const textOf = (value: unknown): string | undefined =>
  isWritable(value) ? JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? JSON.rawJSON(String(part)) : part)) : undefined;
