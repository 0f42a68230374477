import { execFile } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { done } from '../support/coding-tools/cases.ts';
import { type Home, homeFor } from '../support/coding-tools/home.ts';
import { type Model, startModel } from '../support/coding-tools/model.ts';
import { json, post, until } from '../support/polling.ts';
import { executable } from '../support/processes/executable.ts';

type Call = readonly [tool: string, input?: object];

const headless = {
  claude: ['-p', '--output-format', 'stream-json', '--verbose', '--allowedTools', 'mcp__quorate,mcp__plugin_quorate_quorate'],
  // Otherwise it doesn't wait for a server that starts slowly.
  codex: ['exec', '--json', '--skip-git-repo-check', '-c', 'mcp_servers.quorate.required=true'],
};
const plugin = ['--plugin-dir', join(executable, '../../plugin')];
const joining: Call = ['join', { capabilities: [] }];
const working: Call[] = [joining, ['take_work'], ['finish', { work: 'w', outcome: 'done', result: 'fixed' }]];

/** Codex puts a header before the JSON. */
const dataIn = (result = '{}') => JSON.parse(result.slice(result.indexOf('{'), result.lastIndexOf('}') + 1)) as Record<string, unknown>;

for (const tool of ['claude', 'codex'] as const)
  describe(`MCP in ${tool}`, () => {
    let node: LocalNode;
    let model: Model;
    let home: Home;
    let calls: readonly Call[];
    beforeEach(async () => {
      node = await localNode();
      model = await startModel(({ results }) => {
        const [name, input] = calls[results.length] ?? [];
        return name === undefined ? done : { calls: { [name]: { ...input, me: dataIn(results[0])['me'] } } };
      });
      home = homeFor(tool, model.url);
    });
    afterEach(async () => {
      model.close();
      await node.stop();
    });

    const start = (program: string, ...args: string[]) => promisify(execFile)(program, args, { ...home, maxBuffer: 2 ** 26 });
    const install = (...flags: string[]) => start(process.execPath, executable, 'mcp', 'install', tool, ...flags);
    const submit = (payload = 'Fix it.') => post(`${node.base}/v1/tasks`, { id: 'w', type: 'code', payload });

    /** Runs the tool to its end while the model makes these calls. Returns the results as the model got them. */
    async function session(wanted: readonly Call[], ...args: string[]) {
      calls = wanted;
      const running = start(tool, ...headless[tool], ...args);
      running.child.stdin?.end('Work.');
      await running;
      return model.heard.at(-1)?.results.map((each) => dataIn(each)) ?? [];
    }

    for (const flags of [[], ['--http'], ['--project']])
      it(`does work after ${['mcp install', ...flags].join(' ')}`, async () => {
        const { stderr } = await install('--endpoints', node.base, ...flags);
        if (stderr.includes('trust the folder'))
          appendFileSync(join(home.root, 'home/.codex/config.toml'), `\n[projects."${home.cwd}"]\ntrust_level = "trusted"\n`);
        await submit();

        await session(working);

        expect(await json(`${node.base}/v1/tasks/w`)).to.include({ state: 'succeeded', result: 'fixed' });
      });

    it('passes variables to the bridge, and the sentence of a result to the model', async () => {
      await install();
      Object.assign(home.env, { QUORATE_ENDPOINTS: node.base, QUORATE_AGENT: 'ada' });

      const [, again] = await session([joining, ['join', { capabilities: ['more'] }]]);

      expect(again?.['summary']).to.contain('You joined as ada').and.contain('reservations that you had have ended');
    });

    it('gives the model all of a long payload, in parts', async () => {
      const payload = Array.from({ length: 2000 }, (_, line) => `Line ${line} of the "specification".\n`).join('');
      await install('--endpoints', node.base);
      await submit(payload);

      const [, first, ...parts] = await session([joining, ...Array.from({ length: 9 }, (_, part): Call => ['take_work', { part }])]);

      expect(first).to.deep.include({ omitted: ['work.payload'], parts: 8 });
      expect(parts.map(({ text }) => text).join('')).to.equal(payload);
    });

    if (tool !== 'claude') return;

    it('ends under -p with the plugin', async () => {
      home.env['QUORATE_ENDPOINTS'] = node.base;
      await submit();

      expect((await session(working, ...plugin)).at(-1)).to.include({ state: 'succeeded' });
    });

    it('is woken by the plugin while its session is open', async () => {
      home.env['QUORATE_ENDPOINTS'] = node.base;
      calls = [joining];
      const running = start(tool, ...headless[tool], ...plugin, '--input-format', 'stream-json');
      running.child.stdin?.write(`${JSON.stringify({ type: 'user', message: { role: 'user', content: 'Work.' } })}\n`);
      await until('the join', () => model.heard.at(-1)?.results[0]);

      await submit();
      const news = await until('the news', () => model.heard.at(-1)?.prompts.find((each) => each.includes('is yours')));
      running.child.kill();
      await Promise.allSettled([running]);

      expect(news).to.contain('Work w (code) is yours');
    });
  });
