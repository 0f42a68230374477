import { canTellOwners } from '../../src/api/port/socket-owners.ts';

/**
 * Lets the nodes that this process starts serve clients without tokens, also where they can't tell who connects. The
 * clients of a measurement have no token, and its cluster has only made-up data.
 */
export function admitOwnClients(): void {
  if (!canTellOwners()) process.env['QUORATE_INSECURE_OPEN'] = 'true';
}
