import type { RuleTester } from 'oxlint/plugins-dev';

// The project's own rules for oxlint. `.oxlintrc.json` loads this file.

type Rule = Parameters<RuleTester['run']>[1];
type Context = Parameters<NonNullable<Rule['create']>>[0];
type Visitor = ReturnType<NonNullable<Rule['create']>>;
type Assignment = Parameters<NonNullable<Visitor['AssignmentExpression']>>[0];
type Declarator = Parameters<NonNullable<Visitor['VariableDeclarator']>>[0];

/** Refuses `const [a, b] = [x, y]` and `[a, b] = [x, y]`, which pack several statements into one. A swap is allowed. */
export const noPackedTuple: Rule = {
  create(context: Context): Visitor {
    const check = (node: Assignment | Declarator, targets: Assignment['left'] | Declarator['id'], given: Declarator['init']): void => {
      const values = given?.type === 'TSAsExpression' ? given.expression : given;
      if (targets.type !== 'ArrayPattern' || values?.type !== 'ArrayExpression') return;
      // With a spread, the pattern picks items from a real list.
      if (values.elements.some((value) => value?.type === 'SpreadElement')) return;
      const targetTexts = targets.elements.map((target) => target && context.sourceCode.getText(target));
      const valueTexts = values.elements.map((value) => value && context.sourceCode.getText(value));
      const isSwap = targetTexts.length === 2 && targetTexts[0] === valueTexts[1] && targetTexts[1] === valueTexts[0];
      if (!isSwap) context.report({ node, message: 'Write one declaration or assignment to a line.' });
    };
    return {
      VariableDeclarator: (node) => check(node, node.id, node.init),
      AssignmentExpression: (node) => check(node, node.left, node.right),
    };
  },
};

interface Plugin {
  readonly meta: { readonly name: string };
  readonly rules: Readonly<Record<string, Rule>>;
}

const plugin: Plugin = { meta: { name: 'quorate' }, rules: { 'no-packed-tuple': noPackedTuple } };

export default plugin;
