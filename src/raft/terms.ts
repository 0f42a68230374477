/** The highest term or index that a node accepts. It is half of the safe integers, so counting on can't overflow. */
export const maxNumber = 2 ** 52;
