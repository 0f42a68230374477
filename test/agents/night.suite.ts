import { ProcessCluster, steady } from '../support/processes/process-cluster.ts';
import { checkMorning } from '../../examples/night/morning.ts';
import { Night, type NightOptions } from '../../examples/night/night.ts';
import { permitting } from '../support/coding-tools/cases.ts';
import { homeFor } from '../support/coding-tools/home.ts';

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
    night = new Night({ cluster: await ProcessCluster.up(3, ...steady), install, limitMs: 30_000, say });

    await night.pass();

    await checkMorning(night, say);
  }).timeout(900_000);
});
