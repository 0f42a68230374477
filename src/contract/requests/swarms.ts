import * as z from 'zod';
import { requestParts } from '../request-parts.ts';

const { pathTag, message, consistency, limit, cursor } = requestParts;

export const swarmsQuery = z.strictObject({ consistency, limit, cursor });
export const swarmParams = z.strictObject({ name: pathTag });
export const broadcastBody = z.strictObject({ message });
