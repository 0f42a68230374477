import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { commandCapability, modelCapability, promptsCapability } from '../../src/core/instructions.ts';
import { landingCapabilities } from '../../src/core/landing.ts';
import { repositoryCapability } from '../../src/core/source.ts';

const capabilitiesOf = {
  coding: [landingCapabilities.any, repositoryCapability({ repository: 'shop' })],
  command: [commandCapability],
  model: [modelCapability],
  preset: [],
};
type Name = keyof typeof capabilitiesOf;
type Fields = Parameters<BareLeader['submit']>[0];

const submittedIn = (repository: string, hadWorkers = false): Fields => ({
  options: { source: { repository, name: repository, commit: 'a'.repeat(40), hadWorkers } },
});
const prompt = { requires: [promptsCapability] };

/** The workers that get some of twelve tasks, for which they have just enough room together. */
function takers(fields: Fields, names: readonly Name[], namesType?: Name): string[] {
  const leader = new BareLeader();
  for (const name of names) {
    const capabilities = [...capabilitiesOf[name], promptsCapability];
    leader.register(name, { capabilities, concurrency: 12 / names.length }, name === namesType ? ['work'] : undefined);
  }
  for (let count = 0; count < 12; count++) leader.submit(fields);
  return [...new Set(leader.assign().map(({ agent }) => agent))];
}

describe('tasks: workers that take all types', () => {
  const cases: readonly (readonly [string, Fields, readonly Name[], Name | undefined, readonly Name[]])[] = [
    ['a change goes to the coding worker', submittedIn('shop'), ['coding', 'command', 'preset'], undefined, ['coding']],
    ['a change with a prompt goes to no model', { ...submittedIn('shop'), ...prompt }, ['coding', 'model'], undefined, ['coding']],
    ['a change waits for its stopped worker', submittedIn('shop', true), ['command'], undefined, []],
    ['a type that a coding worker names is a change', {}, ['coding', 'command'], 'coding', ['coding']],
    ['a type that another worker names is no change', submittedIn('shop', true), ['coding', 'command'], 'command', ['command']],
    ['a task of a checkout without workers goes to a preset', submittedIn('blog'), ['coding', 'preset'], undefined, ['preset']],
    ['a command gets no change of another checkout', submittedIn('blog'), ['coding', 'command'], undefined, ['coding']],
    ['a command gets no change from outside a checkout', {}, ['coding', 'command'], undefined, ['coding']],
    ['a prompt goes to those that read it', prompt, ['coding', 'command', 'model', 'preset'], undefined, ['model', 'preset']],
    ['a prompt goes to a command if there is no other', prompt, ['command'], undefined, ['command']],
    ['plain workers share a type that one of them names', submittedIn('blog'), ['command', 'preset'], 'preset', ['command', 'preset']],
  ];
  for (const [rule, fields, names, namesType, expected] of cases)
    it(rule, () => {
      expect(takers(fields, names, namesType)).to.have.members(expected);
    });
});
