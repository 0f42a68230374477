import { keyAnswer, writtenKeyAnswer } from '../../../src/contract/answers/keys.ts';
import { pickFields } from '../../../src/contract/lenient.ts';

export const keySchema = pickFields(keyAnswer, 'key', 'value', 'version').loose();
export const writtenSchema = pickFields(writtenKeyAnswer, 'version', 'index').partial({ version: true });
