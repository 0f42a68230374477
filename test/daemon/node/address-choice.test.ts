import { expect } from 'chai';
import { chooseAddress, portAddressIn, type NetworkLocation } from '../../../daemon/node/address-choice.ts';
import { joiningAddresses } from '../../../daemon/node/addresses.ts';
import { machineAddresses } from '../../../daemon/node/machine-addresses.ts';
import { defined } from '../../../src/core/assert.ts';

describe('daemon: the address that a node announces', () => {
  const here: NetworkLocation = {
    local: ['127.0.0.1', '10.0.0.2', '10.1.0.2', 'fd00::2'],
    candidates: ['fd00::2', '10.0.0.2', '10.1.0.2'],
    preferred: [],
    wasOwn: (address) => ['10.0.0.9:7501', 'https://10.0.0.2:7401'].includes(address),
  };
  const chosen = (known: string, listening: string, change: Partial<NetworkLocation> = {}): string | undefined =>
    chooseAddress(known, defined(portAddressIn(listening), 'an address'), { ...here, ...change });

  for (const [what, known, listening, expected] of [
    ['replaces loopback once the node listens everywhere', '127.0.0.1:7501', '0.0.0.0:7501', '10.0.0.2:7501'],
    ['replaces an address that the machine has lost', '10.0.0.9:7501', '0.0.0.0:7501', '10.0.0.2:7501'],
    ['follows the settings', '10.0.0.9:7501', '[fd00::2]:7502', '[fd00::2]:7502'],
    ['stays while the machine has it', '10.1.0.2:7501', '0.0.0.0:7501', '10.1.0.2:7501'],
    ['gets https with TLS, and keeps its host name', 'http://desk:7401', 'https://0.0.0.0:7401', 'https://desk:7401'],
    ['gets http when TLS is taken away', 'https://10.0.0.2:7401', 'http://0.0.0.0:7401', 'http://10.0.0.2:7401'],
    ['never becomes loopback', '10.0.0.2:7501', '127.0.0.1:7501', '10.0.0.2:7501'],
    ["is left to the operator if it is a router's", '203.0.113.5:7501', '0.0.0.0:7501', undefined],
    ["is left to the operator if it is a proxy's", 'https://desk:7401', 'http://0.0.0.0:7401', undefined],
    ['is left to the operator if its port is forwarded', '10.0.0.2:9000', '0.0.0.0:7501', undefined],
  ] as const)
    it(what, () => {
      expect(chosen(known, listening)).to.equal(expected);
    });

  it('moves to the network of the other members', () => {
    expect(chosen('10.0.0.2:7501', '0.0.0.0:7501', { preferred: ['10.1.0.2'] })).to.equal('10.1.0.2:7501');
  });

  it('stays while the machine has no network', () => {
    expect(chosen('10.0.0.9:7501', '0.0.0.0:7501', { candidates: [] })).to.equal('10.0.0.9:7501');
  });

  it('is the source of the route to the member at which a node joins', async () => {
    const node = { httpHost: '0.0.0.0', httpPort: 1, peerHost: '0.0.0.0', peerPort: 2 };

    expect(await joiningAddresses(node, 'http://127.0.0.1:3')).to.deep.equal({ http: 'http://127.0.0.1:1', peer: '127.0.0.1:2' });
  });

  it('is no address of loopback or of a bridge for containers, with or without a default route', () => {
    const at = (address: string, internal = false) => [{ address, internal, family: 'IPv4', netmask: '', mac: '', cidr: null } as const];
    const interfaces = { lo: at('127.0.1.1', true), docker0: at('172.17.0.1'), eth0: at('10.0.0.2'), wlan0: at('10.1.0.2') };

    expect(machineAddresses(interfaces, '')).to.deep.equal(['10.0.0.2', '10.1.0.2']);
    expect(machineAddresses(interfaces, 'wlan0')).to.deep.equal(['10.1.0.2', '10.0.0.2']);
  });
});
