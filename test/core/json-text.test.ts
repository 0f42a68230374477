import { expect } from 'chai';
import * as fc from 'fast-check';
import { endOfString } from '../../src/core/json-text.ts';

describe('core: JSON text', () => {
  it('finds the end of a string, whatever quotes and backslashes it has', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom('"', '\\', '[') }), (text) => {
        const quoted = JSON.stringify(text);

        expect(endOfString(`[${quoted},"next"]`, 1)).to.equal(quoted.length);
        expect(endOfString(quoted.slice(0, -1), 0)).to.equal(quoted.length - 1);
      }),
    );
  });
});
