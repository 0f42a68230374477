import { expect } from 'chai';
import { type Command, commandNames, growthOf, inputRefusal, streamScopeOf } from '../../src/state/commands.ts';
import { Log, registration, submission, t1 } from '../support/state/log.ts';

const transaction = (key: string, value: string | undefined, isDeleted = false): Command => ({
  op: 'TransactKeys',
  changes: [{ key, value, delete: isDeleted, ifVersion: undefined }],
});

describe('state: the facts of commands', () => {
  const flawed: readonly (readonly [string, Command])[] = [
    ['without commas', submission({ type: 'a,b' })],
    ['inOrder needs a key', { op: 'SubmitTasks', tasks: [submission(), submission({ options: { inOrder: true } })] }],
    ['without commas', registration({ group: 'a,b' })],
    ['no URL can name', registration({ swarms: ['..'] })],
    ['no URL can name', transaction('..', 'v')],
    ['needs a value', transaction('k', undefined)],
    ['only a node', { op: 'ReleaseTask', task: t1, fence: 1, unsent: true }],
  ];
  for (const [rule, command] of flawed)
    it(`refuse the input of ${command.op} by the rule "${rule}"`, () => {
      expect(inputRefusal(command)?.detail).to.contain(rule);
    });

  it('leave the check out of apply, so that a log keeps its effect when a rule is added', () => {
    const log = new Log();

    log.must(submission({ type: 'a,b' }));

    expect(log.state.tasks.get(t1)?.type).to.equal('a,b');
  });

  it('count a transaction as data only if it writes', () => {
    expect([transaction('k', 'v'), transaction('k', undefined, true)].map(growthOf)).to.deep.equal(['data', 'little']);
  });

  it('keep the scopes with which released clients write over a stream', () => {
    const permitted = (scope: string) => commandNames.filter((op) => op !== 'Batch' && streamScopeOf({ op }) === scope);

    expect(permitted('keys')).to.include.members(['PutKey', 'DeleteKey', 'TransactKeys']);
    expect(permitted('submit')).to.include.members(['SubmitTask', 'CancelTask', 'RetryTask']);
    expect(permitted('work')).to.include.members(['RegisterAgent', 'DrainAgent', 'DeregisterAgent']);
    expect(permitted('work')).to.include.members(['ReceiveTasks', 'CompleteTask', 'FailTask', 'ReleaseTask']);
  });
});
