import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { SimCluster } from '../../support/sim-cluster.ts';

describe('simulator: founders that have all lost their logs after the cluster has grown @slow', () => {
  it('follow the leader once the operator names a member', () => {
    // With losses the world is not calm, so no invariant expects service during the faults below.
    const plan = parsePlan('nodes 5 founders 2\nnetwork delay 0.2..1ms loss 1%\nclients writers 0 readers 0 agents 0');
    const cluster = new SimCluster(1, plan);
    const { world } = cluster;
    const founders = [0, 1];
    const votersAt = (node: number) => cluster.replica(node).raft.configuration.voters.length;
    world.wantMembers(world.indices);
    cluster.passMs(10_000);
    expect(world.indices.map(votersAt)).to.deep.equal([5, 5, 5, 5, 5]);

    for (const node of founders) world.machine(node).damage('lose');
    cluster.passMs(3000);
    for (const node of founders) world.machine(node).start();
    cluster.passMs(3000);
    expect(founders.map(votersAt), 'without the operator').to.deep.equal([2, 2]);

    world.heal(world.indices);
    cluster.passMs(5000);
    expect(founders.map(votersAt)).to.deep.equal([5, 5]);
  });
});
