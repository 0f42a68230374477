/** A command line without its `--token`, and that token. All users can read the command line of a process. */
export function takeToken(given: readonly string[]): { readonly args: readonly string[]; readonly token: string | undefined } {
  const args: string[] = [];
  let token: string | undefined;
  const rest = given.values();
  for (const arg of rest) {
    if (arg === '--') args.push(arg, ...rest);
    else if (arg === '--token') token = rest.next().value;
    else if (arg.startsWith('--token=')) token = arg.slice('--token='.length);
    else args.push(arg);
  }
  return { args, token };
}
