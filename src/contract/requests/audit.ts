import * as z from 'zod';
import { requestParts } from '../request-parts.ts';

const { count } = requestParts;

export const auditQuery = z.strictObject({ after: count(Number.MAX_SAFE_INTEGER).default(0) });
