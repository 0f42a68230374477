import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { agentId, nodeId, taskId } from '../../../src/core/ids.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import type { Agent } from '../../../src/registry/agent.ts';
import { beatReply, HeartbeatRelay } from '../../../src/replica/work/heartbeat-relay.ts';
import { encodeFrame, type Frame } from '../../../src/wire/frames.ts';
import type { Report } from '../../../src/wire/questions.ts';
import { SimCluster } from '../../support/sim-cluster.ts';
import { a1, Log, registration, submission } from '../../support/state/log.ts';
import { contextOf } from '../support.ts';

/** Three nodes, and an agent that sends heartbeats to a follower. */
class BeatingCluster extends SimCluster {
  readonly #generation: number;

  constructor() {
    super(3, { clients: { ...calmPlan.clients, writers: 0 } });
    this.replica(0).requests.submit(registration({ ttlMs: 2000 }), undefined, 5000, () => {});
    this.passMs(500);
    this.#generation = this.replica(0).state.registry.get(a1)?.generation ?? 0;
  }

  known(): Agent {
    const agent = this.replica(0).state.registry.get(a1);
    if (agent === undefined) throw new Error('the agent is registered');
    return agent;
  }

  /** Sends a frame of the second node to the first. */
  tell(frame: Frame): void {
    this.world.send(1, 0, encodeFrame(7, frame));
  }

  /** Sends a heartbeat. Returns whether it was answered at once, without asking the leader. */
  beat(report: Report): boolean {
    let isAnswered = false;
    this.replica(this.follower).requests.ask({ kind: 'beat', agent: a1, generation: this.#generation, report }, 1000, (answer) => {
      isAnswered = answer.ok;
    });
    const isAtOnce = isAnswered;
    this.passMs(400);
    expect(isAnswered).to.equal(true);
    return isAtOnce;
  }

  /** The agent's status, as each node knows it. */
  get statuses(): readonly string[] {
    return [0, 1, 2].map((node) => {
      const { state, liveness } = this.replica(node);
      const agent = state.registry.get(a1);
      return agent === undefined ? 'unknown' : liveness.status(agent, this.world.queue.nowUs / 1000);
    });
  }
}

describe('replica: heartbeats @slow', () => {
  it('ask the leader only if they report something new, and keep the agent alive at all nodes', () => {
    const cluster = new BeatingCluster();

    const first = cluster.beat({ status: 'available', load: 0 });
    const same = Array.from({ length: 30 }, () => cluster.beat({ status: 'available', load: 0 }));
    const alive = cluster.statuses;
    const busy = cluster.beat({ status: 'busy', load: 1 });

    expect(first).to.equal(false);
    expect(same).to.not.include(false);
    expect(alive).to.deep.equal(['available', 'available', 'available']);
    expect(busy).to.equal(false);
    expect(cluster.statuses).to.deep.equal(['busy', 'busy', 'busy']);
  });

  it('reach the other nodes in one frame per tick, however many a member sends', () => {
    const log = new Log();
    log.must(registration());
    const sent: string[] = [];
    const heartbeatRelay = new HeartbeatRelay(
      contextOf({
        founding: configurationOf([nodeId('n1'), nodeId('n2'), nodeId('n3'), nodeId('n4')]),
        leader: { id: nodeId('n1'), term: 1, heardMs: 0, isServing: true },
        applier: { state: log.state, index: 1 },
        send: (to) => sent.push(to),
      }),
    );
    const agents = [{ agent: a1, generation: log.state.registry.get(a1)?.generation ?? 0 }];

    for (let i = 0; i < 100; i++) heartbeatRelay.learn(nodeId('n2'), { kind: 'alive', node: nodeId('n2'), agents }, 0);
    heartbeatRelay.flush();

    expect(sent).to.deep.equal(['n3', 'n4']);
  });

  it('of unknown agents, or told by a node that is neither theirs nor the leader, are forgotten', () => {
    const cluster = new BeatingCluster();
    const unknown = { id: agentId('unknown'), generation: 1 };
    const known = cluster.known();
    const before = cluster.replica(0).liveness.sign(known);

    cluster.tell({ kind: 'alive', node: cluster.replica(1).id, agents: [{ agent: unknown.id, generation: 1 }] });
    cluster.tell({ kind: 'alive', node: nodeId('elsewhere'), agents: [{ agent: known.id, generation: known.generation }] });
    cluster.passMs(100);

    expect(cluster.replica(0).liveness.sign({ ...known, ...unknown })).to.equal(undefined);
    expect(cluster.replica(0).liveness.sign(known)).to.deep.equal(before);
  });
});

describe('the answer to a heartbeat', () => {
  it('names a limited part of many cancelled tasks, and the others once those have ended', () => {
    const log = new Log();
    log.must(registration({ concurrency: 300 }));
    const ids = Array.from({ length: 300 }, (_, i) => taskId(String(i).padStart(128, 't')));
    for (const task of ids) {
      log.must(submission({ task }));
      log.assign(task);
      log.must({ op: 'CancelTask', task });
    }

    const first = beatReply(log.state, a1).cancelled;
    expect(first.length).to.equal(256);
    for (const task of first) log.must({ op: 'CancelAck', task, fence: log.task(task).fence });

    expect([...first, ...beatReply(log.state, a1).cancelled]).to.have.members(ids);
  });
});
