import { expect } from 'chai';
import { version } from '../../src/core/version.ts';
import { linesOf } from './manual.ts';
import { Operator } from './operator.ts';
import { previous } from './rig/installation.ts';
import { besideWriter } from './writer.ts';

describe('the chart: with DNS 30 s late', () => {
  let operator: Operator;
  before(async () => {
    operator = await Operator.at('late');
    await operator.install();
    await operator.delayDns(30);
  });
  after(() => operator.leave());

  it('a writer loses no request through a rolling restart', () =>
    besideWriter(operator, () => operator.run(linesOf('deploy', 'Restart the pods'))));

  it('a writer loses no request while three pods grow to five', () =>
    besideWriter(operator, async () => {
      await operator.run(linesOf('deploy', 'More pods', 1));
      await operator.waitFor('[ $(q member list -o table | grep -c voter) = 5 ]');
      await operator.run('q status --wait 2m');
    }));

  it('a joined pod is replaced after a lost volume, also a second time', async () => {
    for (const loss of ['first', 'second']) {
      await operator.loseVolumes('quorate-3');
      await operator.waitFor(`kubectl logs quorate-3 | grep 'already used'`);

      await operator.run(linesOf('deploy', 'A lost volume'));

      await operator.waitFor('[ $(q member list -o table | grep -c voter) = 5 ]');
      expect(await operator.attempt('q status --wait 2m'), `after the ${loss} loss`).to.include({ code: 0 });
    }
  });

  it('a writer loses no request while five pods shrink to three', () =>
    besideWriter(operator, async () => {
      for (const last of ['4', '3']) await operator.run(linesOf('deploy', 'Fewer pods').replaceAll('4', last));
      await operator.waitForPods(3);
    }));

  it('a slow restart shortens no wait, and `replicas: 0` ends all within a minute', async () => {
    await operator.run(`change --set-json 'stopped=["quorate-0"]'; kubectl delete pod quorate-0`);

    const waited = await operator.attempt('timeout 75 kubectl delete pod quorate-1 quorate-2');
    await operator.run('q kv put still served');
    await operator.run(`change --set replicas=0 --set-json 'stopped=[]'`);

    expect(waited.code).to.equal(124);
    expect(await operator.waitForPods(0)).to.be.below(60);
  });

  it('`helm uninstall` ends all pods within a minute', async () => {
    await operator.run('change --set replicas=3');
    await operator.waitForPods(3);

    await operator.run('helm uninstall quorate');

    expect(await operator.waitForPods(0)).to.be.below(60);
  });
});

describe(`the chart: an upgrade from ${previous.version}`, () => {
  let operator: Operator;
  /** The manual waits five minutes before each check. */
  const loop = linesOf('upgrades', 'In Kubernetes').replace('sleep 300', 'true').replace('|| break', '|| exit');
  const versions = (): Promise<string> =>
    operator.run('for pod in 0 1 2; do kubectl exec quorate-$pod -c quorate -- quorate --version; done | sort -u');

  before(async () => {
    operator = await Operator.at('upgrade');
    const withPrevious = `$& --set image.tag=${previous.version}`;
    const lines = linesOf('deploy', 'Kubernetes')
      .replace('deploy/helm/quorate', 'previous/')
      .replace(/^helm .*/m, withPrevious);
    const oldInit = `node ${process.env['RIG']}/images/quorate:${previous.version}/root/opt/quorate/bin/quorate.js cluster init`;
    await operator.run(lines.replace('quorate cluster init', oldInit));
    await operator.waitForPods(3);
    await operator.delayDns(30);
  });
  after(() => operator.leave());

  it('keeps the Secret and the volumes, and a writer loses no request', async () => {
    await besideWriter(operator, () => operator.run(loop));

    expect(await versions()).to.equal(version);
  });

  it("goes back with the new chart and the previous release's image, and up again to the finish", async () => {
    await operator.delayDns(0);
    const back = loop
      .replace(`image.tag=${version}`, `image.tag=${previous.version}`)
      .replace('upgrade next', 'upgrade next --back')
      .replace(/ && true && q upgrade check[^|]*/, ' ');

    await operator.run(back);
    const afterBack = await versions();
    await operator.run(`${loop}q upgrade finish`);

    expect([afterBack, await versions()]).to.deep.equal([previous.version, version]);
  });
});
