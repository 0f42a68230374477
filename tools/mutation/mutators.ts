// The kinds of small bugs: most of Stryker's, and three that it lacks.

/** The fields of Babel's syntax tree that are used here. */
export interface SyntaxNode {
  readonly type: string;
  readonly loc?: { readonly start: { readonly line: number; readonly column: number } };
  readonly start?: number;
  readonly end?: number;
  readonly value?: unknown;
  readonly operator?: string;
  readonly test?: SyntaxNode;
  readonly argument?: SyntaxNode | null;
  readonly expression?: { readonly callee?: SyntaxNode };
  readonly comments?: readonly { readonly value: string }[];
}

export interface SyntaxPath {
  readonly node: SyntaxNode;
  readonly parent: SyntaxNode;
  readonly parentPath: SyntaxPath | null;
  readonly key: unknown;
}

export interface Mutator {
  readonly name: string;
  mutate(path: SyntaxPath, context: unknown): Iterable<SyntaxNode>;
}

/**
 * Stryker's mutators that are left out. The compiler refuses most bugs of the first four, and the other strings are
 * messages. `statement` covers those of the last two.
 */
const unused = new Set(['StringLiteral', 'ObjectLiteral', 'ArrayDeclaration', 'OptionalChaining', 'BlockStatement', 'CallExpression']);

const number: Mutator = {
  name: 'Number',
  *mutate({ node, key }) {
    if (node.type === 'NumericLiteral' && key !== 'key') yield { type: 'NumericLiteral', value: Number(node.value) + 1 };
  },
};

const statement: Mutator = {
  name: 'Statement',
  *mutate({ node }) {
    const isEffect = node.type === 'ExpressionStatement' && node.expression?.callee?.type !== 'Super';
    const isJump = /^(Break|Continue|Throw)Statement$/.test(node.type) || (node.type === 'ReturnStatement' && node.argument === null);
    if (isEffect || isJump) yield { type: 'EmptyStatement' };
  },
};

const truth = (value: boolean): SyntaxNode => ({ type: 'BooleanLiteral', value });

/** Stryker drops a part of a condition only if that part is a comparison. This drops calls and flags too. */
const condition: Mutator = {
  name: 'Condition',
  *mutate({ node, parent, key }) {
    if (node.type === 'LogicalExpression' || /^([<>]=?|[!=]==?)$/.test(node.operator ?? '')) return;
    if (parent.type === 'ConditionalExpression' && key === 'test') yield* [truth(true), truth(false)];
    if (parent.type === 'LogicalExpression' && parent.operator !== '??') yield truth(parent.operator === '&&');
  },
};

export const mutatorsFrom = (strykers: readonly Mutator[]): Mutator[] => [
  ...strykers.filter(({ name }) => !unused.has(name)),
  number,
  statement,
  condition,
];
