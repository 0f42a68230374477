import { expect } from 'chai';
import { type Command, refusalOf } from '../../src/state/commands.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { registration, submission, t1 } from '../support/state/log.ts';

const put = (fields: Partial<Extract<Command, { op: 'PutKey' }>>): Command => ({
  op: 'PutKey',
  key: 'k',
  value: 'v',
  ifVersion: undefined,
  ...fields,
});

describe('state: bounds of commands', () => {
  const wrong: readonly (readonly [string, Command])[] = [
    ['PutKey: key: text of 0 characters; expected text of 1 to 1024 characters', put({ key: '' })],
    ['PutKey: key: text of 1025 characters; expected text of 1 to 1024 characters', put({ key: 'x'.repeat(1025) })],
    ['PutKey: value: text of 1048577 characters; expected text of 0 to 1048576 characters', put({ value: 'x'.repeat(2 ** 20 + 1) })],
    ['PutKey: ifVersion: -1; expected a whole number from 0 to 9007199254740991', put({ ifVersion: -1 })],
    [
      'TransactKeys: changes: each key may be named once',
      { op: 'TransactKeys', changes: ['k', 'k'].map((key) => ({ key, value: 'v', delete: false, ifVersion: undefined })) },
    ],
    ['SubmitTask: priority: 10; expected a whole number from 0 to 9', submission({ priority: 10 })],
    ['SubmitTask: priority: 0.5; expected a whole number from 0 to 9', submission({ priority: 0.5 })],
    ['SubmitTask: priority: NaN; expected a whole number from 0 to 9', submission({ priority: Number.NaN })],
    ['SubmitTask: delayMs: Infinity; expected a whole number from 0 to 31536000000', submission({ delayMs: Number.POSITIVE_INFINITY })],
    ['SubmitTask: backoff: factor: 0.5; expected a number from 1 to 100', submission({ backoff: { baseMs: 1, factor: 0.5, maxMs: 1 } })],
    [
      'SubmitTask: task: text of 3 characters; expected a name: letters, digits and . _ : @ -, at most 128',
      submission({ task: 'a b' as typeof t1 }),
    ],
    ['SubmitTask: requires: a list of 1; expected at most 64 texts of 1 to 128 characters', submission({ requires: [''] })],
    [
      'RegisterAgent: labels: object; expected at most 64 labels of 1 to 256 characters with values of at most 1024',
      registration({ labels: { '': 'x' } }),
    ],
    ['RegisterAgent: role: text of 4 characters; expected primary or backup', registration({ role: 'king' as 'primary' })],
    [
      'ExpireLeases: leases: 1: fence: -1; expected a whole number from 0 to 9007199254740991',
      {
        op: 'ExpireLeases',
        leases: [
          { task: t1, fence: 1 },
          { task: t1, fence: -1 },
        ],
      },
    ],
  ];
  for (const [detail, command] of wrong) {
    it(`refuses ${detail}`, () => {
      expect(refusalOf(command, newestVersion)?.detail).to.equal(detail);
    });
  }

  it('finds nothing wrong with commands at their bounds', () => {
    const right = [
      put({ key: 'x'.repeat(1024), value: 'x'.repeat(2 ** 20) }),
      submission({ priority: 9 }),
      registration({ ttlMs: 300_000 }),
    ];

    expect(right.map((command) => refusalOf(command, newestVersion))).to.deep.equal([undefined, undefined, undefined]);
  });
});
