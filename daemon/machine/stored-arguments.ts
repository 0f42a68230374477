// A worker's plan has its arguments as the user typed them. Releases up to 1.4.0 also took `worker`, `worker run` and
// `worker start` for `agent run`, and `--ttl-ms` for `--ttl`.

/** The options of `quorate` itself that take a value. They may stand before the command, and before its verb. */
const takesValue = /^(-o|--(output|endpoints|context|token|ca|timeout|consistency|max-age|cell|encoding))$/;

/** The arguments of a stored plan, with today's names. */
export function presentArguments(stored: readonly string[]): string[] {
  const end = stored.includes('--') ? stored.indexOf('--') : stored.length;
  const own = stored.slice(0, end).map((arg) => arg.replace(/^--ttl-ms(?=$|=)/, '--ttl'));
  return [...withAgentRun(own), ...stored.slice(end)];
}

function withAgentRun(args: readonly string[]): readonly string[] {
  const wordAfter = (place: number): number =>
    args.findIndex((arg, at) => at > place && !arg.startsWith('-') && !takesValue.test(args[at - 1] ?? ''));
  const command = wordAfter(-1);
  if (args[command] !== 'worker') return args;
  const next = wordAfter(command);
  // After a flag of the worker, as in `worker --id run`, the word is that flag's value.
  const isValue = args.slice(command + 1, next).some(isWorkersFlag);
  const rest = /^(run|start)$/.test(args[next] ?? '') && !isValue ? args.toSpliced(next, 1) : args;
  return rest.toSpliced(command, 1, 'agent', 'run');
}

const isWorkersFlag = (arg: string): boolean =>
  arg.startsWith('--') && arg !== '--no-learn-voters' && !takesValue.test(arg.replace(/=.*/s, ''));
