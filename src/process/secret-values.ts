import { existsSync } from 'node:fs';
import type { Environment } from '../core/environment.ts';

/** A shorter value may occur in a text by chance, or is a placeholder such as `ollama`. */
const minLength = 16;
const mark = '***';

/** Matches a name in capitals whose words are separated by `_`. */
const secretName =
  /SECRET|PASSW(?:OR)?D|PASSPHRASE|CREDENTIAL|TOKENS?(?![A-Z])|(?:^|_|API|ACCESS|PRIVATE)KEYS?(?![A-Z])|(?:^|_)(?:PASS|PAT|JWT|COOKIE)(?![A-Z])|_PWD$|AUTH(?:ORIZATION)?(?:_HEADER)?$/;
/** These name a secret or a setting, or are meant to be shown. */
const harmlessName = /^QUORATE_STEP_KEY$|^GIT_CONFIG_KEY_|(?:^|_)PUBLIC_|_(?:FILE|PATH|DIR|NAME)$/;

function isSecretName(name: string): boolean {
  const words = name.replaceAll(/(?<=[a-z])(?=[A-Z])|\W/g, '_').toUpperCase();
  return secretName.test(words) && !harmlessName.test(words);
}

/** A leading slash proves nothing, because one key of Base64 in 64 has it. */
function isPath(value: string): boolean {
  const top = /^\/[^/]+\//.exec(value)?.[0];
  return /^(?:~|\.\.?)\/|^\/[a-z\d._/-]+$/.test(value) || existsSync(top ?? value);
}

/** The password of a URL is a secret under any name, as in `DATABASE_URL`. */
const secretsIn = (name: string, value: string): string[] => [
  ...(isSecretName(name) && !isPath(value) ? [value] : []),
  URL.parse(value)?.password ?? '',
];

/** The ways in which programs print a value: plain, in JSON, in a URL, in a shell's trace, in a diff, and by `echo`. */
const formsOf = (value: string): string[] => [
  value,
  JSON.stringify(value).slice(1, -1),
  encodeURIComponent(value),
  value.replaceAll("'", String.raw`'\''`),
  ...['+', '-', ' '].map((sign) => value.replaceAll('\n', `\n${sign}`)),
  value.replaceAll(/[ \t\n]+/g, ' '),
];

/** A text with one character for each byte. Output is searched in this form, because it need not be UTF-8. */
const byteText = (content: string | Uint8Array): string => Buffer.from(content).toString('latin1');
const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1');

/** Masks one stream of bytes, in which a secret may span several chunks. */
export interface SecretFilter {
  /** Holds back an end that may be the beginning of a secret. */
  write(chunk: Buffer): Buffer;
  /** Returns the bytes that are held back. */
  end(): Buffer;
  /** The name of the first variable whose value it has masked. */
  readonly found: string | undefined;
}

/**
 * The values of a worker's variables that are named like secrets. Text for people is masked. Data is never altered: a
 * caller refuses the data in which it finds a secret.
 */
export class SecretValues {
  /** The variable of each form, by the form's bytes. */
  readonly #names = new Map<string, string>();
  /** Matches the longest form. Undefined if there is no secret. */
  readonly #pattern: RegExp | undefined;

  constructor(env: Environment) {
    for (const [name, padded = ''] of Object.entries(env)) {
      const secrets = secretsIn(name, padded.trim()).filter(({ length }) => length >= minLength);
      for (const form of secrets.flatMap(formsOf)) this.#names.getOrInsert(byteText(form), name);
    }
    const forms = [...this.#names.keys()].toSorted((a, b) => b.length - a.length);
    this.#pattern = forms.length === 0 ? undefined : new RegExp(forms.map((form) => RegExp.escape(form)).join('|'), 'g');
  }

  get isEmpty(): boolean {
    return this.#pattern === undefined;
  }

  mask(text: string): string {
    return this.variableIn(text) === undefined ? text : this.maskBytes(Buffer.from(text)).toString();
  }

  maskBytes(bytes: Buffer): Buffer {
    return this.#pattern === undefined ? bytes : bytesOf(byteText(bytes).replaceAll(this.#pattern, mark));
  }

  /** The name of a variable whose value the content has. */
  variableIn(content: string | Uint8Array): string | undefined {
    const form = this.#pattern && byteText(content).match(this.#pattern)?.[0];
    return form && this.#names.get(form);
  }

  filter(): SecretFilter {
    let held = Buffer.alloc(0);
    const pass = (bytes: Buffer): Buffer => {
      const name = this.variableIn(bytes);
      filter.found ??= name;
      return name === undefined ? bytes : this.maskBytes(bytes);
    };
    const filter = {
      found: undefined as string | undefined,
      write: (chunk: Buffer): Buffer => {
        if (this.isEmpty) return chunk;
        const bytes = Buffer.concat([held, chunk]);
        const settled = this.#settledLength(byteText(bytes));
        held = bytes.subarray(settled);
        return pass(bytes.subarray(0, settled));
      },
      end: (): Buffer => pass(held),
    };
    return filter;
  }

  /** The length of the beginning of a text whose masking no further text can change. */
  #settledLength(text: string): number {
    let length = text.length;
    for (const form of this.#names.keys())
      for (let at = Math.max(0, text.length - form.length + 1); at < length; at++)
        if (text[at] === form[0] && form.startsWith(text.slice(at))) length = at;
    // The last characters of a whole secret may also be the first ones of another.
    const cut = this.#pattern && text.matchAll(this.#pattern).find(({ index, 0: form }) => index < length && length < index + form.length);
    return cut?.index ?? length;
  }
}

/** The error's text for data that has a secret. `what` is for example `the result`. */
export const leakText = (what: string, variable: string): string =>
  `${what} has the value of ${variable}, which every reader of the cluster would see. Leave the value out, or rename the variable if it is no secret`;
