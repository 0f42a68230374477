/** The diagnostics channel on which a daemon tells its launcher that the node and its API have started. */
export const startedChannel = 'quorate:started';
