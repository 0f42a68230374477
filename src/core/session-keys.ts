/** The session of an application is a key with a time to live: this prefix, and then its id. */
export const sessionPrefix = 'sessions/';
