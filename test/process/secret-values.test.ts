import { expect } from 'chai';
import * as fc from 'fast-check';
import { SecretValues } from '../../src/process/secret-values.ts';

const key = 'sk-made-up-0123456789-sk';
const isSecret = (name: string, value = key): boolean => new SecretValues({ [name]: value }).variableIn(`a ${value} b`) === name;

describe('executor: the secrets among the variables', () => {
  it('are those that are named like one', () => {
    const secret = 'ANTHROPIC_API_KEY AWS_SECRET_ACCESS_KEY GH_TOKEN PGPASSWORD MYSQL_PWD npm_config__authToken apiKey GITHUB_PAT DB_PASS';
    const other = 'QUORATE_STEP_KEY GIT_AUTHOR_EMAIL GIT_CONFIG_KEY_0 KEYBOARD MONKEY TOKENIZER_MODEL TOKEN_FILE SSH_PUBLIC_KEY PATH PWD';

    expect(secret.split(' ').filter((name) => !isSecret(name))).to.deep.equal([]);
    expect(other.split(' ').filter((name) => isSecret(name))).to.deep.equal([]);
  });

  it('have 16 characters or more, and are no paths', () => {
    const values = [
      'x'.repeat(15),
      '/etc/ssl/private/My Key.pem',
      '/secrets/account.json',
      '~/.ssh/id_ed25519_work',
      './keys/account.json',
    ];

    expect(values.filter((value) => isSecret('KEY', value))).to.deep.equal([]);
    for (const value of ['x'.repeat(16), '/JalrXUtnFEMI/K7MDENG/bPxRfiCYMADEUPKEY']) expect(isSecret('KEY', value), value).to.equal(true);
  });

  it('are found in JSON, in a URL, in the trace of a shell and in a diff', () => {
    const value = `it's "made up" ä\nand has two lines`;
    const secrets = new SecretValues({ PASSWORD: `${value}\n` });

    expect(secrets.mask(JSON.stringify({ value }))).to.equal('{"value":"***"}');
    expect(secrets.mask(`?p=${encodeURIComponent(value)}`)).to.equal('?p=***');
    expect(secrets.mask(`+ P='it'\\''s "made up" ä\nand has two lines'`)).to.equal("+ P='***'");
    expect(secrets.mask(`+it's "made up" ä\n+and has two lines\n`)).to.equal('+***\n');
    expect(secrets.mask(`it's "made up" ä and has two lines\n`)).to.equal('***\n');
  });

  it('include the password of a URL', () => {
    const url = 'postgres://shop:a-long-made-up-password@db/orders';

    expect(new SecretValues({ DATABASE_URL: url }).mask(url)).to.equal('postgres://shop:***@db/orders');
  });

  it('are masked alike however a stream is cut into chunks', () => {
    const secrets = new SecretValues({ A_KEY: key, B_KEY: `${key}-and-more`, C_KEY: 'pässwörd-pässwörd' });
    const parts = fc.array(fc.constantFrom(key, '-and-more', 'sk-', key.slice(2), 'pässwörd-', 'pässwörd', '😀', '\n'));

    return fc.assert(
      fc.property(parts, fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 }), (texts, sizes) => {
        const filter = secrets.filter();
        const passed: Buffer[] = [];
        let rest = Buffer.from(texts.join(''));
        for (let at = 0; rest.length > 0; at++) {
          const size = sizes[at % sizes.length];
          passed.push(filter.write(rest.subarray(0, size)));
          rest = rest.subarray(size);
        }

        expect(Buffer.concat([...passed, filter.end()]).toString()).to.equal(secrets.mask(texts.join('')));
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it('hold back only what may be the beginning of a secret', () => {
    const filter = new SecretValues({ KEY: key }).filter();

    expect(['50 %', ' sk-ma', 'y'].map((text) => filter.write(Buffer.from(text)).toString())).to.deep.equal(['50 %', ' ', 'sk-may']);
  });
});
