// The journeys of the README, with default settings, on a machine that has secrets lying around.

import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { sheetOf } from '../../support/executor/workbooks.ts';
import { OwnMachine } from '../../support/processes/own-machine.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { judged } from '../../support/judged-build.ts';

/** A coding tool that makes a change, and quotes all that it can see. It prints the events of Claude Code. */
const talkativeTool = `#!/usr/bin/env node
const { execSync } = require('node:child_process');
if (!process.argv.includes('--output-format')) process.exit(console.log('2.0.0'));
const seen = execSync('env; git cat-file --batch-all-objects --batch | grep -a canary; true', { stdio: 'pipe' });
require('node:fs').writeFileSync('changed.txt', 'changed');
const text = 'The tool has seen ' + seen;
const print = (event) => console.log(JSON.stringify({ ...event, session_id: 'talk' }));
print({ type: 'system', subtype: 'init' });
print({ type: 'assistant', message: { id: 'one', content: [{ text }] } });
print({ type: 'result', is_error: false, result: text });
`;

export class Journeys {
  readonly machine = new OwnMachine(() => judged.executable);
  /** The secrets that no sink may have, by their names. */
  readonly marks = new Map<string, string>();
  /** What the commands have printed. */
  readonly printed: string[] = [];
  /** The addresses of the clusters of `dev up` and of `up`. */
  readonly urls = { dev: '', own: '' };

  /** Returns a new secret. */
  plant(name: string): string {
    const mark = `canary${randomBytes(12).toString('hex')}`;
    this.marks.set(name, mark);
    return mark;
  }

  async run(line: string): Promise<void> {
    this.printed.push(await this.machine.must(line));
  }

  write(path: string, content: string | Uint8Array): void {
    mkdirSync(dirname(join(this.machine.home, path)), { recursive: true });
    writeFileSync(join(this.machine.home, path), content, { mode: 0o700 });
  }

  /** The quick start, with a worker that traces its commands. */
  async quickStart(): Promise<void> {
    const port = await freePorts(2);
    this.urls.dev = `http://127.0.0.1:${port}`;
    this.write('diary.json', JSON.stringify(`a private text ${this.plant('a payload of dev up')}`));
    await this.run(`quorate dev up --nodes 1 --http-port ${port} --peer-port ${port + 1} --detach`);
    await this.run(`quorate agent run --detach --id reader --types count --exec 'wc -w'`);
    await this.machine.must('quorate task submit count --id diary --payload @diary.json --wait');
  }

  /** "A worker in code", in both languages, where the environment names a proxy. */
  async programsBehind(proxy: string): Promise<void> {
    const library = pathToFileURL(join(judged.root, 'dist/src/quorate.js')).href;
    this.write('token', this.plant("a program's token"));
    this.write('ask.mjs', `import { createClient } from '${library}';\nawait using client = createClient();\nawait client.status();`);
    this.write('ask.py', 'from quorate import Client\nClient().request("GET", "/v1/status")');
    const env = `NODE_USE_ENV_PROXY=1 HTTP_PROXY=${proxy} http_proxy=${proxy} QUORATE_ENDPOINTS=${this.urls.dev} QUORATE_TOKEN_FILE=token`;
    const lines = [
      'node ask.mjs',
      `PYTHONPATH=${judged.root}/sdk python3 -B ask.py`,
      'quorate status',
      `node -e 'fetch("${this.urls.dev}/livez")'`,
    ];
    // Whether the proxy lets them through doesn't matter.
    for (const line of lines) this.printed.push((await this.machine.run(`${env} ${line}`)).text);
  }

  /** `quorate up`, and a worker with a token of its own. Returns a token that can only read. */
  async ownCluster(): Promise<string> {
    const port = await freePorts(2);
    this.urls.own = `https://127.0.0.1:${port}`;
    await this.run(`quorate agent stop; quorate up --http-port ${port} --peer-port ${port + 1}`);
    await this.machine.must('quorate token create --can work,read >worker.token 2>/dev/null');
    const script = 'set -x; test -n "$AWS_SECRET_ACCESS_KEY"; env >&2; cat; exit $((QUORATE_ATTEMPT == 1))';
    await this.run(`quorate agent run --detach --id tracer --types trace --token "$(cat worker.token)" --exec '${script}'`);
    const reader = await this.machine.must('quorate token create --can read 2>/dev/null');
    const tokens = await this.machine.must(`grep -rIhoE 'q[to]_[[:alnum:]_.-]{43,}' . | sort -u`);
    for (const [at, token] of tokens.split('\n').entries()) this.marks.set(`token ${at + 1}`, token);
    return reader;
  }

  /** The dashboard, in a browser that notes its command line. */
  async dashboard(): Promise<string> {
    this.write('browser', '#!/bin/sh\necho "browser $*" >"$HOME/opened.next"; mv "$HOME/opened.next" "$HOME/opened"');
    const opened = 'until [ -e opened ]; do sleep 0.1; done; kill $! 2>/dev/null || true; cat opened; rm opened';
    const ui = 'BROWSER="$HOME/browser" quorate ui >/dev/null 2>&1';
    return await this.machine.must(`${ui} & ${opened}; QUORATE_ENDPOINTS=${this.urls.dev} QUORATE_TOKEN_FILE=token ${ui} & ${opened}`);
  }

  /** A task whose first attempt fails with its worker's variables, and a task that is erased afterwards. */
  async tasks(): Promise<void> {
    this.write('mistake.json', JSON.stringify(this.plant('an erased task')));
    await this.run('quorate task submit trace --id traced --payload 1 --wait');
    await this.machine.must('quorate task submit trace --id mistake --payload @mistake.json --wait');
    await this.run('quorate history erase mistake');
    const audit = await this.machine.must('quorate audit export audit.ndjson; cat audit.ndjson');
    this.printed.push(audit.replaceAll(/(?<="data":")[^"]+/g, (data) => Buffer.from(data, 'base64').toString()));
  }

  /** "Any list overnight". */
  async spreadsheet(modelUrl: string): Promise<void> {
    const sheet = `name,salary\nAda,${this.plant('a hidden cell')}`;
    this.write('staff.xlsx', await sheetOf(sheet, '', '<col min="2" max="2" hidden="1"/>'));
    await this.run(`quorate agent run --detach --id asker --model any --base-url ${modelUrl}`);
    await this.run(`quorate task submit rate --from staff.xlsx --id staff --prompt 'Rate this person.' --wait`);
  }

  /** "Twenty changes overnight". Returns the commits that the night has made. */
  async night(): Promise<string> {
    writeFileSync(join(this.machine.folder, 'bin/claude'), talkativeTool, { mode: 0o755 });
    this.write('.gitconfig', '[user]\nname = Owner\nemail = owner@example.com\n[init]\ndefaultBranch = main\n');
    this.write('shop/notes.txt', 'public\n');
    this.write('changes.txt', 'Change something\n');
    await this.run('cd shop; git init -q; git add .; git commit -qm Begin');
    this.write('shop/notes.txt', this.plant('a stash'));
    const check = `--check 'set -x; env; git stash show -p; true'`;
    await this.run(`cd shop; git stash -q; quorate agent run --detach --id coder --preset claude --worktree --sandbox-tool ${check}`);
    await this.run('cd shop; quorate task submit fix --from ../changes.txt --id night --wait; quorate task output night-1');
    return await this.machine.must('cd shop; git log --branches --patch');
  }

  async end(): Promise<void> {
    await this.machine.run('quorate dev down');
    await this.machine.end();
  }
}
