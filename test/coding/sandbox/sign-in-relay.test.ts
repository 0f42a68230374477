import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { SignInRelay } from '../../../src/coding/sandbox/sign-in-relay.ts';
import { claude } from '../../../src/coding/tools/presets/claude.ts';
import { removeLeftovers } from '../../../src/process/temporary-files.ts';

const signIn = (number: number) =>
  JSON.stringify({ claudeAiOauth: { accessToken: number === 0 ? '' : `token-${number}`, expiresAt: number } });
const fileIn = (folder: string) => join(folder, '.credentials.json');
const lockIn = (folder: string) => join(folder, '.oauth_refresh.lock');
const storedIn = (folder: string) => readFileSync(fileIn(folder), 'utf8');

function store(folder: string, text: string) {
  writeFileSync(join(folder, 'draft'), text);
  renameSync(join(folder, 'draft'), fileIn(folder));
}

describe("sandbox: the relay of Claude Code's sign-in", () => {
  let users: string;
  let relay: SignInRelay;
  beforeEach(() => {
    users = mkdtempSync(join(tmpdir(), 'quorate-relay-'));
    store(users, signIn(1));
    relay = new SignInRelay(claude.needs.signInStore ?? expect.fail('no store'), { CLAUDE_CONFIG_DIR: users });
  });
  afterEach(async () => {
    await relay.close();
    rmSync(users, { recursive: true });
  });

  for (const side of ['user', 'tool'])
    it(`makes the other side wait while the ${side} renews, and then gives it the new tokens`, () => {
      const renewing = side === 'user' ? users : relay.folder;
      const other = side === 'user' ? relay.folder : users;

      mkdirSync(lockIn(renewing));
      relay.sync();
      expect(existsSync(lockIn(other))).to.equal(true);
      store(renewing, signIn(2));
      rmdirSync(lockIn(renewing));
      relay.sync();

      expect(storedIn(other)).to.equal(signIn(2));
      expect([renewing, other].filter((each) => existsSync(lockIn(each)))).to.deep.equal([]);
    });

  it('leaves no copy of the tokens beyond the next cleaning, if its worker is killed @slow', async () => {
    const temporary = join(users, 'tmp');
    mkdirSync(temporary);
    const worker = `
      const { claude } = await import('${import.meta.resolve('../../../src/coding/tools/presets/claude.js')}');
      const { SignInRelay } = await import('${import.meta.resolve('../../../src/coding/sandbox/sign-in-relay.js')}');
      new SignInRelay(claude.needs.signInStore, process.env);
      process.kill(process.pid, 'SIGKILL');`;
    spawnSync(process.execPath, ['--input-type=module', '-e', worker], { env: { CLAUDE_CONFIG_DIR: users, TMPDIR: temporary } });
    expect(readdirSync(temporary).map((name) => storedIn(join(temporary, name)))).to.deep.equal([signIn(1)]);

    await removeLeftovers(temporary);

    expect(readdirSync(temporary)).to.deep.equal([]);
  });

  it('keeps the tokens of the winner if both sides renew at once', () => {
    for (const each of [users, relay.folder]) mkdirSync(lockIn(each));

    store(users, signIn(0));
    relay.sync();
    expect(storedIn(relay.folder)).to.equal(signIn(1));
    store(relay.folder, signIn(2));
    for (const each of [users, relay.folder]) rmdirSync(lockIn(each));
    relay.sync();

    expect(storedIn(users)).to.equal(signIn(2));
  });

  it("lets no tool erase the user's tokens, or pass a link as its file", () => {
    writeFileSync(join(users, 'other'), signIn(9));

    for (const text of [signIn(0), '{}', 'half']) {
      store(relay.folder, text);
      relay.sync();
    }
    rmSync(fileIn(relay.folder));
    symlinkSync(join(users, 'other'), fileIn(relay.folder));
    relay.sync();

    expect([users, relay.folder].map(storedIn)).to.deep.equal([signIn(1), signIn(1)]);
    expect(readFileSync(join(users, 'other'), 'utf8')).to.equal(signIn(9));
  });

  it('ignores the lock of a session that died long ago', () => {
    mkdirSync(lockIn(users));
    utimesSync(lockIn(users), 1, 1);

    relay.sync();

    expect(existsSync(lockIn(relay.folder))).to.equal(false);
  });

  it('leaves no copy and no lock after a tool was killed in its renewal', async () => {
    mkdirSync(lockIn(relay.folder));
    relay.sync();
    store(relay.folder, signIn(2));

    await relay.close();

    expect(storedIn(users)).to.equal(signIn(2));
    expect([relay.folder, lockIn(users)].filter((path) => existsSync(path))).to.deep.equal([]);
  });
});
