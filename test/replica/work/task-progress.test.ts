import { expect } from 'chai';
import { taskId } from '../../../src/core/ids.ts';
import type { Command } from '../../../src/state/commands.ts';
import type { ResultValue } from '../../../src/state/results.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import { a1, registration, submission, t1 } from '../../support/state/log.ts';
import { SimCluster } from '../../support/sim-cluster.ts';

/** Three nodes of a virtual cluster. An agent at the first has a task. */
class HoldingCluster extends SimCluster {
  readonly replicas: readonly Replica[];

  constructor() {
    super(3);
    this.replicas = [0, 1, 2].flatMap((i) => this.world.replica(i) ?? []);
  }

  submit(command: Command): ResultValue | undefined {
    let value: ResultValue | undefined;
    this.replicas[0]?.requests.submit(command, undefined, 5000, (answer) => {
      if (answer.ok && answer.value.ok) ({ value } = answer.value);
    });
    this.passMs(500);
    return value;
  }

  claim(): number {
    let fence = 0;
    const generation = this.replicas[0]?.state.registry.get(a1)?.generation ?? 0;
    this.replicas[0]?.requests.claim({ agent: a1, generation, max: 1, waitMs: 1000, types: undefined }, (answer) => {
      if (answer.ok) fence = answer.value[0]?.fence ?? 0;
    });
    this.passMs(500);
    return fence;
  }

  renew(fence: number, progress: number | undefined, note?: string): void {
    this.replicas[0]?.requests.ask({ kind: 'taskBeat', task: t1, fence, progress, note }, 1000, () => {});
    this.passMs(200);
  }
}

describe('replica: progress of tasks @slow', () => {
  it('a node keeps a report that overtakes the start of the task', () => {
    const cluster = new HoldingCluster();
    cluster.submit(registration());
    cluster.submit(submission());
    const fence = cluster.claim();
    const late = cluster.replicas[2];
    expect(late?.state.tasks.get(t1)?.state).to.equal('assigned');

    late?.progress.learn([{ task: t1, fence, progress: 0.25, note: undefined }]);
    cluster.renew(fence, undefined);

    expect(late?.state.tasks.get(t1)?.state).to.equal('running');
    expect(late?.progress.of(t1)?.progress).to.equal(0.25);
  });

  it('every node knows how far the agent is, and tells watchers when that changes', () => {
    const cluster = new HoldingCluster();
    cluster.submit(registration());
    cluster.submit(submission());
    const fence = cluster.claim();
    const told: (number | undefined)[] = [];
    cluster.replicas[2]?.events.subscribe((events) => {
      for (const event of events) if (event.kind === 'task' && event.progress !== undefined) told.push(event.progress);
    });
    const known = (): readonly (number | undefined)[] => cluster.replicas.map(({ progress }) => progress.of(t1)?.progress);

    cluster.renew(fence, undefined);
    const atFirst = known();
    for (const progress of [0.25, 0.25, 0.5]) cluster.renew(fence, progress);
    const half = known();
    cluster.submit({ op: 'CompleteTask', task: t1, fence, result: '1' });

    expect(atFirst).to.deep.equal([undefined, undefined, undefined]);
    expect(half).to.deep.equal([0.5, 0.5, 0.5]);
    expect(told).to.deep.equal([0.25, 0.5]);
    expect(known()).to.deep.equal([undefined, undefined, undefined]);
  });

  const longNote = { fence: 1, progress: 0.5, note: '語'.repeat(4096) };

  it('the leader drops no frame of a node that has many notes in wide characters', () => {
    const cluster = new HoldingCluster();

    for (const { requests } of cluster.replicas)
      for (let i = 0; i < 2500; i++) requests.ask({ kind: 'taskBeat', task: t1, ...longNote }, 5000, () => {});
    cluster.passMs(2000);

    expect(cluster.replicas.map(({ counters }) => counters.framesDropped)).to.deep.equal([0, 0, 0]);
  });

  it('no node drops a frame of one that passes on many notes in wide characters', () => {
    const cluster = new HoldingCluster();

    for (let tick = 0; tick < 100; tick++) {
      for (let i = 0; i < 64; i++) cluster.replicas[0]?.progress.hear({ task: taskId(`t${i}`), ...longNote });
      cluster.passMs(20);
    }

    expect(cluster.replicas.map(({ counters }) => counters.framesDropped)).to.deep.equal([0, 0, 0]);
  });

  it('a note goes with it, and a new note is an event too', () => {
    const cluster = new HoldingCluster();
    cluster.submit(registration());
    cluster.submit(submission());
    const fence = cluster.claim();
    const told: (string | undefined)[] = [];
    cluster.replicas[2]?.events.subscribe((events) => {
      for (const event of events) if (event.kind === 'task' && event.progress !== undefined) told.push(event.note);
    });

    for (const note of ['one', 'one', undefined, 'two']) cluster.renew(fence, 0.5, note);

    expect(told).to.deep.equal(['one', undefined, 'two']);
    expect(cluster.replicas.map(({ progress }) => progress.of(t1)?.note)).to.deep.equal(['two', 'two', 'two']);
  });
});
