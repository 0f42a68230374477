import { DevCluster, steady } from '../end-to-end/dev-cluster.ts';
import { checkMorning } from '../night/morning.ts';
import { Night, type NightOptions } from '../night/night.ts';
import { permitting } from './cases.ts';
import { homeFor } from './home.ts';

const say = (text: string): void => void process.stdout.write(`      ${text}\n`);
const install: NightOptions['install'] = (preset, url) => ({
  preset,
  args: permitting[preset],
  env: homeFor(preset, url, 'subscription').env,
});

describe('a night with all four tools', () => {
  let night: Night;
  afterEach(async function () {
    if (this.currentTest?.state === 'failed') say(night.logs);
    await night.end();
  });

  it('ends with 19 branches and one dead task, and costs what the model billed', async () => {
    night = new Night({ cluster: await DevCluster.up(3, ...steady), install, limitMs: 30_000, say });

    await night.pass();

    await checkMorning(night, say);
  }).timeout(900_000);
});
