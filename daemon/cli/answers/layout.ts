import { layoutAnswer } from '../../../src/contract/answers/layout.ts';
import { pickFields } from '../../../src/contract/lenient.ts';

export const layoutAnswerSchema = pickFields(layoutAnswer, 'layout', 'version', 'regions', 'problems').extend({
  layout: layoutAnswer.shape.layout,
});
