import type { Environment } from '../core/environment.ts';
import { shellWord } from '../core/text.ts';
import { originalBytes } from './inheritance.ts';
import { marking } from './process-family.ts';

// Only a shell can give a process its mark. These scripts let a shell become a command, and leave no other trace in it.

export interface Launch {
  readonly command: readonly string[];
  readonly env: Environment;
  readonly mark: number;
  /** The descriptor from which the shell reads its script. */
  readonly gate: number;
  readonly ignoresHangup: boolean;
}

/** The variables that dash, ash or bash set by themselves, or refuse to set. */
const shellsOwn =
  /^(?:_|(?:OLD)?PWD|SHLVL|IFS|PS\d|OPT(?:IND|ARG|ERR)|PPID|E?UID|GROUPS|LINENO|S?RANDOM|SECONDS|EPOCH\w+|HIST\w+|SHELLOPTS|BASH\w*|FUNCNAME|DIRSTACK|PIPESTATUS|POSIXLY_CORRECT|LANG|LC_\w+)=/;

const passesShell = (variable: string): boolean => /^[A-Za-z_]\w*=/.test(variable) && !shellsOwn.test(variable);

/** The shell's first script. It waits for the second, so the command never runs before the watchdog knows of it. */
export const waitingScript = ({ gate }: Launch): string => `eval "$(command -p cat <&${gate})"`;

/**
 * The second script, for a shell without variables. It is one block, so a part of it does nothing. `env` sets only the
 * variables that a shell would drop or change, because other users can see its arguments for a moment.
 */
export function launchScript({ command, env, mark, gate, ignoresHangup }: Launch): Buffer {
  const variables = originalBytes(
    'environ',
    Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`)),
  );
  // `env` would take the name of such a program for a variable.
  const program = [...(command[0]?.includes('=') === true ? ['nice', '-n', '0'] : []), ...originalBytes('cmdline', command)];
  const last = [...variables.filter((each) => !passesShell(each)), ...program];
  const lines = [
    `${marking(mark)} || { echo "quorate: the command doesn't begin, because \\\`ulimit -m\\\` can't mark its processes" >&2; exit 1; }`,
    ...(ignoresHangup ? ["trap '' HUP"] : []),
    ...variables.filter(passesShell).map((each) => `export ${shellWord(each)}`),
    `exec /usr/bin/env -u PWD -u OLDPWD -u SHLVL -u _ -- ${last.map(shellWord).join(' ')} ${gate}<&-`,
  ];
  return Buffer.from(`{\n${lines.join('\n')}\n}`, 'latin1');
}
