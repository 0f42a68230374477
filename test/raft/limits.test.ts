import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { type RaftOptions, validateRaftOptions } from '../../src/raft/config.ts';
import { changeConfiguration, changesMajorities, configurationOf, members, validateConfiguration } from '../../src/raft/configuration.ts';
import { decodeConfigurationChange, type MemberChange } from '../../src/raft/configuration-change.ts';
import { type Configuration, type Entry, isContiguous } from '../../src/raft/messages.ts';
import { entry, n1, n2, n3, n4, optionsOf } from '../support/raft/network.ts';
import { append, changeEntry, three } from './script.ts';

describe('raft: options', () => {
  const table: [Partial<RaftOptions>, string | undefined][] = [
    [{ maxInflight: 1.5 }, 'maxInflight must be a whole number'],
    [{ electionTicks: 2 ** 30 }, undefined],
    [{ electionTicks: 2 ** 30 + 1 }, 'at most 2^30'],
    [{ maxInflightBytes: 9, maxSizePerMessage: 9 }, undefined],
    [{ leaseMs: -1 }, 'leaseMs must be a whole number'],
    [{ leaseMs: 0.5, checkQuorum: true }, 'leaseMs must be a whole number'],
    [{ leaseMs: 1, checkQuorum: false }, 'need checkQuorum'],
  ];
  for (const [options, fault] of table)
    it(`${fault === undefined ? 'may' : 'may not'} be ${JSON.stringify(options)}`, () => {
      expect(validateRaftOptions(optionsOf(n1, options)) ?? 'valid').to.include(fault ?? 'valid');
    });
});

describe('raft: the bytes of a change of members', () => {
  const step = { type: 'remove', node: 'n1' };
  const bytesOf = (fields: object): Uint8Array =>
    new TextEncoder().encode(JSON.stringify({ transition: 'auto', changes: [step], context: '', ...fields }));
  const isRead = (fields: object): boolean => decodeConfigurationChange(bytesOf(fields)) !== undefined;

  it('may have 256 steps and 65,536 characters of context', () => {
    expect([256, 257].map((length) => isRead({ changes: Array.from({ length }, () => step) }))).to.deep.equal([true, false]);
    expect([65_536, 65_537].map((length) => isRead({ context: 'x'.repeat(length) }))).to.deep.equal([true, false]);
  });

  it('are refused without a list of steps, or with a step that names no node', () => {
    for (const changes of ['', [null], [{ ...step, node: 7 }], [{ ...step, node: 'two words' }]])
      expect(isRead({ changes })).to.equal(false);
  });

  it('are refused if they are no UTF-8', () => {
    const bytes = bytesOf({ context: '?' });

    expect(decodeConfigurationChange(bytes.with(bytes.indexOf(0x3f), 0xff))).to.equal(undefined);
  });
});

describe('raft: a configuration', () => {
  const learners = Array.from({ length: 256 }, (_, i) => nodeId(`learner${i}`));

  it('has 256 learners at most, with the voters that will become learners', () => {
    const full = configurationOf(three, learners);
    const demotion = changeConfiguration(full, { transition: 'joint-explicit', changes: [{ type: 'add-learner', node: n3 }], context: '' });

    expect([validateConfiguration(full), demotion]).to.deep.equal([undefined, { ok: false, reason: 'there are more than 256 learners' }]);
  });

  it('lists its members once, and anew for other learners', () => {
    const configuration = configurationOf(three);

    expect(members(configuration)).to.equal(members(configuration));
    expect(members({ ...configuration, learners: [n4] })).to.deep.equal([...three, n4]);
  });

  const [learn, add, remove] = (['add-learner', 'add-voter', 'remove'] as const).map(
    (type): MemberChange => ({ type, node: type === 'remove' ? n3 : n4 }),
  ) as [MemberChange, MemberChange, MemberChange];
  const plain = configurationOf(three);
  const garbage: Entry = { ...entry(1, 1), kind: 'configuration' };
  const cases: [string, Configuration, Entry[], boolean][] = [
    ['a new learner', plain, [changeEntry(1, learn)], false],
    ['bytes that are no change', plain, [garbage], false],
    ['a new voter after such bytes', plain, [garbage, changeEntry(2, add)], true],
    ['an exchange of a voter', plain, [changeEntry(1, add, remove)], true],
    ['the end of a joint configuration', { ...plain, outgoing: [n1, n2] }, [changeEntry(1)], true],
    ['the end of a joint configuration with equal halves', { ...plain, outgoing: three }, [changeEntry(1)], false],
  ];
  for (const [what, before, entries, isChanged] of cases)
    it(`has ${isChanged ? 'other' : 'the same'} majorities after ${what}`, () => {
      expect(changesMajorities(before, entries)).to.equal(isChanged);
    });
});

describe('raft: the entries of a message', () => {
  it('are not from a later term than the message', () => {
    expect([1, 2].map((term) => isContiguous(append({ entries: [entry(1, term)] })))).to.deep.equal([true, false]);
  });
});
