import { expect } from 'chai';
import { advertisedAddresses } from '../../../daemon/node/addresses.ts';
import { mergedKeys, nodeSettings } from '../../../daemon/node/config.ts';
import { keyHelp, nodeToml } from '../../../daemon/node/keys.ts';
import { CliError } from '../../../daemon/cli/errors.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { withUsableHeartbeat } from '../../../daemon/node/stored-settings.ts';

const file = (text: string) => ({ text: `name = "node-1"\n${text}`, path: 'node.toml' });

function failureOf(action: () => unknown): CliError {
  try {
    action();
  } catch (error) {
    if (error instanceof CliError) return error;
    throw error;
  }
  throw new Error('nothing was thrown');
}

describe('daemon: configuration of a node', () => {
  it('uses defaults for missing settings', () => {
    const settings = nodeSettings({ file: file(''), env: {}, flags: {} });

    expect(settings).to.include({ name: 'node-1', httpPort: 7401, heartbeatMs: 100, electionTimeoutMs: 1000 });
  });

  it('prefers the file to defaults, the environment to the file and flags to the environment', () => {
    const sources = {
      file: file('http-port = 1\npeer-port = 1\nheartbeat = 20'),
      env: { QUORATE_PEER_PORT: '2', QUORATE_HEARTBEAT: '30ms' },
      flags: { heartbeat: '40' },
    };

    const settings = nodeSettings(sources);

    expect(settings).to.include({ httpPort: 1, peerPort: 2, heartbeatMs: 40 });
  });

  it('names the nearest known key for an unknown one in the file', () => {
    const error = failureOf(() => nodeSettings({ file: file('htp-port = 1'), env: {}, flags: {} }));

    expect(error.exitCode).to.equal(2);
    expect(error.message).to.contain('htp-port in node.toml');
    expect(error.next).to.contain('http-port');
  });

  it('names the file that lacks the name of the node', () => {
    expect(() => nodeSettings({ file: { text: '', path: 'node.toml' }, env: {}, flags: {} })).to.throw('node.toml has no name');
  });

  it('names the nearest known variable for an unknown one', () => {
    const error = failureOf(() => nodeSettings({ file: file(''), env: { QUORATE_PEEER_PORT: '1' }, flags: {} }));

    expect(error.next).to.equal('did you mean QUORATE_PEER_PORT?');
  });

  it('lets the variables of clients and of Kubernetes be', () => {
    const env = {
      QUORATE_ENDPOINTS: 'http://127.0.0.1:1',
      QUORATE_SERVICE_HOST: '10.0.0.1',
      QUORATE_PORT: 'tcp://10.0.0.1:1',
      QUORATE_PORT_7401_TCP_PROTO: 'tcp',
      QUORATE_HTTP_PORT: 'tcp://10.0.0.2:7401',
    };

    expect(() => nodeSettings({ file: file(''), env, flags: {} })).not.to.throw();
  });

  it('shortens a heartbeat with which the rows of connected nodes would go stale, and warns', () => {
    const settings = nodeSettings({
      file: file('heartbeat-ms = 3000\nelection-timeout-ms = 15000'),
      env: { QUORATE_PORT: '80' },
      flags: {},
    });
    const warnings: string[] = [];
    const logger = { ...silentLogger, warn: (_: object, message: string) => void warnings.push(message) };

    expect(withUsableHeartbeat(settings, logger)).to.include({ heartbeatMs: 2000, electionTimeoutMs: 15_000 });
    expect(warnings.join()).to.contain('set heartbeat to 2s or less');
  });

  for (const [flag, value] of [
    ['http-port', 'seven'],
    ['http-port', '65536'],
    ['heartbeat', '1'],
    ['log-level', 'loud'],
    ['election-timeout', '300'],
    ['advertise-http', '10.0.0.4:7401'],
    ['advertise-peer', '10.0.0.4'],
  ] as const) {
    it(`refuses ${flag} ${value} and names it`, () => {
      const error = failureOf(() => nodeSettings({ file: file(''), env: {}, flags: { [flag]: value } }));

      expect(error.exitCode).to.equal(2);
      expect(error.message).to.contain(flag);
    });
  }

  it('reads durations alike in the file, in variables and in flags', () => {
    const settings = nodeSettings({
      file: file('heartbeat = "1s"\nelection-timeout = 6000'),
      env: { QUORATE_REQUEST_TIMEOUT: '2m' },
      flags: { 'gossip-flush': '20ms' },
    });

    expect(settings).to.deep.include({ heartbeatMs: 1000, electionTimeoutMs: 6000, requestTimeoutMs: 120_000 });
    expect(settings.gossip.flushMs).to.equal(20);
  });

  it('reads the keys of a node.toml of release 0.1.0, and refuses their names in variables', () => {
    const stored = file('heartbeat-ms = 20\nelection-timeout-ms = 300\ngossip-ttl = 3\ngossip-flush-ms = 7');

    const settings = nodeSettings({ file: stored, env: {}, flags: {} });
    const error = failureOf(() => nodeSettings({ file: stored, env: { QUORATE_HEARTBEAT_MS: '30' }, flags: {} }));

    expect(settings).to.include({ heartbeatMs: 20, electionTimeoutMs: 300 });
    expect(settings.gossip).to.include({ ttl: 3, flushMs: 7 });
    expect(error.message).to.contain('QUORATE_HEARTBEAT_MS');
  });

  it('writes every key into node.toml, and reads the same settings from it', () => {
    const given = mergedKeys({
      file: undefined,
      env: { QUORATE_VOTES_AUTO_APPROVE: 'decision,audit' },
      flags: { name: 'n "1"', 'election-timeout': '5s', 'gossip-fanout': '4', 'advertise-peer': '[fd00::4]:7501' },
    });

    const text = nodeToml(given);

    for (const key of Object.keys(keyHelp)) expect(text).to.match(new RegExp(`^(# )?${key} =`, 'm'));
    expect(mergedKeys({ file: { text, path: 'node.toml' }, env: {}, flags: {} })).to.deep.equal(given);
  });
});

