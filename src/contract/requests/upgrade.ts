import * as z from 'zod';
import { maxTags } from '../../state/bounds.ts';
import { requestParts } from '../request-parts.ts';

const { name } = requestParts;

export const upgradeBody = z.strictObject({ without: z.array(name).max(maxTags).optional() }).optional();

export const backBody = z
  .strictObject({
    from: z.array(z.string().max(128)).max(256).optional().describe('ids of the nodes whose state it may take; by default any leader'),
  })
  .prefault({});
