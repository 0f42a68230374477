const approval = /^(approved?|accept(ed)?|yes)$/i;
const rejection = /^(reject(ed)?|no|deny|denied|declined?|veto)$/i;

/**
 * Whether a script must stop after this option has won. A vote that can be approved has no other success. A choice
 * among other options, such as `blue,green`, has done its work with any winner.
 */
export const isRejection = (winner: string, options: readonly string[]): boolean =>
  options.some((option) => approval.test(option)) ? !approval.test(winner) : rejection.test(winner);
