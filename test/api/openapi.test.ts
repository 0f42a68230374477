import { expect } from 'chai';
import { json } from '../support/polling.ts';
import { localNode } from '../support/api/local-node.ts';

type Json = Readonly<Record<string, unknown>>;
const objectOf = (value: unknown): Json => (typeof value === 'object' && value !== null ? { ...value } : {});
const entriesOf = (value: unknown) => Object.entries(objectOf(value));

/** The places of a schema for which a generator can only write `unknown`, `Any` or a map of them. */
function untyped(schema: unknown, place: string): string[] {
  const { $ref, type, properties, items, prefixItems, additionalProperties: others, anyOf, oneOf, allOf } = objectOf(schema);
  const options = anyOf ?? oneOf ?? allOf ?? prefixItems;
  if ($ref !== undefined) return [];
  if (options !== undefined) return entriesOf(options).flatMap(([, option]) => untyped(option, place));
  if (type === 'array') return untyped(items, `${place}[]`);
  if (type !== 'object') return type === undefined ? [place] : [];
  const inFields = entriesOf(properties).flatMap(([name, field]) => untyped(field, `${place}.${name}`));
  return properties !== undefined && others === undefined ? inFields : [...inFields, ...untyped(others, `${place}.*`)];
}

describe('api: a client that is generated from /openapi.json', () => {
  it('has a type for every field of every answer, but for the JSON of users and five open objects', async () => {
    const node = await localNode();
    const { paths, components } = (await json(`${node.base}/openapi.json`)) ?? {};
    await node.stop();
    // The clients of these protocols have types of their own.
    const own = entriesOf(paths).filter(([path]) => !/^\/(mcp|a2a|\.well-known)/.test(path));
    const successes = own.flatMap(([path, methods]) =>
      entriesOf(methods).map(([method, operation]) => ({
        place: `${method} ${path} `,
        contents: entriesOf(objectOf(operation)['responses']).flatMap(([, answer]) => entriesOf(objectOf(answer)['content'])),
      })),
    );

    const found = [
      ...successes.flatMap(({ place, contents }) => contents.flatMap(([, content]) => untyped(objectOf(content)['schema'], place))),
      ...entriesOf(objectOf(components)['schemas']).flatMap(([name, schema]) => untyped(schema, name)),
    ];

    expect(successes.filter(({ contents }) => contents.length === 0)).to.deep.equal([]);
    expect(
      found.filter(
        (place) => !/\.(payload|answerSchema\.\*|result|message|data|saved)$|(steps|Steps\.items|signals)\[]\.value$/.test(place),
      ),
    ).to.have.members([
      'Problem.*',
      'LoggedCommand.about.*',
      'get /v1/debug .*',
      'get /openapi.json .*',
      'post /v1/members/join .genesis.*',
    ]);
  });

  it('would notice a field without a type', () => {
    const properties = { a: { type: 'string' }, b: {}, c: { type: 'array', items: { type: 'object' } } };

    expect(untyped({ type: 'object', properties }, 'x')).to.deep.equal(['x.b', 'x.c[].*']);
  });
});
