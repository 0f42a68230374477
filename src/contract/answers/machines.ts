import * as z from 'zod';
import { scopes } from '../../state/tokens.ts';
import { answerParts } from '../answer-parts.ts';
import { machineKinds } from '../requests/machines.ts';

const { text, listOf } = answerParts;

export const invitationAnswer = z.object({
  kind: z.enum(machineKinds),
  secret: text,
  fingerprint: text.describe("SHA-256 of the public key of the cluster's certificate authority, in base64url"),
  expires: z.iso.datetime(),
});

export const machineTokenAnswer = z.object({ name: text, token: text });

export const admissionAnswer = z.object({
  ...machineTokenAnswer.shape,
  genesis: text.describe('the content of genesis.json'),
  node: z
    .object({ joinToken: text, authority: text.describe("certificate and key of the cluster's certificate authority, in PEM") })
    .optional(),
});

export const machinesAnswer = listOf(
  z.object({
    name: text,
    role: z.enum(['voter', 'learner', 'worker', 'viewer']),
    http: text.optional().describe('URL of its node'),
    scopes: z.array(z.enum(scopes)).describe('what its tokens permit'),
    agents: z.array(text).describe('the living agents that it has registered'),
  }),
);

export const revokedMachineAnswer = z.object({ name: text });
