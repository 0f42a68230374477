import { failure, QuorateError } from '../core/errors.ts';

/** The error of a read that finds no such agent. A local read proves nothing about the cluster. */
export const agentNotFound = (id: string, consistency: string): QuorateError =>
  new QuorateError(
    failure('unknown_agent', `agent ${id} is not registered${consistency === 'local' ? ', as far as this node knows' : ''}`),
  );
