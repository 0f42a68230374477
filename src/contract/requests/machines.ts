import * as z from 'zod';
import { dayMs } from '../../core/time.ts';
import { scopes } from '../../state/tokens.ts';

/** The purpose of a machine. Only a `node` stores the cluster's data. */
export const machineKinds = ['node', 'worker', 'viewer'] as const;
export type MachineKind = (typeof machineKinds)[number];

/** With a number after it, a machine's name is also the id of its token. */
export const machineName = z.string().regex(/^\w[\w.-]{0,55}$/, 'must be 1 to 56 letters, digits and . _ -, and not begin with . or -');

const secret = z.string().regex(/^[\w-]{43}$/, 'must be 32 random bytes in base64url');
const port = z.int().min(1).max(65_535);

export const invitationBody = z.strictObject({
  kind: z.enum(machineKinds).default('node'),
  scopes: z.array(z.enum(scopes)).min(1).max(64).optional().describe("The scopes of the machine's token, in place of those of its kind."),
  ttlMs: z
    .int()
    .min(1000)
    .max(30 * dayMs)
    .default(3_600_000),
});

export const machineBody = z.strictObject({
  name: machineName,
  tokenSecret: secret.describe('Chosen by the machine, and part of its token. A request with the same secret gets the same token.'),
});

export const acceptanceBody = z.strictObject({
  ...machineBody.shape,
  kind: z.enum(machineKinds),
  secret: secret.describe('The secret of the invitation.'),
  expires: z.iso.datetime().describe('As the invitation says. It only serves to name the cause of a refusal.'),
  listens: z
    .strictObject({ host: z.string().min(1).max(255), ports: z.array(port).max(2) })
    .optional()
    .describe('The address of a new node. The invitation stays unused unless the cluster can connect to it.'),
});

export const machineParams = z.strictObject({ name: z.string().min(1).max(128) });
