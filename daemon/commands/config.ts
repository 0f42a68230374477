import { resolve } from 'node:path';
import type { Command } from 'commander';
import { durationText } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { openSession, printerOf } from '../cli/session.ts';

// Imported on demand, because they load a whole node, which other commands don't need.
const settings = () => Promise.all([import('../node/config.ts'), import('../node/start-daemon.ts'), import('../node/genesis.ts')]);

interface DirFlags {
  readonly dataDir?: string;
}

const dataDirFlag = ['--data-dir <dir>', "the node's data directory (env QUORATE_DATA_DIR)"] as const;

/** `config check`, `show`: the settings of a node, or of client commands. */
export function addConfigCommands(program: Command, context: Context): void {
  const config = program.command('config').description('check and show settings');

  config
    .command('check')
    .description('check the settings and the genesis of a node without starting it')
    .option(...dataDirFlag)
    .addHelpText('after', example('quorate config check --data-dir cluster/node-1'))
    .action(async ({ dataDir = context.env['QUORATE_DATA_DIR'] }: DirFlags, command: Command) => {
      if (dataDir === undefined) throw usageError('no data directory is given', 'set --data-dir or QUORATE_DATA_DIR');
      const { file, keys } = await read(dataDir, context);
      const [{ settingsOf }, { checkClosed }, { readGenesis }] = await settings();
      checkClosed(settingsOf(keys));
      const genesis = resolve(dataDir, keys.genesis);
      await readGenesis(genesis);
      printerOf(command, context).value({ valid: true, file, genesis }, () => `${file} and ${genesis} are valid`);
    });

  config
    .command('show')
    .description('show the settings of a node, or of client commands, and where each value comes from')
    .option(...dataDirFlag)
    .addHelpText('after', example('quorate config show --data-dir cluster/node-1'))
    .action(async ({ dataDir = context.env['QUORATE_DATA_DIR'] }: DirFlags, command: Command) => {
      const items = dataDir === undefined ? ofClient(command, context) : await ofNode(dataDir, context);
      printerOf(command, context).rows({ items }, items, ['KEY', 'VALUE', 'FROM'], ({ key, value, from }) => [
        key,
        value === undefined ? '-' : String(value),
        from,
      ]);
    });
}

interface Setting {
  readonly key: string;
  readonly value: string | number | boolean | undefined;
  readonly from: string;
}

async function ofNode(dataDir: string, context: Context): Promise<readonly Setting[]> {
  const { keys, origins } = await read(dataDir, context);
  const { isNodeKey, shownKeys, written } = await import('../node/keys.ts');
  return Object.entries(shownKeys(keys)).map(([key, value]) => ({
    key,
    value: isNodeKey(key) ? written(key, value) : value,
    from: origins.get(key)?.replace(/^\S+ in /, '') ?? 'default',
  }));
}

/** Hides the token, because users show their settings to others. */
function ofClient(command: Command, context: Context): readonly Setting[] {
  const { endpoints, token, timeoutMs, consistency = 'linearizable', format, origins } = openSession(command, context).settings;
  const values = {
    endpoints: endpoints.join(','),
    token: token === undefined ? undefined : '(set)',
    timeout: durationText(timeoutMs),
    consistency,
    output: format,
  };
  return Object.entries(values).map(([key, value]) => ({ key, value, from: origins[key] ?? 'default' }));
}

/** Reads the settings as `quorate start` does. */
async function read(dataDir: string, { env, err }: Context) {
  const [{ keysWithOrigins }, { readNodeToml }] = await settings();
  const file = await readNodeToml(dataDir);
  return { file: file?.path, ...keysWithOrigins({ file, env, err, flags: {} }) };
}
