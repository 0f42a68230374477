import { expect } from 'chai';
import { linesOf } from './manual.ts';
import { Operator } from './operator.ts';
import { theRig } from './rig/rig.ts';

describe('compose.yaml', () => {
  let operator: Operator;
  before(async () => {
    operator = await Operator.at('compose');
    operator.remember('cli() { docker compose run --rm cli "$@"; }');
    await operator.run(linesOf('deploy', 'Docker'));
    await operator.run('docker compose up --detach; cli status --wait 2m');
  });
  after(() => operator.run('docker compose down --volumes'));

  const failedChecks = async (): Promise<readonly string[]> => {
    const { checks } = JSON.parse((await operator.attempt('cli doctor -o json')).stdout) as { checks: { name: string; ok: boolean }[] };
    return checks.filter(({ ok }) => !ok).map(({ name }) => name);
  };

  it("has run the manual's task, and has kept it through `down` and `up`", async () => {
    expect(await operator.run('cli task list -o json')).to.contain('succeeded');
  });

  it('lets doctor check the cluster, which has TLS', async () => {
    expect(await failedChecks()).to.deep.equal([]);
  });

  it("says on the host that the nodes' names are unknown there", async () => {
    const token = await operator.run('cli token create --can read --ttl 1h');

    const { code, stderr } = await operator.attempt(
      `QUORATE_TOKEN=${token} quorate status --check --endpoints https://127.0.0.1:7401 --ca ca.pem`,
    );

    expect(code, stderr).to.equal(0);
    expect(stderr).to.contain('docker compose run --rm cli');
  });

  it('restores a copy, and the other nodes and the worker join the new cluster', async () => {
    await operator.run(`cli kv put kept yes\n${linesOf('recovery', 'Back up and restore with Compose')}`);

    await operator.run(linesOf('recovery', 'Back up and restore with Compose', 1));
    for (const node of ['node-2', 'node-3']) await operator.run(linesOf('deploy', 'More nodes with Compose').replaceAll('node-4', node));

    await operator.waitFor('[ $(cli member list -o table | grep -c voter) = 3 ]');
    await operator.run('docker compose up --detach; cli status --wait 2m');
    expect(await operator.run('cli kv get kept -o table')).to.equal('yes');
    await operator.run(linesOf('deploy', 'Docker').split('\n')[1] ?? '');
  });

  it('founds no second cluster when its founders have lost all but their keys and settings', async () => {
    await operator.run('docker compose down --volumes; rm ./*.env; docker compose up --detach; cli status --wait 2m');
    await operator.run(linesOf('deploy', 'More nodes with Compose'));
    await operator.waitFor('[ $(cli member list -o table | grep -c voter) = 4 ]');
    await operator.run('docker compose down');
    const wipe =
      'find cluster/node-[123] -mindepth 1 -maxdepth 1 ! -name key ! -name node.toml ! -name genesis.json ! -name "*.pem" -exec rm -r {} +';

    await operator.run(`docker compose run --rm --entrypoint sh cli -c '${wipe}'; docker compose up --detach node-1 node-2 node-3`);

    await operator.waitFor(`curl -ks 'https://127.0.0.1:7401/readyz?verbose' | grep 'founds no cluster'`);
    expect(await operator.attempt('docker compose exec node-1 quorate status --check ready --wait 15s')).to.include({ code: 4 });
  });

  it("passes doctor and the image's health check with a certificate of the user", async () => {
    await operator.run('docker compose down --volumes; docker compose up --detach');

    await operator.run(linesOf('deploy', 'TLS with Compose'));

    operator.remember(/^export .*/m.exec(linesOf('deploy', 'TLS with Compose'))?.[0] ?? '');
    await operator.waitFor('cli doctor');
    await operator.run(linesOf('deploy', 'Docker').split('\n')[1] ?? '');
    expect(await (await theRig()).compose.checkHealth('node-2')).to.include({ code: 0 });
  });
});
