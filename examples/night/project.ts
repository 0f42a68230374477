// A small project with twenty functions to write. Its check runs the example in the comment of each finished one.

export interface Wish {
  readonly name: string;
  readonly does: string;
  readonly parameters: string;
  readonly body: string;
  readonly example: string;
}

const rows = [
  ['total', 'adds up the prices in a basket', 'prices', 'prices.reduce((sum, each) => sum + each, 0)', '([250, 199]) === 449'],
  ['withTax', 'adds tax to a price', 'cents, percent', 'Math.round(cents * (1 + percent / 100))', '(1000, 19) === 1190'],
  ['discount', 'takes a share off a price', 'cents, percent', 'cents - Math.round((cents * percent) / 100)', '(800, 25) === 600'],
  ['euros', 'writes cents as euros', 'cents', '(cents / 100).toFixed(2)', '(1250) === "12.50"'],
  ['postage', 'is free from 50 euros', 'cents', 'cents >= 5000 ? 0 : 490', '(4999) === 490'],
  ['cheapest', 'finds the lowest price', 'prices', 'Math.min(...prices)', '([300, 120]) === 120'],
  [
    'slug',
    'turns a title into a part of a URL',
    'title',
    'title.trim().toLowerCase().split(/ +/).join("-")',
    '(" Red  Hat") === "red-hat"',
  ],
  ['boxes', 'counts the boxes for an order', 'items, size', 'Math.ceil(items / size)', '(13, 6) === 3'],
  ['inStock', 'leaves out reserved items', 'stored, reserved', 'Math.max(0, stored - reserved)', '(2, 5) === 0'],
  ['initials', 'shortens a name', 'name', 'name.split(" ").map((word) => word[0]).join("")', '("Corner Shop") === "CS"'],
  ['masked', 'hides most of a card number', 'number', 'number.slice(-4).padStart(number.length, "*")', '("123456") === "**3456"'],
  ['orderId', 'pads the number of an order', 'number', 'String(number).padStart(6, "0")', '(42) === "000042"'],
  ['third', 'splits a bill into three equal parts', 'cents', 'Math.round(cents / 3)', '(100) * 3 === 100'],
  ['points', 'gives a point for each full euro', 'cents', 'Math.floor(cents / 100)', '(1299) === 12'],
  ['stars', 'rounds a rating to half stars', 'rating', 'Math.round(rating * 2) / 2', '(4.3) === 4.5'],
  ['kilos', 'turns grams into kilograms', 'grams', 'grams / 1000', '(2500) === 2.5'],
  ['mayReturn', 'allows returns for 30 days', 'days', 'days <= 30', '(30) === true'],
  ['distinct', 'counts different articles', 'ids', 'new Set(ids).size', '([1, 1, 2]) === 2'],
  ['coupon', 'cleans a typed code', 'code', 'code.trim().toUpperCase()', '(" sale ") === "SALE"'],
  ['change', 'works out the money to give back', 'paid, due', 'paid - due', '(2000, 1750) === 250'],
] as const;

export const wishes: readonly Wish[] = rows.map(([name, does, parameters, body, example]) => ({ name, does, parameters, body, example }));

/** No whole number of cents satisfies its example. */
export const hopeless = 'third';

/** Each of these two takes the same key of the till, so they fail the check only together. */
export const rivals = ['coupon', 'change'];
export const keyPathOf = ({ name }: Wish): string => `${name}.key`;

export const pathOf = ({ name }: Wish): string => `src/${name}.js`;
export const promptOf = (wish: Wish): string => `Write ${pathOf(wish)}, which ${wish.does}.`;

/** A finished file is these two parts. */
export const commentOf = ({ name, does, example }: Wish): string => `/**\n * It ${does}.\n *\n * @example ${name}${example}\n */\n`;
export const codeOf = ({ name, parameters }: Wish, statement: string): string =>
  `export function ${name}(${parameters}) {\n  ${statement};\n}\n`;

const check = `import { readdirSync, readFileSync } from 'node:fs';

readFileSync('installed');
const keys = readdirSync('.').filter((file) => file.endsWith('.key')).map((file) => readFileSync(file, 'utf8'));
if (new Set(keys).size < keys.length) throw new Error('two functions have the same key');
for (const file of readdirSync('src')) {
  const text = readFileSync('src/' + file, 'utf8');
  if (text.includes('not written yet')) continue;
  const example = /@example (.*)/.exec(text)?.[1];
  Object.assign(globalThis, await import('../src/' + file));
  const holds = eval(example) === true;
  console.log(holds ? 'ok' : 'not ok', example);
  if (!holds) process.exitCode = 1;
}
`;

export const projectFiles = {
  'package.json': '{ "type": "module" }\n',
  '.gitignore': 'installed\n',
  'test/examples.js': check,
  ...Object.fromEntries(wishes.map((wish) => [pathOf(wish), codeOf(wish, 'throw new Error("not written yet")')])),
};

export const projectFlags = ['--setup', 'touch installed', '--check', 'node test/examples.js', '--protect', 'test'];
