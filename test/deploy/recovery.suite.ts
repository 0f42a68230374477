import { expect } from 'chai';
import { linesOf } from './manual.ts';
import { Operator } from './operator.ts';

describe('the chart: two of three volumes are lost', () => {
  let operator: Operator;
  before(async () => {
    operator = await Operator.at('recovery');
    await operator.install({ initFlags: '--recovery-keys "$(quorate dr keygen ann.key -o table)"' });
    await operator.run('q kv put kept yes');
  });
  after(() => operator.leave());

  it("the manual's lines promote the survivor in their order, and the others join it", async () => {
    await operator.loseVolumes('quorate-1', 'quorate-2');
    await operator.waitFor(`kubectl exec quorate-1 -- quorate status --check live`);
    const blocks = [0, 1, 2, 3, 4].map((block) => linesOf('recovery', 'In Kubernetes', block));

    const output = await operator.run(blocks.join('').replace('--key KEY', '--key ann.key'));

    expect(output).to.match(/index \d+/);
    await operator.waitFor('[ $(q member list -o table | grep -c voter) = 3 ]');
    expect(await operator.run('q status --wait 2m >&2; q kv get kept -o table')).to.equal('yes');
  });

  it('the promoted pod and the joined ones warn of the old Secret, without advice to delete', async () => {
    await operator.run('restart quorate-1');

    for (const pod of [0, 1])
      expect(await operator.run(`kubectl logs quorate-${pod} | grep 'different clusters'`)).not.to.contain('delete');
  });
});

describe('the chart: work on volumes', () => {
  let operator: Operator;
  before(async () => {
    operator = await Operator.at('volumes');
    await operator.install();
  });
  after(() => operator.leave());

  it('a pod without its node lets the operator move the store aside, and the others repair it', async () => {
    await operator.run(linesOf('deploy', 'Stop one node'));

    await operator.run('q status --wait 2m');
    expect(await operator.run('kubectl logs quorate-1')).to.contain('this node lost its store');
  });

  it('the volumes grow, and no pod restarts', async () => {
    const pods = 'kubectl get pods -l app.kubernetes.io/name=quorate -o jsonpath="{.items[*].metadata.uid}"';
    const before = await operator.run(pods);

    await operator.run(linesOf('deploy', 'Larger volumes'));

    const sizes = await operator.run('kubectl get pvc,statefulset -o jsonpath="{..spec.resources.requests.storage}"');
    expect([sizes, await operator.run(pods)]).to.deep.equal(['20Gi 20Gi 20Gi 20Gi', before]);
  });

  it('a pod whose node hangs ends within a minute', async () => {
    await operator.run(`kubectl exec quorate-2 -- sh -c 'kill -STOP $(cat "$QUORATE_DATA_DIR/node.pid")'`);

    await operator.run('timeout 60 kubectl delete pod quorate-2');

    await operator.waitForPods(3);
    await operator.run('q status --wait 2m');
  });

  it('a survivor without a majority stops within a minute, also without a change of the release', async () => {
    // Without this token their hooks fail, so neither takes the permit, as after a crash.
    await operator.run(`for pod in 1 2; do kubectl exec quorate-$pod -- sh -c 'rm "$QUORATE_DATA_DIR/operator.token"'; done`);
    await operator.loseVolumes('quorate-1', 'quorate-2');

    await operator.run('timeout 60 kubectl delete pod quorate-0');
  });
});
