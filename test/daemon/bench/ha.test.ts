import { expect } from 'chai';
import { scenarios } from '../../../daemon/bench/ha-scenarios.ts';
import { stageOf } from '../../../daemon/bench/ha.ts';
import { DevCluster } from '../../../daemon/dev/dev-cluster.ts';

describe('bench ha: a rolling restart', () => {
  /** The steps in a healthy cluster of two, whose leader is each of `leaders` in turn: a transfer brings the next. */
  async function stepsWith(...leaders: number[]): Promise<string[]> {
    const steps: string[] = [];
    const step = (name: string): Promise<string> => Promise.resolve(String(steps.push(name)));
    const { signal } = new AbortController();
    const load = { untilAnswered: async () => void (await step('answered')) };
    const stage = stageOf(new DevCluster('', '', signal), ['a', 'b'], { executable: '', interrupt: signal, seconds: 0 }, load);
    stage.cluster.restart = (node) => step(`restart ${node}`);
    stage.checks.healed = () => Promise.resolve(0);
    stage.checks.areReady = () => Promise.resolve(true);
    stage.checks.leader = () => Promise.resolve(leaders[steps.filter((name) => name === 'transfer').length] ?? 0);
    stage.http.request = () => step('transfer');
    await scenarios.rolling_restart['all nodes restarted']?.(stage);
    return steps;
  }

  it('stops the next node only when the requests from before have ended', async () => {
    expect(await stepsWith(1, 2)).to.deep.equal(['restart 2', 'answered', 'transfer', 'restart 1', 'answered']);
  });

  it('hands over again if a repeated transfer has given the lead back', async () => {
    expect(await stepsWith(1, 1, 2)).to.deep.equal(['restart 2', 'answered', 'transfer', 'transfer', 'restart 1', 'answered']);
  });
});
