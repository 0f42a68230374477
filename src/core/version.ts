/** The release. `npm version` copies it from `package.json`. */
export const version: string = '1.4.0';
