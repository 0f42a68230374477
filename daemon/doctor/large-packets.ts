/** True for the classes of a split that a network makes if it drops only large packets. */
export const mayDropLargePackets = (splitClass: string): boolean => splitClass === 'flapping' || splitClass === 'simplex';

export const largePacketsHint =
  'if links work when idle and fail under load, check the size of packets (MTU): docs/operations.md, "When large packets are dropped"';
