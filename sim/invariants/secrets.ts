import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import type { Secrets } from '../../src/state/secrets.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

/**
 * A deleted secret is on no node until it is stored again, whatever shares, approvals and replacements of its old value
 * are still in flight (docs/cli.md, "secret delete").
 */
export class DeletedSecretsAreGone implements Invariant {
  readonly name = 'deleted-secrets-are-gone';
  readonly #secretsOf: (node: NodeId) => Secrets | undefined;
  /** The secret doesn't exist for `from <= index < until`. */
  readonly #gaps: { readonly secret: string; readonly from: LogIndex; until: LogIndex }[] = [];

  constructor(secretsOf: (node: NodeId) => Secrets | undefined) {
    this.#secretsOf = secretsOf;
  }

  onCommand({ id }: NodeView, { index, command: { command }, result, isFirst }: AppliedCommand): void {
    if (isFirst && result.index === index) {
      const isDone = result.ok || result.failure.code === 'not_found';
      if (command.op === 'DeleteSecret' && isDone) this.#gaps.push({ secret: command.name, from: index, until: Infinity });
      if (command.op === 'SealSecret' && result.ok && command.after === 0)
        for (const gap of this.#gaps) if (gap.secret === command.name && gap.from < index) gap.until = Math.min(gap.until, index);
    }
    for (const { secret, from, until } of this.#gaps)
      if (from <= index && index < until)
        hold(this.#secretsOf(id)?.get(secret) === undefined, this.name, () => `${id} has ${secret} at ${index}; it was deleted at ${from}`);
  }
}
