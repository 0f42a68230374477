import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type Invitation, invitationText, readInvitation } from '../../daemon/machine/invitation.ts';
import { userServiceOf } from '../../daemon/machine/service.ts';
import { createAuthority } from '../../daemon/node/certificates.ts';
import { nodeToml, withKeys } from '../../daemon/node/keys.ts';
import { ownTls } from '../../daemon/node/own-tls.ts';

describe('an invitation', () => {
  const invitation: Invitation = {
    kind: 'worker',
    expires: '2027-01-02T20:00:00.000Z',
    fingerprint: Buffer.alloc(32, 1).toString('base64url'),
    secret: Buffer.alloc(32, 255).toString('base64url'),
    addresses: ['10.0.0.1:7400', '[fd00::1]:7400'],
  };
  const text = invitationText(invitation);

  it('is read as people paste it', () => {
    const forms = [text, `\uFEFF$ quorate join ${text}\r\nRun this line.`, `“${text}”`, text.replaceAll(/.{40}/g, '$&\n> ')];
    for (const pasted of forms) expect(readInvitation(pasted)).to.deep.equal(invitation);
  });

  it('is called cut wherever it is cut', () => {
    for (let at = 1; at < text.length; at++)
      for (const part of [text.slice(0, at), text.slice(at)]) expect(() => readInvitation(part)).to.throw('cut');
  });
});

describe("a node's own certificate", () => {
  it('is issued again for a new day and for a new name', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-authority-'));
    const path = join(folder, 'authority.pem');
    const nowMs = Date.now();
    const yearMs = 365 * 86_400_000;
    const { cert, key } = await createAuthority(nowMs);
    writeFileSync(path, cert + key);

    const first = await ownTls(path, {}, nowMs);
    const again = await ownTls(path, {}, nowMs);
    const later = await ownTls(path, {}, nowMs + yearMs);
    const moved = new X509Certificate((await ownTls(path, { advertiseHttp: 'https://[fd00::4]:7400' }, nowMs + yearMs)).cert);
    rmSync(folder, { recursive: true });

    expect(again).to.equal(first);
    expect([first, later].map((tls) => Date.parse(new X509Certificate(tls.cert).validTo) > nowMs + yearMs)).to.deep.equal([false, true]);
    expect([moved.checkIP('fd00::4'), moved.checkHost('localhost'), moved.ca]).to.deep.equal(['fd00::4', 'localhost', false]);
    expect(moved.verify(new X509Certificate(cert).publicKey)).to.equal(true);
  });
});

describe('a change of node.toml', () => {
  it('replaces set and unset keys in their places', () => {
    const keys = { 'http-host': '0.0.0.0', 'advertise-peer': 'desk:7500' };
    expect(withKeys(nodeToml({ name: 'desk' }), keys)).to.equal(nodeToml({ name: 'desk', ...keys }));
  });
});

describe("a user's service", () => {
  const program = ['/opt/my node', '/home/a&b <c>/100% $x/quorate.js'];

  it('keeps odd paths whole for systemd', () => {
    expect(userServiceOf('linux', program, { HOME: '/home/a' }).text).to.contain(
      'ExecStart="/opt/my node" "/home/a&b <c>/100%% $$x/quorate.js" up',
    );
  });

  it('keeps them whole for launchd, as a reader of property lists confirms @slow', () => {
    const reader = 'import json, plistlib, sys; print(json.dumps(plistlib.loads(sys.stdin.buffer.read())))';
    const read = execFileSync('python3', ['-c', reader], {
      input: userServiceOf('darwin', program, { HOME: '/Users/a' }).text,
      encoding: 'utf8',
    });
    expect(JSON.parse(read)).to.deep.include({ ProgramArguments: [...program, 'up'], RunAtLoad: true, AbandonProcessGroup: true });
  });
});
