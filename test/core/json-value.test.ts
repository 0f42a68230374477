import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { exactJsonOf } from '../../src/core/json-value.ts';

class Point {
  readonly x = 1;
}

class Sealed {
  readonly #content = 1;

  get content(): number {
    return this.#content;
  }
}

describe('core: the JSON of a value', () => {
  const kept: readonly (readonly [string, unknown, string])[] = [
    ['a Date', { at: new Date(0) }, '{"at":"1970-01-01T00:00:00.000Z"}'],
    ['a URL', new URL('https://example.com/'), '"https://example.com/"'],
    ['the instance of a class', new Point(), '{"x":1}'],
    ['undefined', { gone: undefined, list: [undefined] }, '{"list":[null]}'],
    ['no value', undefined, 'null'],
    ['an object without a prototype', Object.groupBy([1], () => 'odd'), '{"odd":[1]}'],
    ['the objects of another realm', runInNewContext('({ empty: {}, list: [] })'), '{"empty":{},"list":[]}'],
  ];
  for (const [name, value, text] of kept) it(`carries ${name}`, () => expect(exactJsonOf(value)).to.equal(text));

  const refused: readonly (readonly [unknown, string])[] = [
    [Number.NaN, 'is NaN'],
    [-Infinity, 'is -Infinity'],
    [1n, 'is a bigint'],
    [new Map([[1, 2]]), 'is of the type Map'],
    [new Set(), 'is of the type Set'],
    [new TypeError('lost'), 'is an Error'],
    [runInNewContext('new Error("lost")'), 'is an Error'],
    [Promise.resolve(1), 'is a promise'],
    [/lost/, 'is of the type RegExp'],
    [Buffer.from('lost'), 'is binary'],
    [new Float32Array(1), 'is binary'],
    [new ArrayBuffer(1), 'is of the type ArrayBuffer'],
    [new Response('lost'), 'is of the type Response'],
    [[1].values(), 'is of the type Array Iterator'],
    [new Date(Number.NaN), 'is an invalid Date'],
    [new Sealed(), 'is of the class Sealed, which has no public fields'],
    [() => 1, 'is a function'],
    [Symbol('lost'), 'is a symbol'],
    [{ toJSON: () => new Set([1]) }, 'is of the type Set'],
  ];
  for (const [value, words] of refused)
    it(`refuses a part that ${words}, and names its field`, () => {
      expect(() => exactJsonOf({ rows: [1, { part: value }] })).to.throw(TypeError, `its field rows.1.part ${words}`);
      expect(() => exactJsonOf(value)).to.throw(TypeError, `it ${words}`);
    });

  it('refuses a circle', () => {
    const circle: unknown[] = [];
    circle.push(circle, circle);

    expect(() => exactJsonOf(circle)).to.throw(TypeError, 'is part of a circle');
  });
});
