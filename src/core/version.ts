/** The release. `npm version` copies it from `package.json`. */
export const version: string = '2.0.0';