describe('daemon: the addresses that a node advertises', () => {
  const node = { httpHost: '10.0.0.4', httpPort: 7401, peerHost: '10.0.0.4', peerPort: 7501 };

  it('are those on which it listens, an IPv6 address in brackets', () => {
    expect(advertisedAddresses({ ...node, peerHost: 'fd00::4' })).to.deep.equal({ http: 'http://10.0.0.4:7401', peer: '[fd00::4]:7501' });
  });

  it('are those of the settings, if there are any', () => {
    const settings = { ...node, httpHost: '0.0.0.0', peerHost: '::', advertiseHttp: 'http://node-4:80/', advertisePeer: 'node-4:7501' };

    expect(advertisedAddresses(settings)).to.deep.equal({ http: 'http://node-4', peer: 'node-4:7501' });
  });

  for (const [what, settings, flag] of [
    ['every IPv4 address', { ...node, httpHost: '0.0.0.0' }, '--advertise-http'],
    ['every IPv6 address', { ...node, peerHost: '::' }, '--advertise-peer'],
    ['loopback, with a cluster on other machines', { ...node, peerHost: '127.0.0.1' }, '--advertise-peer'],
    ['a port that the system chooses', { ...node, peerPort: 0 }, '--advertise-peer'],
  ] as const) {
    it(`are refused, with the flag to set: ${what}`, () => {
      const error = failureOf(() => advertisedAddresses(settings, 'http://10.0.0.1:7401'));

      expect(error.exitCode).to.equal(2);
      expect(error.next).to.contain(flag);
    });
  }

  it('may be of loopback when the cluster is there too', () => {
    const settings = { ...node, httpHost: '127.0.0.1', peerHost: '127.0.0.1' };

    expect(advertisedAddresses(settings, 'http://localhost:7401').peer).to.equal('127.0.0.1:7501');
  });
});
