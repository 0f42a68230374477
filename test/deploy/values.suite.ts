import { expect } from 'chai';
import { linesOf } from './manual.ts';
import { Operator } from './operator.ts';
import { publishPort } from './rig/compose-engine.ts';

describe('the chart: rendered, and applied with kubectl', () => {
  let operator: Operator;
  let address: string;
  before(async () => {
    operator = await Operator.at('rendered');
    const flags = "--namespace rendered --set 'cli.enabled=true,env.QUORATE_HTTP_HOST=::,env.QUORATE_PEER_HOST=::'";
    const lines = linesOf('deploy', 'Kubernetes').replace(
      /^helm install (.*)/m,
      `helm template $1 ${flags} | kubectl apply --server-side -f -`,
    );
    await operator.run(lines);
    await operator.waitForPods(3);
    address = await operator.run('kubectl get pod quorate-0 -o jsonpath={.status.podIP}');
    operator.remember(`export QUORATE_TOKEN=$(${lines.split('\n').at(-2)})`);
  });
  after(() => operator.leave());

  it("takes a value of `env` in place of the chart's", async () => {
    expect(await operator.run(`kubectl logs quorate-0 | grep '"ready"'`)).to.contain('https://[::]:7401');
  });

  it('accepts the names of both services and of the pod, and no other', async () => {
    const hosts = ['quorate', 'quorate-peers', 'quorate-0.quorate-peers.rendered.svc', 'quorate-peers.rendered.svc.cluster.local', 'other'];

    const codes = await Promise.all(
      hosts.map((host) => operator.run(`curl -kso /dev/null -w '%{http_code}' -H 'Host: ${host}' https://${address}:7401/readyz`)),
    );

    expect(codes).to.deep.equal(['200', '200', '200', '200', '421']);
  });

  it('says through a forwarded port that the names are unknown, and where to run the command', async () => {
    const forward = publishPort(7401, { host: address, port: 7401 });

    const outcomes = [];
    for (const command of ['status --wait 1m', 'doctor -o table', 'upgrade next'])
      outcomes.push(await operator.attempt(`quorate ${command} --endpoints https://127.0.0.1:7401 --ca ca.pem`));

    forward.close();
    expect(outcomes.map(({ code }) => code)).to.deep.equal([0, 0, 2]);
    for (const { stdout, stderr } of outcomes)
      expect(stdout + stderr)
        .to.contain('unknown here')
        .and.to.contain('kubectl exec')
        .and.not.to.match(/Move a node|tolerate 0/);
  });

  it('runs workers.yaml in a namespace of the standard `restricted`', async () => {
    await operator.run(`kubectl create secret generic workers --from-literal=token="$(q token create --can work --agent 'workers-*')"`);

    // The second object needs KEDA.
    const applied = await operator.attempt("sed '/^---/,$d' deploy/kubernetes/workers.yaml | kubectl apply -f -");

    expect(applied).to.include({ code: 0, stderr: '' });
    await operator.run(`q task submit count --requires text --payload '"to be"' --wait`);
  });

  it("ends all pods with the manual's line after `kubectl scale`", async () => {
    await operator.run('kubectl scale statefulset quorate --replicas=0');
    const beganMs = performance.now();

    await operator.run(linesOf('deploy', 'Stop all pods'));

    expect(performance.now() - beganMs).to.be.below(60_000);
    await operator.waitForPods(0);
  });
});
