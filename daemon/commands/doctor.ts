import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import type { Context } from '../cli/context.ts';
import { exitCodes, interrupted } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { isOfThisMachine } from '../cli/operator-token.ts';
import { openSession, type Session } from '../cli/session.ts';
import { type Check, failOn } from '../doctor/cluster-checks.ts';
import { runtimeCheck } from '../doctor/runtime-check.ts';
import { examineCluster } from '../doctor/examination.ts';
import { installationChecks } from '../machine/installation-checks.ts';
import type { Printer } from '../cli/output.ts';

// Loads a whole node, which only --data-dir needs.
const machine = () => import('../doctor/machine-checks.ts');

/** `doctor`: checks a cluster and a local node, and says how to repair what fails. */
export function addDoctorCommand(program: Command, context: Context): void {
  program
    .command('doctor')
    .description('check the cluster, and with --data-dir a local node; exit 8 if something is wrong')
    .option('--data-dir <dir>', "a node's data directory (env QUORATE_DATA_DIR)")
    .addHelpText('after', example('quorate doctor --data-dir /var/lib/quorate'))
    .action(async (flags: { readonly dataDir?: string }, command: Command) => {
      const session = openSession(command, context);
      const dataDir = flags.dataDir ?? nodeOfVariable(session);
      const checks = [
        runtimeCheck(),
        ...(await installationChecks(context)),
        ...(dataDir === undefined ? [] : await (await machine()).nodeChecks(dataDir, context.env, session)),
        ...(await examineCluster(session)),
      ];
      // A check that gets no answer is left out or passes.
      if (context.interrupt.aborted) throw interrupted();
      showChecks(session.printer, checks);
      failOn(checks, exitCodes.unhealthy);
    });
}

/** The image sets QUORATE_DATA_DIR in every container, also in one without a node that asks a cluster elsewhere. */
function nodeOfVariable({ context, settings }: Session): string | undefined {
  const dataDir = context.env['QUORATE_DATA_DIR'] || undefined;
  if (dataDir === undefined || ['node.toml', 'key'].some((name) => existsSync(join(dataDir, name)))) return dataDir;
  return settings.endpoints.some(isOfThisMachine) ? dataDir : undefined;
}

function showChecks(printer: Printer, checks: readonly Check[]): void {
  const answer = { ok: checks.every(({ ok }) => ok), checks: checks.map(({ exitCode: _exitCode, ...check }) => check) };
  const { colors } = printer;
  printer.rows(answer, checks, ['', 'CHECK', 'FOUND', 'WHAT TO DO'], ({ ok, name, detail, next = '' }) => [
    ok ? colors.green('ok') : colors.red('no'),
    name,
    detail,
    ok ? '' : next,
  ]);
}
