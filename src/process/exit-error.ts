import { stripVTControlCharacters } from 'node:util';
import type { Printed } from './subprocess.ts';

/** An exit code or the name of a signal, and the end of stderr. */
export interface Exit {
  readonly exit: number | string;
  readonly stderr: Printed | undefined;
}

export const exitText = (exit: Exit['exit']): string => (typeof exit === 'number' ? `exit ${exit}` : `exit by signal ${exit}`);

/** A command has ended with another exit code than 0. */
export class ExitError extends Error {
  /** Such as "exit 3". */
  readonly exit: string;

  constructor({ exit, stderr }: Exit, taskId: string) {
    const { bytes = Buffer.of(), droppedBytes = 0 } = stderr ?? {};
    const how = exitText(exit);
    const cut = droppedBytes === 0 ? '' : `[${droppedBytes} bytes of stderr are cut; \`quorate task output ${taskId}\` has more] `;
    const said = `${cut}${stripVTControlCharacters(bytes.toString('utf8')).trim()}`;
    super(said === '' ? how : `${how}: ${said}`);
    this.exit = how;
  }
}
