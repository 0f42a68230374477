import { expect } from 'chai';
import { ownHostNames } from '../../../daemon/node/addresses.ts';
import { machineNames } from '../../../daemon/node/machine-addresses.ts';
import { nodeId } from '../../../src/core/ids.ts';

describe("daemon: a node's own host names", () => {
  const founders = ['n1', 'n2'].map((name) => ({ nodeId: nodeId(name), http: `http://${name}.example:7401` }));
  const settings = { httpHost: '0.0.0.0', httpAllowedHosts: [], advertiseHttp: undefined };

  it('include its name in the genesis, but not those of other founders', () => {
    expect(ownHostNames(settings, founders, nodeId('n1'))).to.have.members(['0.0.0.0', 'n1.example', ...machineNames()]);
  });

  it('are those of its settings if it has joined', () => {
    const given = { httpHost: 'Inner', httpAllowedHosts: ['proxy'], advertiseHttp: 'https://outer:7401' };

    expect(ownHostNames(given, founders, nodeId('n3'))).to.have.members(['inner', 'proxy', 'outer', ...machineNames()]);
  });
});
