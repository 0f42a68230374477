import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import type { Environment } from '../../src/core/environment.ts';
import { readIfThere } from '../../src/storage/files.ts';
import type { Context } from '../cli/context.ts';
import { exitCodes } from '../cli/errors.ts';
import { homeIn } from './home.ts';

/** How a system's service manager runs `quorate up` for this user. */
export interface UserService {
  readonly path: string;
  readonly text: string;
  /** The parts of the text that name the program and the home folder. */
  readonly paths: readonly string[];
  /** Commands that put the file into effect, and that end its effect. None of them stops what is running. */
  readonly enable: readonly (readonly string[])[];
  readonly disable: readonly (readonly string[])[];
  /** The command after which the service starts without a login, if the system has one. */
  readonly linger?: readonly string[];
}

/** The node needs them for notifications and traces. */
const proxyVariables = ['https_proxy', 'all_proxy', 'no_proxy'].flatMap((name) => [name, name.toUpperCase()]);

/** `program` is Node.js and the executable, because a service doesn't have the user's PATH. */
export function userServiceOf(platform: string, program: readonly string[], env: Environment): UserService {
  const variables = ['HOME', 'PATH', 'XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_STATE_HOME', ...proxyVariables].flatMap(
    (name): Variable[] => {
      const value = env[name];
      return value ? [[name, value]] : [];
    },
  );
  return (platform === 'darwin' ? launchdService : systemdService)(program, variables, env);
}

/** The real path, because version managers put links into folders that end with the shell. */
export const ownService = async ({ executable, env }: Context): Promise<UserService> =>
  userServiceOf(process.platform, [process.execPath, await realpath(executable)], env);

/** Whether the installed file starts the same program in the same home folder. Undefined if none is installed. */
export async function serviceFits({ path, paths }: UserService): Promise<boolean | undefined> {
  const text = await readIfThere(path);
  return text === undefined ? undefined : paths.every((part) => text.includes(part));
}

type Variable = readonly [name: string, value: string];

/** systemd.syntax(7) reads the escapes of JSON. `%` begins a specifier, also in quotes. */
const unitWord = (text: string): string => (/^[\w/.:=@-]+$/.test(text) ? text : JSON.stringify(text).replaceAll('%', '%%'));

function systemdService(
  program: readonly string[],
  variables: readonly Variable[],
  { HOME: home = '', XDG_CONFIG_HOME: config }: Environment,
): UserService {
  // `$` begins a variable in the arguments of a command, but not in its first word.
  const command = program.map((word, at) => unitWord(at === 0 ? word : word.replaceAll('$', () => '$$'))).join(' ');
  const text = `[Unit]
Description=Quorate: this machine's node and workers

[Service]
Type=oneshot
RemainAfterExit=yes
${variables.map((pair) => `Environment=${unitWord(pair.join('='))}`).join('\n')}
ExecStart=${command} up
ExecStop=${command} down
# A worker that fails to start must not take the node and the other workers with it.
SuccessExitStatus=${exitCodes.unhealthy}
# The same holds for a task's command that runs out of memory.
OOMPolicy=continue
Restart=on-failure
RestartSec=10

[Install]
WantedBy=default.target
`;
  const systemctl = ['systemctl', '--user'];
  return {
    path: join(config || join(home, '.config'), 'systemd', 'user', 'quorate.service'),
    text,
    paths: [`ExecStart=${command} up\n`, ...(home === '' ? [] : [`Environment=${unitWord(`HOME=${home}`)}\n`])],
    enable: [
      [...systemctl, 'daemon-reload'],
      [...systemctl, 'enable', 'quorate.service'],
    ],
    disable: [[...systemctl, 'disable', 'quorate.service']],
    linger: ['loginctl', '--no-ask-password', 'enable-linger', String(process.getuid?.())],
  };
}

const plistString = (text: string): string => `<string>${text.replaceAll(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`)}</string>`;

/** launchd reads the folder at each login, so it needs no command. */
function launchdService(program: readonly string[], variables: readonly Variable[], env: Environment): UserService {
  const text = `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key><string>quorate</string>
  <key>ProgramArguments</key><array>${[...program, 'up'].map(plistString).join('')}</array>
  <key>EnvironmentVariables</key><dict>${variables.map(([name, value]) => `<key>${name}</key>${plistString(value)}`).join('')}</dict>
  <key>StandardErrorPath</key>${plistString(join(homeIn(env), 'service.log'))}
  <key>RunAtLoad</key><true/>
  <key>AbandonProcessGroup</key><true/>
</dict>
</plist>
`;
  const home = env['HOME'] ?? '';
  const paths = [program.map(plistString).join(''), plistString(home)];
  return { path: join(home, 'Library', 'LaunchAgents', 'quorate.plist'), text, paths, enable: [], disable: [] };
}
