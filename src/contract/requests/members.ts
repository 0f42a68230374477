import * as z from 'zod';
import { dayMs } from '../../core/time.ts';
import { maxKeyLength } from '../../state/bounds.ts';
import { requestParts } from '../request-parts.ts';
import { httpUrl } from '../url.ts';
import { certificateField } from './decisions.ts';

const { name, labels, peerId } = requestParts;

function hasPort(peer: string): boolean {
  const port = Number(peer.slice(peer.lastIndexOf(':') + 1));
  return port >= 1 && port <= 65_535;
}

const memberFields = {
  nodeId: peerId,
  name,
  http: httpUrl,
  peer: z
    .string()
    .max(maxKeyLength)
    .regex(/^[^\s:]+:\d{1,5}$|^\[[^\s\]]+\]:\d{1,5}$/, 'must be host:port')
    .refine(hasPort, 'must have a port from 1 to 65535'),
  labels: labels.optional(),
};
/** A spare is a learner that may replace a lost voter. */
const memberRole = z.enum(['voter', 'spare', 'learner']).default('voter');

export const memberBody = z.strictObject({
  nodeId: memberFields.nodeId,
  name: memberFields.name.optional(),
  http: memberFields.http.optional(),
  peer: memberFields.peer.optional(),
  labels: memberFields.labels,
  role: memberRole,
  replaces: name.optional(),
  certificate: certificateField.optional(),
});

export const exchangeBody = z.strictObject({
  old: name,
  new: name,
  role: z.enum(['spare', 'learner']).default('spare'),
  certificate: certificateField.optional(),
});

export const removalBody = z.strictObject({ certificate: certificateField.optional(), force: z.boolean().optional() }).optional();
export const leaveBody = z
  .strictObject({ certificate: certificateField.optional(), force: z.boolean().default(false) })
  .default({ force: false });
/** 32 or 64 bytes. */
const base64 = z.string().regex(/^[\w-]{43}([\w-]{43})?$/, 'must be base64url of a key or signature');

export const joinBody = z.strictObject({
  ...memberFields,
  role: z.enum([...memberRole.unwrap().options, 'auto']).default('voter'),
  cells: z.string().max(64).optional().describe('The part of the token that identifies the voters of the other cells.'),
  tokenKey: base64,
  tokenSignature: base64,
  signature: base64,
});

export const tokenBody = z
  .strictObject({
    ttlMs: z
      .number()
      .int()
      .min(1000)
      .max(30 * dayMs)
      .default(3_600_000),
  })
  .default({ ttlMs: 3_600_000 });
export const rosterQuery = z.strictObject({ nonce: z.string().min(16).max(128) });
export const memberParams = z.strictObject({ nodeId: name });
export const transferBody = z.strictObject({ to: name.optional() }).optional();

/** The answer comes at the end, and a connection may not be silent for much longer. */
const maxWithinMs = 60_000;

export const memberDrainBody = z
  .strictObject({
    withinMs: z.int().min(0).max(maxWithinMs).default(30_000).describe('after this time the node stops although it still has clients'),
    force: z.boolean().default(false).describe('stop it even if the other voters are no majority'),
    permit: z.boolean().default(false).describe('take the permit to restart first; 409 `change_pending` while another node has it'),
  })
  .prefault({});
