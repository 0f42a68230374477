import { versionWith } from '../../core/state-rules.ts';
import { excessOf, ruleTargets } from '../../tasks/rule.ts';
import { maxRuleSteps } from '../bounds.ts';
import { command } from '../command.ts';
import { optional, whole } from '../field.ts';
import { done, refused } from '../apply-context.ts';
import { rulesField } from '../work-fields.ts';

/** Replaces the rule table as a whole. With `ifVersion`, only if that is still its version. */
export const putRoutes = command({
  op: 'PutRoutes',
  number: 44,
  since: 3,
  fields: { rules: rulesField, ifVersion: optional(whole(0)) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  // Compiling regular expressions may take as long, and the steps of the next tasks depend on the new rules.
  steps: () => maxRuleSteps,
  check: 'none',
  apply({ rules: table, queues, index, version: stateVersion }, { rules, ifVersion }) {
    const { version } = table;
    if ((ifVersion ?? version) !== version) return refused('version_mismatch', `the rules have version ${version}`, { version });
    for (const rule of rules) {
      const unknown = ruleTargets(rule).find(({ queue }) => !queues.has(queue));
      if (unknown !== undefined) return refused('invalid_argument', `rule ${rule.id}: there is no queue ${unknown.queue}; create it first`);
    }
    // Earlier releases have taken such rules.
    const flaw = (stateVersion >= versionWith.boundedRules ? excessOf(rules) : undefined) ?? table.replace(rules, index);
    return flaw === undefined ? done : refused('invalid_argument', flaw);
  },
});
