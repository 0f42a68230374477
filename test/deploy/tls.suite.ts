import { expect } from 'chai';
import { serveBucket } from './bucket.ts';
import { linesOf } from './manual.ts';
import { Operator } from './operator.ts';

describe('the chart: a new install with TLS', () => {
  let operator: Operator;
  let bucket: ReturnType<typeof serveBucket>;
  before(async () => {
    operator = await Operator.at('secure');
    bucket = serveBucket(operator);
    await operator.run(linesOf('deploy', 'TLS'));
    await operator.install({ flags: '--set tls.secretName=quorate-tls --wait' });
  });
  after(async () => {
    bucket.stop();
    await operator.leave();
  });

  const runJob = (name: string): Promise<string> =>
    operator.run(
      `kubectl create job ${name} --from cronjob/quorate-${name}; kubectl wait --for=condition=complete --timeout=2m job/${name}`,
    );

  it('passes doctor, in the pod for commands and in that of a node', async () => {
    const token = `QUORATE_TOKEN=$(${linesOf('deploy', 'Kubernetes').split('\n').at(-2)})`;

    await operator.run('q doctor');
    await operator.run(`restart quorate-1; q status --wait 2m; kubectl exec quorate-1 -- env ${token} quorate doctor`);
  });

  it('takes a further pod, runs the probe, and saves and tries a copy', async () => {
    await operator.run('q kv put kept yes; q task submit waiting --id kept-task');
    await operator.run('invite quorate-3; change --set replicas=4');
    await operator.waitForPods(4);

    await operator.run(linesOf('deploy', 'The probe and the jobs'));
    await runJob('copy');
    await runJob('drill');

    await operator.run('kubectl rollout status deploy/quorate-probe; kubectl exec deploy/quorate-probe -- quorate probe --count 2');
  });

  it('ends the pod of a removed member at once', async () => {
    await operator.run('q member remove quorate-3; change --set replicas=3');

    expect(await operator.waitForPods(3)).to.be.below(20);
  });

  it('takes up a renewed Secret without a restart', async () => {
    const address = await operator.run('kubectl get pod quorate-0 -o jsonpath={.status.podIP}');

    await operator.run(linesOf('deploy', 'TLS'));

    await operator.waitFor(`curl -fsS --cacert tls.crt --connect-to ::${address}: https://quorate:7401/readyz`, 30);
    expect(await operator.run('kubectl get pod quorate-0 -o jsonpath={..restartCount}')).to.equal('0 0');
  });

  it('restores the hourly copy into a new release, with its keys and tasks, which then grows', async () => {
    await operator.run('helm uninstall quorate');
    await operator.waitForPods(0);

    await operator.run(linesOf('recovery', 'Restore in Kubernetes') + linesOf('recovery', 'In Kubernetes', 3));

    operator.remember('RELEASE=restored');
    await operator.run('invite restored-1 && invite restored-2\nchange --set replicas=3');
    await operator.waitForPods(3);
    expect(await operator.run('q kv get kept -o table')).to.equal('yes');
    expect(JSON.parse(await operator.run('q task get kept-task -o json'))).to.include({ state: 'pending' });
  });
});

describe('the chart: TLS in a running release', () => {
  let operator: Operator;
  before(async () => {
    operator = await Operator.at('later');
    await operator.install();
  });
  after(() => operator.leave());

  it('passes doctor after a rolling restart, also if clients need certificates', async () => {
    await operator.run(`${linesOf('deploy', 'TLS')}change --set tls.secretName=quorate-tls,tls.requireClientCertificates=true`);
    // A self-signed certificate is its own authority.
    await operator.run(`kubectl patch secret quorate-tls -p "{\\"data\\": {\\"ca.crt\\": \\"$(base64 -w 0 tls.crt)\\"}}"`);

    await operator.run(linesOf('deploy', 'Restart the pods'));

    await operator.waitFor('q doctor');
    const address = await operator.run('kubectl get pod quorate-0 -o jsonpath={.status.podIP}');
    expect((await operator.attempt(`curl -fsS --insecure https://${address}:7401/livez`)).code).not.to.equal(0);
  });
});
