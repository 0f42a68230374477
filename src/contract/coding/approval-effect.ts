interface AwaitedChange {
  readonly landsOn?: readonly { readonly onto: string; readonly pullRequest: boolean }[] | undefined;
}

/** Returns for example `on main, as soon as it is approved`. Undefined unless a landing waits for the change. */
export function approvalEffectOf({ landsOn }: AwaitedChange): string | undefined {
  const places = landsOn?.map(({ onto, pullRequest }) => (pullRequest ? `in a pull request for ${onto}` : `on ${onto}`));
  return places && `${[...new Set(places)].join(' and ')}, as soon as it is approved`;
}
