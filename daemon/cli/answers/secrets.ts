import * as z from 'zod';
import { secretsAnswer } from '../../../src/contract/answers/secrets.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import type { CliHttp } from '../http.ts';

export const secretsSchema = pickFields(secretsAnswer, 'items');
export const unguarded = 'the voters change without a vote, so who adds voters with join tokens gets the shares of all secrets';

/** False if the cluster can't say. */
export const isUnguarded = async (http: CliHttp): Promise<boolean> =>
  z.object({ guarded: z.literal(false) }).safeParse(await http.request('GET', '/v1/epoch').catch(() => undefined)).success;
