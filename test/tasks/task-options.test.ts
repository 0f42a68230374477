import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { taskView } from '../../src/api/views.ts';
import { submission } from '../../src/client/arguments.ts';
import { taskBody } from '../../src/contract/requests/tasks.ts';
import { rerunOf } from '../../src/contract/rerun.ts';
import { claimed } from '../../src/replica/work/claims.ts';
import { ClusterState } from '../../src/state/state.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { readSubmissionText, submissionText, taskFields } from '../../src/state/work-fields.ts';
import { type ClientOption, clientOptions, optionFacts, optionNames, pickOptions } from '../../src/tasks/task-options.ts';
import { Log } from '../support/state/log.ts';
import { optionSamples } from '../support/state/option-samples.ts';

/** The other options without which a task can't have an option. */
const companions: Partial<Record<ClientOption, readonly ClientOption[]>> = {
  inOrder: ['key'],
  agree: ['race'],
  agreeOn: ['race', 'agree'],
};

const commandWith = (name: ClientOption) =>
  submission({ type: 'order', payload: { n: 1 }, ...pickOptions(optionSamples, [name, ...(companions[name] ?? [])]) }, 't1');

/** A state that has read the task from the log, and was then restored from its snapshot. */
function restoredWith(name: ClientOption): Log {
  const log = new Log();
  log.must(submission({ type: 'cart' }, 'cart'));
  log.must({ op: 'SubmitTask', ...readSubmissionText(submissionText(commandWith(name))) });
  log.state = ClusterState.restore(log.state.snapshot());
  return log;
}

describe('the options of a task', () => {
  it('keep their released places in a snapshot, and share none', () => {
    const ordered = optionNames.toSorted((a, b) => optionFacts[a].snapshotPlace - optionFacts[b].snapshotPlace);

    expect(ordered.map((name) => optionFacts[name].snapshotPlace)).to.deep.equal(ordered.map((_, at) => at + 1));
    expect(ordered.slice(0, 21).join(' ')).to.equal(
      'title labels after afterFailure approval key inOrder correlation traceparent baggage attemptTimeoutMs batch budget race ' +
        'agree agreeOn source prompt answerSchema to tracestate',
    );
  });

  it("are the same in Python's rerun", () => {
    const source = readFileSync(new URL('../../../sdk/quorate/_client.py', import.meta.url), 'utf8');

    const fields = /^_RERUN_FIELDS = \(([^]*?)^\)/m.exec(source)?.[1]?.match(/\w+/g);

    expect(fields).to.have.members(Object.keys(rerunOf({})).filter((name) => name !== 'deadlineMs'));
  });

  for (const name of clientOptions) {
    const { since, rerun, handler } = optionFacts[name];

    it(`${name} needs its state version`, () => {
      expect(taskFields.options.versionOf(commandWith(name).options))
        .to.equal(since)
        .and.be.at.most(newestVersion);
    });

    it(`${name} outlasts a snapshot, and reaches the answer, a rerun and the claim as its facts say`, () => {
      const log = restoredWith(name);

      const answer = taskView({ state: () => log.state, logTs: () => log.ts }, log.task());
      const again = taskBody.parse(JSON.parse(JSON.stringify(rerunOf(answer))));
      const handed = Reflect.get(claimed(log.task(), log.ts, log.state), name);

      expect(JSON.parse(JSON.stringify(answer))[name]).to.deep.equal(optionSamples[name]);
      expect(again[name]).to.deep.equal(rerun ? optionSamples[name] : undefined);
      if (handler === 'computed') expect(handed).not.to.equal(undefined);
      else expect(handed).to.deep.equal(handler === 'copied' ? optionSamples[name] : undefined);
    });
  }
});
