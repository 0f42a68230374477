import type { Environment } from '../../core/environment.ts';
import type { Repository } from '../git/repository.ts';
import { runBounded } from '../../process/bounded-run.ts';

const timeoutMs = 10_000;

/** The host name that the configuration of ssh has for a host. `ssh -G` prints it, and connects nowhere (ssh(1)). */
export async function hostBehind(alias: string, { git, root }: Repository, env: Environment): Promise<string | undefined> {
  // The order is git's.
  const ssh = env['GIT_SSH_COMMAND'] || (await git.ask(['config', '--get', 'core.sshCommand'])) || '"${GIT_SSH:-ssh}"';
  const command = ['sh', '-c', `${ssh} "$@"`, 'ssh', '-G', alias];
  const { ended } = await runBounded({ command, stdin: '', env, cwd: root, timeoutMs, leftovers: 'end' });
  return ended?.exit === 0 ? /^hostname (\w[\w.-]*)$/m.exec(ended.stdout.bytes.toString())?.[1] : undefined;
}
