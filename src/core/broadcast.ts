/** An agent with this capability has no handler for broadcasts. It gets none, and doesn't count as delivered. */
export const noBroadcastsCapability = 'quorate.no-broadcasts';
