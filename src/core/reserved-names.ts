/** An agent with this capability has no handler for broadcasts. It gets none, and doesn't count as delivered. */
export const noBroadcastsCapability = 'quorate.no-broadcasts';

/** The session of an application is a key with a time to live: this prefix, and then its id. */
export const sessionPrefix = 'sessions/';
