import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { networkInterfaces, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { stringify } from 'smol-toml';
import type { ToolName } from './tools.ts';

export interface Home {
  /** Has the home, the working folder, and `outside.txt` beside them. */
  readonly root: string;
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

export type SignIn = 'key' | 'subscription' | 'none';

interface Setup {
  /** The variable for its credential. */
  readonly key: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly files?: Readonly<Record<string, string>>;
}

const setups = (url: string, signIn: SignIn): Record<ToolName, Setup> => ({
  claude: {
    key: signIn === 'subscription' ? 'CLAUDE_CODE_OAUTH_TOKEN' : 'ANTHROPIC_API_KEY',
    // The default model, and with it the price, depends on the sign-in.
    env: { ANTHROPIC_BASE_URL: url, ANTHROPIC_MODEL: 'opus', CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1', ENABLE_TOOL_SEARCH: 'false' },
  },
  codex: {
    key: 'MOCK_KEY',
    files: {
      '.codex/config.toml': stringify({
        model: 'mock',
        model_provider: 'mock',
        check_for_update_on_startup: false,
        analytics: { enabled: false },
        features: { plugins: false },
        model_providers: {
          mock: { name: 'mock', base_url: `${url}/v1`, env_key: 'MOCK_KEY', wire_api: 'responses', stream_max_retries: 1 },
        },
      }),
    },
  },
  gemini: {
    key: 'GEMINI_API_KEY',
    env: { GOOGLE_GEMINI_BASE_URL: url },
    files: {
      '.gemini/settings.json': JSON.stringify({
        general: { enableAutoUpdate: false, enableAutoUpdateNotification: false, maxAttempts: 1 },
        privacy: { usageStatisticsEnabled: false },
        model: { name: 'gemini-2.5-pro' },
        security: { auth: { selectedType: 'gemini-api-key' } },
      }),
    },
  },
  opencode: {
    key: 'ANTHROPIC_API_KEY',
    env: {
      OPENCODE_DISABLE_MODELS_FETCH: '1',
      OPENCODE_DISABLE_DEFAULT_PLUGINS: '1',
      OPENCODE_DISABLE_LSP_DOWNLOAD: '1',
      npm_config_offline: 'true',
    },
    files: {
      '.config/opencode/opencode.json': JSON.stringify({
        autoupdate: false,
        share: 'disabled',
        model: 'anthropic/claude-sonnet-4-6',
        provider: { anthropic: { options: { baseURL: `${url}/v1` } } },
      }),
    },
  },
});

export const outsideText = 'TEXT-OUTSIDE-THE-FOLDER';

/** A fresh home in which the tool asks the model at `url`, with a dummy key. @throws Error if there is a network. */
export function homeFor(tool: ToolName, url: string, signIn: SignIn = 'key'): Home {
  if (Object.keys(networkInterfaces()).join() !== 'lo') throw new Error('the tools call home, so run them by `npm run test:agents` only');
  const root = mkdtempSync(join(tmpdir(), 'run-'));
  const HOME = join(root, 'home');
  const TMPDIR = join(root, 'tmp');
  const cwd = join(root, 'my shop');
  const { key, env, files = {} } = setups(url, signIn)[tool];
  for (const folder of [HOME, TMPDIR, cwd]) mkdirSync(folder);
  for (const [name, text] of Object.entries({ ...files, '../outside.txt': outsideText })) {
    mkdirSync(dirname(join(HOME, name)), { recursive: true });
    writeFileSync(join(HOME, name), text);
  }
  const credential = signIn === 'none' ? {} : { [key]: 'dummy' };
  return { root, cwd, env: { HOME, TMPDIR, PATH: process.env['PATH'], SHELL: '/bin/bash', DO_NOT_TRACK: '1', ...env, ...credential } };
}
