/**
 * The address by which a client's share is counted. With IPv6 that is its network, because a machine there may use 2^64
 * addresses.
 */
export function sourceOf(address: string | undefined): string {
  // A connection that is gone has none.
  if (address === undefined) return '';
  if (!address.includes(':') || address.includes('.')) return address;
  const [before = [], after = []] = address.split('::').map((part) => part.split(':').filter((group) => group !== ''));
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0');
  return [...before, ...zeros, ...after].slice(0, 4).join(':');
}
