import { nodeId } from '../../src/core/ids.ts';
import { beginRoundTrip } from '../invariants/tables/round-trip.ts';
import { hold } from '../violation.ts';
import type { StateDriver } from './state-driver.ts';

const machines = ['desk', 'attic', 'box'];
const ttlMs = 3_600_000;
const unnarrowed = { agents: undefined, swarm: undefined, keys: undefined, ttlMs: undefined };

/**
 * Machines create tokens and invitations, also through other tokens, of which some are revoked. The revocation of a
 * machine must end all that comes from it, and nothing else (docs/security.md).
 */
export function drillRevocations(driver: StateDriver): void {
  const { tokens, members } = driver.state;
  /** The machine behind each token's id and each join token's hash. */
  const origins = new Map<string, string>();
  for (const [at, machine] of machines.entries()) {
    const invitation = `${at}`.repeat(64);
    const joinHash = `${at}`.padStart(64, 'f');
    driver.send({ op: 'PutJoinToken', hash: invitation, ttlMs });
    driver.send({ op: 'AdmitMachine', machine, token: machine, hash: invitation, scopes: ['admin'], invitation, joinHash });
    origins.set(machine, machine).set(joinHash, machine);
  }
  for (let step = 0; step < 12; step++) {
    const by = driver.pick([...tokens.all()]).id;
    const made = `made-${step}`;
    origins.set(made, origins.get(by) ?? '');
    if (driver.oneIn(3)) driver.send({ op: 'PutJoinToken', hash: made, ttlMs }, { by });
    else driver.send({ op: 'CreateToken', token: made, hash: 'a'.repeat(64), scopes: ['admin'], ...unnarrowed }, { by });
    if (!machines.includes(by) && driver.oneIn(3)) driver.send({ op: 'RevokeToken', token: by });
  }
  beginRoundTrip(driver.state)();
  const rights = (): string[] => [...Array.from(tokens.all(), ({ id }) => id), ...Array.from(members.tokens(), ([hash]) => hash)];
  const machine = driver.pick(machines);
  const others = rights().filter((right) => origins.get(right) !== machine);
  driver.send({ op: 'RevokeMachine', machine });
  // A machine's join token admits no node of another name, which would outlast the machine.
  const member = { nodeId: nodeId('stranger'), name: 'stranger', http: '', peer: '', promote: false };
  for (const tokenHash of others.filter((right) => right.startsWith('f'))) driver.send({ op: 'JoinMember', tokenHash, member });
  hold(
    rights().join() === others.join(),
    'rights-end-with-machine',
    () => `after ${machine}, ${rights().join()} are left of ${others.join()}`,
  );
}
