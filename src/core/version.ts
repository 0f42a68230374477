/** The release, as in `package.json`. */
export const version: string = '1.4.0';
