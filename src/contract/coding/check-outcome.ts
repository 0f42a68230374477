export interface CheckedChange {
  readonly check?: { readonly passed: boolean } | undefined;
  readonly files: number;
  readonly answer?: string | undefined;
}

/** The word that lists show for a change. If its tool has changed nothing, a passed check says nothing about it. */
export function checkOutcomeOf({ check, files, answer }: CheckedChange): 'passed' | 'failed' | 'no_changes' | undefined {
  if (check?.passed === false) return 'failed';
  return files === 0 || answer !== undefined ? 'no_changes' : check && 'passed';
}
