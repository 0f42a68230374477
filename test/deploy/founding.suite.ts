import { expect } from 'chai';
import { linesOf } from './manual.ts';
import { Operator } from './operator.ts';

const untilFounderWaits = (operator: Operator) => operator.waitFor(`kubectl logs quorate-0 | grep 'founds no cluster'`);

/** Several times as long as a sole founder takes to found. */
async function expectFounderUnready(operator: Operator): Promise<void> {
  await untilFounderWaits(operator);
  expect(await operator.attempt('kubectl wait --for=condition=ready --timeout=20s pod/quorate-0')).to.include({ code: 1 });
}

describe('the chart: a cluster that has grown from one pod', () => {
  let operator: Operator;
  before(async () => {
    operator = await Operator.at('grown');
    await operator.install({ founders: 1 });
    await operator.run('invite quorate-1 && invite quorate-2\nchange --set replicas=3');
    await operator.waitFor('[ $(q member list -o table | grep -c voter) = 3 ]');
    await operator.run('q status --wait 2m; q kv put kept yes');
  });
  after(() => operator.leave());

  const expectRepaired = async (): Promise<void> => {
    await operator.waitForPods(3);
    await operator.delayDns(0);
    await operator.run('q status --wait 2m');
    expect(await operator.run('q kv get kept --endpoints https://quorate-0.quorate-peers:7401 --consistency local -o table')).to.equal(
      'yes',
    );
  };

  it('repairs its founder after a lost volume while DNS is late, and gives a held lock to no second client', async () => {
    await operator.run(`kubectl exec deploy/quorate-cli -- sh -c 'quorate lock deploy --ttl 5m -- sleep 600 > /dev/null 2>&1 &'`);
    await operator.waitFor('q lock deploy -o json | grep fence');
    await operator.delayDns(30);

    await operator.loseVolumes('quorate-0');

    await expectRepaired();
    const second = await operator.attempt('q lock deploy --wait 0s --endpoints https://quorate-0.quorate-peers:7401 -- true');
    expect(second.stderr).to.contain('deploy');
    expect(second.code).to.equal(5);
  });

  it('founds nothing while the others are down, and is repaired when they return', async () => {
    await operator.run(`change --set-json 'stopped=["quorate-1", "quorate-2"]'; kubectl delete pod quorate-1 quorate-2 --now`);

    await operator.loseVolumes('quorate-0');

    await expectFounderUnready(operator);
    await operator.run(`change --set-json 'stopped=[]'; kubectl delete pod quorate-1 quorate-2`);
    await expectRepaired();
  });

  it('is repaired also if only DNS knows of the other pods, as after `kubectl scale`', async () => {
    await operator.run(
      `kubectl get statefulset quorate -o json | sed '/"REPLICAS"/{n;s/3/1/}' | kubectl replace -f -; kubectl delete secret quorate-join`,
    );
    await operator.delayDns(30);

    await operator.loseVolumes('quorate-0');

    await expectRepaired();
  });

  it('warns of a new Secret after a new install, and advises no joined pod to delete its volume', async () => {
    await operator.run('helm uninstall quorate; kubectl delete secret quorate');
    await operator.waitForPods(0);

    await operator.run(linesOf('deploy', 'Kubernetes'));

    await operator.waitForPods(3);
    const [founder, joined] = await Promise.all(
      [0, 1].map((pod) => operator.run(`kubectl logs quorate-${pod} | grep 'different clusters'`)),
    );
    expect(founder).to.contain('kubectl delete pvc');
    expect(joined).not.to.contain('delete');
  });

  it("begins again after the manual's lines", async () => {
    await operator.run(linesOf('deploy', 'Stop all pods', 1));

    await operator.install();

    expect(await operator.attempt('q kv get kept')).to.include({ code: 3 });
  });
});

describe('the chart: a sole founder', () => {
  let operator: Operator;
  before(async () => {
    operator = await Operator.at('sole');
  });
  after(() => operator.leave());

  it('waits if the first install has more pods, and founds with the value that it prints', async () => {
    await operator.run(linesOf('deploy', 'Kubernetes').replace('--nodes 3', '--nodes 1'));
    await expectFounderUnready(operator);
    const printed = [...(await operator.run(`kubectl logs quorate-0 | grep -m 1 'founds no cluster'`)).matchAll(/`(.*?)`/g)];

    await operator.run(printed.map(([, line = '']) => line.replace('CHART', 'deploy/helm/quorate')).join('\n'));

    await operator.waitFor('kubectl wait --for=condition=ready pod/quorate-0');
  });

  it('waits again after a lost volume, although that value is still set', async () => {
    await operator.loseVolumes('quorate-0');

    await expectFounderUnready(operator);
    expect(await operator.run('helm get values quorate')).to.contain('found:');
  });

  it('founds by itself without another pod, and stops without waiting for a permit', async () => {
    await operator.run('change --set replicas=1; timeout 60 kubectl delete pod quorate-0');
    await operator.waitForPods(1);

    await operator.run('timeout 20 kubectl delete pod quorate-0');
  });
});
