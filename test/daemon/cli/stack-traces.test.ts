import { readdirSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { expect } from 'chai';
import { inSources } from '../../../daemon/cli/stack-traces.ts';

describe('daemon: stack traces', () => {
  const bundle = new URL('../../../bundle/', import.meta.url);

  it('name the places that Node.js finds in the same maps', () => {
    const chunk = readdirSync(bundle).find((name) => name.startsWith('start-') && name.endsWith('.js')) ?? '';
    const file = new URL(chunk, bundle);
    const map = new SourceMap(JSON.parse(readFileSync(new URL(`${chunk}.map`, bundle), 'utf8')));
    const places = readFileSync(file, 'utf8')
      .split('\n')
      .flatMap((text, line) => Array.from({ length: Math.ceil(text.length / 20) }, (_, at) => ({ line, column: 20 * at })))
      .map(({ line, column }) => ({ line, column, entry: map.findEntry(line, column) }))
      .flatMap(({ line, column, entry }) => ('originalSource' in entry && entry.generatedLine === line ? [{ line, column, entry }] : []));

    const told = places.map(({ line, column }) => inSources(`    at run (${file.href}:${line + 1}:${column + 1})`));

    expect(places.length).to.be.greaterThan(50);
    expect(told).to.deep.equal(
      places.map(
        ({ entry }) => `    at run (${new URL(entry.originalSource, file).href}:${entry.originalLine + 1}:${entry.originalColumn + 1})`,
      ),
    );
  });

  it("name the same places in the daemon's script together as one by one @slow", () => {
    const places = [300, 2, 900, 300, 301, 0, 99_999, 600].map((line) => `at ${new URL('daemon.js', bundle).href}:${line}:5000`);

    const told = inSources(places.join('\n')).split('\n');

    expect(told).to.deep.equal(places.map(inSources));
    expect(told).to.not.deep.equal(places);
  });

  it('come from no file but a map, whatever a text names', () => {
    const text = `at ${new URL('daemon.js.map', bundle).href}?.js:300:100`;

    expect(inSources(text)).to.equal(text);
  });

  it('have lines so short that a pipe gets the error behind one', () => {
    const lines = readFileSync(new URL('daemon.js', bundle), 'utf8').split('\n');

    expect(lines.filter(({ length }) => length > 32_768)).to.have.length(0);
  });

  it('keep places that no map has', () => {
    const text = 'at run (file:///nowhere/a.js:1:2)\n    at node:net:1:2';

    expect(inSources(text)).to.equal(text);
  });
});
