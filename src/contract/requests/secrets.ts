import * as z from 'zod';
import { nodeId } from '../../core/ids.ts';
import { maxSealedLength, maxShareLength, maxShares } from '../../state/bounds.ts';
import { requestParts } from '../request-parts.ts';

const { peerId, index } = requestParts;

const keyText = z.string().regex(/^[\w-]{43}$/, 'must be 32 bytes in base64url');

/** Clients seal the value: a node never gets it. */
export const secretBody = z.strictObject({
  after: index,
  commits: z.array(keyText).min(2).max(maxShares).describe('commitments to the key; as many shares open it'),
  ciphertext: z.base64url().min(1).max(maxSealedLength),
  shares: z
    .array(
      z.strictObject({
        node: peerId.transform(nodeId),
        generation: index,
        sealed: z.base64url().max(maxShareLength),
      }),
    )
    .max(maxShares),
});
