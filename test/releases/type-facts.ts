import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { API, type Checker, type Signature, SignatureKind, SymbolFlags, type Type } from 'typescript/sync';
import { defined } from '../../src/core/assert.ts';
import type { Build } from '../support/build.ts';
import type { Fact } from './facts.ts';

/** The exports of a build's public entries with their signatures and fields, as the compiler sees them. */
export function typeFacts({ root, entries }: Build): readonly Fact[] {
  const files = Object.entries(entries).flatMap(([name, { types }]) =>
    name === './node' ? [] : { entry: `quorate${name.slice(1)}`, file: join(root, types) },
  );
  const cwd = mkdtempSync(join(tmpdir(), 'quorate-types-'));
  const config = join(cwd, 'tsconfig.json');
  const compilerOptions = { strict: true, module: 'nodenext', types: ['node'], typeRoots: [join(root, 'node_modules', '@types')] };
  writeFileSync(config, JSON.stringify({ compilerOptions, files: files.map(({ file }) => file) }));
  const api = new API({ cwd });
  try {
    const { checker, program } = defined(api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config), 'the project opens');
    const exported = files.flatMap(({ entry, file }) => {
      const module = defined(
        checker.getSymbolAtLocation(defined(program.getSourceFile(file), 'an entry is built')),
        'an entry is a module',
      );
      return checker.getExportsOfModule(module).flatMap((alias) => {
        const symbol = alias.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
        const value = symbol.flags & SymbolFlags.Value ? checker.getTypeOfSymbol(symbol) : undefined;
        const declared = symbol.flags & SymbolFlags.Type ? checker.getDeclaredTypeOfSymbol(symbol) : undefined;
        return [
          value && { entry, name: alias.name, type: value },
          declared && { entry, name: `type ${alias.name}`, type: declared },
        ].flatMap((each) => each ?? []);
      });
    });
    const walk = new TypeWalk(checker);
    for (const { entry, name, type } of exported) walk.describe(`signature ${entry} ${name}`, type);
    return [...exported.map(({ entry, name }): Fact => [`exports ${entry}`, name]), ...walk.facts];
  } finally {
    api.close();
    rmSync(cwd, { recursive: true });
  }
}

/** Deep enough for a field of a field of the argument of `client.tasks.submit`. */
const maxDepth = 5;
/** Types that a program gets from one call and only passes on to another. */
const handles = new Set(['Ed25519PrivateKey', 'NodeService', 'Surroundings']);

/** Describes types by their structure, because their names are the program's only if they are exported. */
class TypeWalk {
  readonly facts: Fact[] = [];
  readonly #checker: Checker;

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  describe(subject: string, type: Type): void {
    for (const form of this.#formsOf(subject, type, 0)) this.facts.push([subject, form]);
  }

  /** The alternatives of a type in a word each. The members of objects become facts of `subject`. */
  #formsOf(subject: string, type: Type | undefined, depth: number): readonly string[] {
    if (type === undefined) return [];
    if (type.isUnionType() || type.isIntersectionType()) return type.getTypes().flatMap((each) => this.#formsOf(subject, each, depth));
    if (!type.isObjectType()) return [type.isIntrinsicType() || type.isLiteralType() ? this.#checker.typeToString(type) : 'generic'];
    const { name = 'Array', flags = 0, declarations = [] } = type.getSymbol() ?? {};
    const isForeign =
      !name.startsWith('__') && declarations.every(({ path }) => path.includes('/node_modules/') || path.startsWith('bundled:'));
    if (isForeign) {
      if (depth > maxDepth) return [name];
      const [content] = type.isTypeReference() && type.getTarget() !== type ? this.#checker.getTypeArguments(type) : [];
      return content === undefined
        ? [name]
        : this.#formsOf(subject, content, depth + Number(name.endsWith('Array'))).map((form) => `${name.replace('Readonly', '')}<${form}>`);
    }
    if (handles.has(name) || (depth > 0 && flags & SymbolFlags.Class)) return [name];
    if (depth < maxDepth) this.#addMembers(subject, type, depth + 1);
    return ['object'];
  }

  #addMembers(subject: string, type: Type, depth: number): void {
    const checker = this.#checker;
    for (const kind of [SignatureKind.Call, SignatureKind.Construct])
      for (const signature of checker.getSignaturesOfType(type, kind)) this.#addCall(subject, signature, depth);
    for (const member of checker.getPropertiesOfType(type)) {
      const isInherited = member.declarations.some(({ path }) => path.includes('/node_modules/'));
      if (isInherited || /^(__|#|prototype$)/.test(member.name) || member.getJsDocTags(checker).some(({ name }) => name === 'internal'))
        continue;
      this.#add(subject, `.${member.name}`, checker.getTypeOfSymbol(member), depth);
    }
  }

  /** Arguments go by their position. The one after the last is `undefined`, so that it can't become required. */
  #addCall(subject: string, signature: Signature, depth: number): void {
    const checker = this.#checker;
    const types = signature.getParameters().map((parameter) => checker.getTypeOfSymbol(parameter));
    const rest = signature.hasRestParameter ? types.pop() : undefined;
    if (rest?.isTypeReference() === true) types.push(...checker.getTypeArguments(rest));
    for (const [i, type] of [...types, checker.getUndefinedType()].entries()) this.#add(subject, `(${i + 1})`, type, depth);
    this.#add(subject, '()', checker.getReturnTypeOfSignature(signature), depth);
  }

  #add(subject: string, member: string, type: Type | undefined, depth: number): void {
    for (const form of this.#formsOf(subject + member, type, depth)) this.facts.push([subject, `${member}: ${form}`]);
  }
}
