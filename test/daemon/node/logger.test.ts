import { execFileSync } from 'node:child_process';
import { closeSync, constants, existsSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createLogger, LogFile, RecentLines } from '../../../daemon/node/logger.ts';

describe('daemon: log lines', () => {
  it('are written, and the last 512 KiB of them are kept for bug reports', () => {
    const written: string[] = [];
    const lines = new RecentLines({ write: (line) => void written.push(line) });
    const logger = createLogger({ name: 'node-1', logLevel: 'info' }, lines);

    for (let i = 0; i < 600; i++) logger.info({ i, filler: 'x'.repeat(1024) }, 'turn');

    expect(written).to.have.length(600);
    expect(lines.lines).to.deep.equal(written.slice(-lines.lines.length));
    expect(lines.lines.join('').length).to.be.within(510 * 1024, 512 * 1024);
    expect(JSON.parse(lines.lines.at(-1) ?? '')).to.include({ node: 'node-1', level: 'info', msg: 'turn', i: 599 });
  });

  it('are at most 1000', () => {
    const lines = new RecentLines({ write: () => {} });

    for (let i = 0; i < 1500; i++) lines.write(`${i}`);

    expect([lines.lines.length, lines.lines[0]]).to.deep.equal([1000, '500']);
  });

  it('are dropped while their disk is full', function () {
    if (!existsSync('/dev/full')) this.skip();
    const fd = openSync('/dev/full', 'w');
    const file = new LogFile(fd);

    expect(() => writeSync(fd, 'no room')).to.throw('ENOSPC');
    for (let i = 0; i < 3; i++) expect(() => file.write('no room\n')).not.to.throw();

    closeSync(fd);
  });

  it('are dropped while their reader hangs, and go on once it reads again', () => {
    const directory = mkdtempSync(join(tmpdir(), 'quorate-'));
    const path = join(directory, 'pipe');
    execFileSync('mkfifo', [path]);
    const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
    const log = new LogFile(pipe);

    for (let i = 0; i < 200; i++) log.write(`${'x'.repeat(1023)}\n`);
    const read = Buffer.alloc(1024 * 1024);
    readSync(pipe, read);
    log.write('read again\n');

    expect(read.toString('latin1', 0, readSync(pipe, read))).to.equal('\nread again\n');
    closeSync(pipe);
    rmSync(directory, { recursive: true });
  });
});
