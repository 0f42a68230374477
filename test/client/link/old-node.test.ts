import { expect } from 'chai';
import { httpErrorOf } from '../../../src/client/link/http-error.ts';

describe('client: the refusal of a node of release 1.2.0', () => {
  const said = (detail: string): string => httpErrorOf('http://a', 400, { code: 'invalid_argument', detail }, false).failure.detail;

  it('advises an upgrade for a later field', () => {
    const places = ['body ifHeld', 'body ifVersion', 'body to', 'body task.to', 'query where'];
    const onStream = ['PutKey has 4 fields, not 5', 'SubmitTask: options: unknown field "to"'];

    for (const detail of [...places.map((place) => `${place}: unknown field`), ...onStream])
      expect(said(detail)).to.contain(detail).and.contain('upgrade every node');
  });

  it('advises none for a misspelled field', () => {
    expect(said('body photo: unknown field')).to.equal('body photo: unknown field');
  });
});
