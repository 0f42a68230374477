import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Context } from '../../../daemon/cli/context.ts';
import { readToken } from '../../../daemon/cli/operator-token.ts';
import { readGenesis } from '../../../daemon/node/genesis.ts';
import { createClient } from '../../../src/client/index.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { runWith } from '../../support/processes/run.ts';

const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le');

describe('input of commands', () => {
  let local: LocalNode;
  let folder: string;
  before(async () => {
    local = await localNode();
    folder = mkdtempSync(join(tmpdir(), 'quorate input é-'));
  });
  after(async () => {
    await local.stop();
    rmSync(folder, { recursive: true });
  });

  const within = (parts: Partial<Context>, line: string, ...more: string[]) =>
    runWith({ env: { QUORATE_ENDPOINTS: local.base }, ...parts }, ...line.split(' '), ...more);
  const quorate = (line: string, ...more: string[]) => within({}, line, ...more);
  const json = async (line: string) => JSON.parse((await quorate(`${line} -o JSON`)).out);
  const saved = (content: string | Buffer): string => {
    const path = join(folder, randomUUID());
    writeFileSync(path, content);
    return path;
  };

  for (const command of ['task submit --from', 'flow submit'])
    describe(command, () => {
      const submit = (content: string | Buffer, id: string = randomUUID()) => quorate(command, saved(content), '--id', id);
      const tasks = [
        { type: 'mail', payload: 'Jürgen, 5 €', requires: ['gpu'], delayMs: 300_000, attemptTimeoutMs: 60_000, maxAttempts: 2 },
        { type: 'mail' },
      ];
      const clean = tasks.map((task) => `${JSON.stringify(task)}\n`).join('');

      for (const [form, content] of Object.entries({
        'a byte-order mark': `\uFEFF${clean}`,
        'UTF-16': utf16(clean),
        'CR as line ends': clean.replaceAll('\n', '\r'),
        'an array': JSON.stringify(tasks, undefined, 2),
        'an object around the list': JSON.stringify({ name: 'Mails', tasks }),
        'empty fields': clean.replaceAll('{', '{"title":"","queue":null,'),
        'documents with the values of flags':
          'type: mail\npayload: Jürgen, 5 €\nrequires: gpu\ndelay: 5m\nattemptTimeout: 1m\nmax-attempts: "2"\n---\n- type: mail\n---\n',
      }))
        it(`reads the same tasks from a file with ${form}`, async () => {
          const id = randomUUID();
          await submit(clean, id);

          expect((await submit(content, id)).out).to.contain('submitted 0 tasks, 2 existed');
        });

      for (const [content, why] of [
        ['', 'is empty'],
        ['[]', 'has no tasks'],
        ['sku,name\n1,a\n', 'line 1 is a table (CSV)'],
        ['file 1.txt\nfile 2.txt\n', 'line 1 is plain text'],
        ['```json\n{"type":"t"}\n```', 'code fence'],
        ['{"type":"t"}\n{', 'line 2 is not JSON'],
        ['[{"type":"t"},', 'end with'],
        ['{"type":"t","payload":NaN}', 'JSON has no NaN'],
        ['[{"type":"t",\n"payload":1234567824702058496}]', 'line 2: the number 1234567824702058496'],
        ['{"type":"t","type":"u"}', '"type" twice'],
        ['- type: t\n  type: u', 'line 2: an object has the field type twice'],
        ['- { type: t, delay: 1s, delayMs: 5 }', 'delayMs twice'],
        ['- { type: t }\n- { type: t, delay: soon }', 'line 2: task 2 is not valid: delay is "soon"'],
        ...['01234', '1.10', '+4930123', '0x1F', '4021e17'].map((text) => [
          `- type: t\n  payload: ${text}`,
          `line 2: ${text} would be read as`,
        ]),
        ['- type: t\n  title: Fix bug #12', '#12 would be dropped'],
        ['- { type: t, payload: { say: Hello, world } }', 'world has no value'],
        ['- type: t\n  payload: {{ name }}', 'would be read as an object'],
        ['approval: person\nshared: &a { type: t }\ntasks: [*a]', 'has approval beside "tasks"'],
        ['{"queue":"q","tasks":[{"type":"t"}]}', 'has queue beside "tasks"'],
        ['- type: t\n  title: !urgent call', '!urgent'],
        ['['.repeat(100_000), 'limit of 128 levels'],
        [Buffer.from('{"type":"t"}\n{"type":"é"}', 'latin1'), 'is not text in UTF-8: line 2 has invalid bytes'],
        [Buffer.from('{"type":"t"}', 'utf16le'), 'line 1 has zero bytes'],
      ] as const)
        it(`refuses a file with: ${why}`, async () => {
          const { code, err } = await submit(content);

          expect(err).to.contain(why);
          expect(code).to.equal(2);
        });

      for (const [label, content] of Object.entries({
        'UTF-16BE': Buffer.from(clean, 'utf16le').swap16(),
        cp1252: Buffer.from(clean.replace('€', '\u0080'), 'latin1'),
        'windows-1250': Buffer.from(`\uFEFF${clean}`),
      }))
        it(`reads the same tasks by --encoding ${label}, unless the file has a mark`, async () => {
          const id = randomUUID();
          await submit(clean, id);

          expect((await quorate(command, saved(content), '--id', id, '--encoding', label)).out).to.contain('submitted 0 tasks, 2 existed');
        });

      const numbered = (count: number): string[] => Array.from({ length: count }, (_, at) => `{"type":"t","payload":${at}}`);
      for (const [change, before, after] of [
        ['a task is added at the top', '- type: a\n- type: b', '- type: new\n- type: a\n- type: b'],
        ['a task with an id is added above the only one', '- type: a', `- { id: x${randomUUID()}, type: new }\n- type: a`],
        ['an array gets a first task', '[{"type":"a"}]', '[{"type":"new"},{"type":"a"}]'],
        ['a task beyond the first request changes', numbered(510).join('\n'), numbered(512).with(505, '{"type":"new"}').join('\n')],
      ] as const)
        it(`submits nothing if ${change}`, async () => {
          const id = randomUUID();
          await submit(before, id);
          const newest = async () => (await (await fetch(`${local.base}/v1/tasks?order=newest&limit=1`)).json()) as object;
          const last = await newest();

          const { code, err } = await submit(after, id);

          expect([code, await newest()]).to.deep.equal([5, last]);
          expect(err).to.contain('no task was submitted');
        });

      it('submits a task that is added at the end', async () => {
        const id = randomUUID();
        await submit('- type: a', id);

        expect((await submit('- type: a\n- type: a', id)).out).to.contain('submitted 1 task, 1 existed');
      });

      it('takes a fraction as people write it, with one remark', async () => {
        const { code, err } = await submit('- { type: t, payload: { temperature: 1.0 } }\n'.repeat(2));

        expect([code, err.match(/line \d: 1\.0 would be read/g)]).to.deep.equal([0, ['line 1: 1.0 would be read']]);
      });

      it('names the line of each task that differs from the one with its id', async () => {
        const id = randomUUID();
        await submit('{"type":"a"}\n'.repeat(3), id);

        const { out, err } = await submit('{"type":"b"}\n{"type":"a"}\n{"type":"b"}\n{"type":"b"}', id);

        expect(out).to.equal('');
        expect(err.match(/line \d differs/g)).to.deep.equal(['line 1 differs', 'line 3 differs']);
      });
    });

  it('takes numbers as ids, keeps those of a payload, and knows tied tasks again', async () => {
    const file = saved('- { id: 17, type: t, priority: 2.0 }\n- { id: 18, type: t, after: 17, payload: [1e-5, 0.5, NO] }');

    const first = await quorate('flow submit', file);
    const again = await quorate('flow submit', file);

    expect([first.out.split(':')[0], again.out.split(':')[0]]).to.deep.equal(['submitted 2 tasks', 'submitted 0 tasks, 2 existed']);
    expect(await json('task get 18')).to.deep.include({ after: ['17'], payload: [1e-5, 0.5, 'NO'] });
  });

  it('names only the one of tied tasks that differs', async () => {
    const flow = (type: string) => quorate('flow submit', saved(`- { id: tied, type: t }\n- { id: tied-2, type: ${type}, after: tied }`));
    await flow('t');

    expect((await flow('u')).err.match(/line \d differs/g)).to.deep.equal(['line 2 differs']);
  });

  it('refuses a file that is far too large', async () => {
    const file = saved('');
    truncateSync(file, 300e6);

    for (const line of ['task submit --from', 'task submit t --payload', 'flow submit', 'kv put k'])
      expect((await quorate(line, `@${file}`)).err).to.match(/larger than the limit of \d+ MiB/);
  });

  it('decodes stdin, tokens, settings and a genesis', async () => {
    const genesis = join(folder, 'c/genesis.json');
    const node = join(folder, 'c/node-1');
    await quorate('cluster init --nodes 1 --dir', join(folder, 'c'));
    writeFileSync(join(node, 'node.toml'), utf16('name = "n1"\nzone = "süd"\nstore-check = 3600\n'));

    await within({ readStdin: async () => utf16('{"a":1}\n') }, 'task submit t --id piped --payload -');

    expect((await json('task get piped')).payload).to.deep.equal({ a: 1 });
    expect(readToken(saved(utf16('qt_a\n')))).to.equal('qt_a');
    const { out, err } = await quorate('config show --data-dir', node);
    expect(out).to.contain('süd');
    expect(err).to.contain('3600 is read as 3.6 s');
    expect(await readGenesis(saved(utf16(readFileSync(genesis, 'utf8'))))).to.deep.equal(await readGenesis(genesis));
  });

  it('verifies an exported log in UTF-16, and stops at the first wrong line of a long one', async () => {
    const path = join(folder, 'log.ndjson');
    await quorate('audit export', path);
    const log = readFileSync(path, 'utf8');

    expect((await quorate('audit verify', saved(utf16(`${log}\n`)))).out).to.contain('valid up to');
    expect((await quorate('audit verify', saved(log.replace('\n', '\nx'.repeat(200_000))))).err).to.contain('line 2, after entry');
  });

  it('lets the MCP bridge refuse a number that would change', async () => {
    const call = '{"jsonrpc":"2.0","id":7,"method":"tools/call","params":{"name":"finish","arguments":{"result":1234567824702058496}}}\n';

    const { out } = await within({ onStdinText: (take) => take(call), onStdinEnd: (end) => end() }, 'mcp');

    expect(out).to.contain('"id":7').and.to.contain('send it as a string');
  });

  it('says which line of a benchmark a plan leaves out', async () => {
    const file = saved('{"outstanding":1,"opsPerSecond":500}\n{"outstanding":8,}\n');

    expect((await quorate('plan --from', file)).err).to.contain('left out: {"outstanding":8,}');
  });

  it('changes no byte of a value in UTF-8, or of a secret', async () => {
    await quorate('kv put bytes', `@${saved('\uFEFFa\r\n')}`);

    expect((await quorate('kv get bytes')).out).to.equal('\uFEFFa\r\n');
    expect((await quorate('secret put s', `@${saved(utf16('a'))}`)).err).to.contain('is never converted');
  });

  it('converts values, payloads and prompts by --encoding, but no argument and nothing that is signed', async () => {
    const polish = (text: string): string => saved(Buffer.from(text.replace('Łódź', '\u00a3\u00f3d\u009f'), 'latin1'));
    const named = (line: string, ...more: string[]) => quorate(`${line} --encoding windows-1250`, ...more);

    const refused = await quorate('kv put city', `@${polish('Łódź')}`);
    await named('kv txn --put argument=Łódź', '--put', `city=@${polish('Łódź')}`);
    await named('task submit t --id city', '--payload', `@${polish('"Łódź"')}`, '--prompt', polish('Łódź?'));
    await named('task submit t --id cities', '--from', polish('Łódź'), '--prompt', saved('Gdzie leży {{payload}}?'));

    expect(refused).to.include({ code: 2 });
    expect(refused.err).to.contain('line 1').and.contain('save it as UTF-8').and.contain('--encoding windows-1252');
    expect([(await json('kv get city')).value, (await json('kv get argument')).value]).to.deep.equal(['Łódź', 'Łódź']);
    expect(await json('task get city')).to.include({ payload: 'Łódź', prompt: 'Łódź?' });
    expect(await json('task get cities-1')).to.include({ payload: 'Łódź' });
    expect(JSON.stringify(await json('batch get cities'))).to.contain('Gdzie leży');
    expect((await named('vote open web', '--payload', `@${polish('Łódź')}`)).err).to.contain('never converted');
    expect((await quorate('kv put k v --encoding klingon')).err).to.contain('Expected an encoding');
  });

  it('exports the prompt and the fields of rows by a filter, as by their ids', async () => {
    await quorate('task submit t --id asked --prompt Rate:{{payload}} --fields score:int --from', saved('a'));
    await quorate('task cancel --batch asked');

    const byFilter = JSON.parse((await quorate('history export --batch asked')).out);

    expect(byFilter).to.include({ prompt: 'Rate:{{payload}}' }).and.have.property('answerSchema');
    expect(byFilter).to.deep.equal(JSON.parse((await quorate('history export asked-1')).out));
  });

  describe('a schedule that exists', () => {
    const flags =
      '--tz Asia/Tokyo --type report --overlap queue --missed all --payload {"a":1} --prompt Rate:{{a}} --fields n:int --priority 0';

    it('keeps what `schedule set` does not name', async () => {
      const { nextAt: _, ...before } = await json(`schedule set kept @yearly ${flags}`);

      await quorate('schedule set kept @monthly --type report');
      await quorate('schedule set kept --title Report');

      expect(await json('schedule get kept')).to.deep.include({ ...before, cron: '@monthly', task: { ...before.task, title: 'Report' } });
      expect(await quorate('schedule set unknown @daily')).to.include({ code: 2 });
    });

    it('lets its tasks wait in line if it is to make up for all missed dates', async () => {
      expect(await json('schedule set all @yearly --type t --missed all')).to.include({ overlap: 'queue' });
      expect(await json('schedule set skips @yearly --type t --missed all --overlap skip')).to.include({ overlap: 'skip' });
    });

    it('compares the fields of its new schema', async () => {
      await quorate('schedule set agreed @yearly --type t --prompt Rate --race a,b --agree 2 --fields old:int');

      expect((await json('schedule set agreed --fields new:int')).task.agreeOn).to.deep.equal(['new']);
    });

    it('is written back as it was read, also under another name', async () => {
      const client = createClient({ endpoints: [local.base] });
      await quorate(`schedule set read @yearly ${flags}`);
      await quorate('schedule pause read');
      const read = await client.schedules.get('read');

      const written = [await client.schedules.set('read', { ...read, missed: 'none' }), await client.schedules.set('copy', read)];
      client.close();

      expect(written).to.deep.equal([
        { ...read, missed: 'none' },
        { ...read, name: 'copy' },
      ]);
    });
  });

  it('refuses flags that would have no effect', async () => {
    for (const line of [
      'task retry a --state cancelled',
      'vote open a --cert c.json',
      'vote evidence --genesis g.json',
      'task submit t --hidden',
    ])
      expect(await quorate(line), line).to.include({ code: 2 });
    expect(await quorate('task submit t --format text --header-line 1 --from', saved('a\nb'))).to.include({ code: 2 });
  });

  it('takes the settings of a queue as people type them', async () => {
    const typed = await json('queue set q --rate 100/min --max-waiting 10k --warn-at 80% --strategy Round-Robin');

    expect(typed).to.nested.include({ 'rate.count': 100, 'rate.perMs': 60_000, maxWaiting: 10_000, warnAt: 0.8, strategy: 'round-robin' });
  });

  it('joins repeated lists, and notes a dropped value and a missing unit', async () => {
    const { err } = await quorate('task submit t --id twice --requires a --requires b --title x --title y --deadline 3600 --delay 5ms');

    expect(await json('task get twice')).to.deep.include({ requires: ['a', 'b'], title: 'y' });
    expect(err).to.equal(
      '--title is given more than once; the last one counts\n--deadline 3600 is read as 3.6 s; write 3600s or 1h if you mean seconds\n',
    );
  });

  it('publishes each value of a repeated --set, and notes nothing', async () => {
    await quorate('agent register box --ttl 5m');

    const { err } = await quorate('agent heartbeat box --set a=1 --set b=2');

    expect(err).to.equal('');
    expect((await quorate('agent query --where a=1 --where b=2')).out).to.contain('box');
  });

  it('prints the same fields as lines as in one document', async () => {
    await quorate('task submit listed --payload 1 --after-failure Run');

    const { out } = await quorate('task list --type listed --state Pending -o ndjson');

    expect([JSON.parse(out)]).to.deep.equal((await json('task list --type listed')).items);
  });

  it('starts a task at a date, and knows it again later', async () => {
    const at = new Date(Date.now() + 86_400_000).toISOString();
    await quorate(`task submit t --id dated --at ${at}`);

    const again = await json(`task submit t --id dated --at ${at}`);

    expect(Date.parse(again.notBeforeAt)).to.be.closeTo(Date.parse(at), 60_000);
    expect((await quorate('task submit t --at 2020-01-01')).err).to.contain('is in the past');
  });

  it('takes the unique beginning of a drawn id', async () => {
    const { id: drawn } = await json('task submit t --approval person');
    const short = drawn.slice(0, 12);

    for (const line of ['task get', 'task tree', 'task output', 'dlq get', 'explain task', 'approve', 'task cancel', 'dlq retry']) {
      const { code, err } = await quorate(line, short);
      expect([code, err.split('\n')[0]], line).to.deep.equal([0, `${short} stands for task ${drawn}`]);
    }
    const { id } = await json('task submit t');
    await quorate(`task submit t --id later --after ${id.slice(0, 12)}`);
    expect((await json('task get later')).after).to.deep.equal([id]);
  });

  it('takes no beginning of a chosen id, and suggests the whole one', async () => {
    for (const [short, id] of [
      ['deploy', 'deployment-prod'],
      ['build', 'build-docs'],
      ['job-1', 'job-10'],
      ['facade', 'facade1234'],
    ] as const) {
      await quorate(`task submit t --id ${id} --approval person`);

      for (const line of ['approve', 'task wait', 'task get', 'task cancel', 'task rerun', 'history get', 'answer']) {
        const { code, err } = await quorate(line, short);
        expect([code, err.includes(`did you mean ${id}?`)], `${line} ${short}`).to.deep.equal([3, true]);
      }
      expect((await quorate('task submit t --after', short)).code).to.equal(3);
      expect((await json(`task get ${id}`)).state).to.equal('blocked');
    }
  });

  it('takes no beginning that two drawn ids share', async () => {
    for (const digit of ['0', '1']) await quorate(`task submit t --id ${'abcdef012345'.padEnd(32, digit)}`);

    expect((await quorate('task cancel abcdef012345')).err).to.contain('ambiguous');
  });

  it('knows `kv get --prefix`', async () => {
    for (const line of ['kv put app/a 1', 'kv put app/b 2', 'kv delete app/a']) await quorate(line);

    expect((await quorate('kv get --prefix app/')).out).to.match(/^KEY.*\napp\/b +\d+ +2\n$/);
  });

  for (const line of ['kv get red', 'kv watch red'])
    it(`escapes the value of \`${line}\` on a terminal, and not in a pipe`, async () => {
      await quorate('kv put red \u001b[31m');
      const printed = async (stdoutIsTerminal: boolean): Promise<unknown> => {
        const stop = new AbortController();
        await within({ stdoutIsTerminal, interrupt: stop.signal, out: (text) => stop.abort(text) }, line);
        return stop.signal.reason;
      };

      expect(await printed(true)).to.contain('\\u001b[31m');
      expect(await printed(false)).to.contain('\u001b[31m');
    });
});
