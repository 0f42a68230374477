import * as z from 'zod';
import { shellWord } from '../../src/core/text.ts';

/** Quotes a word for the shell, so that text from a node can't run a command. */
export const quoted = (word = ''): string => (/^[\w:.@/-]+$/.test(word) ? word : shellWord(word));

/** A node's text as an argument. With these first characters it would name a local file, stdin or an option. */
export const argumentSchema = z.string().regex(/^(?![@-])/);

/** People copy the id of a vote into commands. */
export const voteIdSchema = z.string().regex(/^[0-9a-f]+(\.\d+)?$/);

const gateSteps = [
  'agent run --help',
  'answer NAME',
  'answer NAME TEXT',
  'approve NAME',
  'batch budget NAME NAME=\\d+',
  'batch resume NAME',
  'queue resume NAME',
  'queue set NAME --budget NAME=\\d+',
  'queue set NAME --max-running \\d+',
  'explain task NAME',
  'task budget NAME NAME=\\d+',
  'task signal NAME NAME',
  "task signal NAME '\\w[\\w .:@-]*'",
  'task diff NAME',
  'task output NAME',
  'task review NAME --approve',
  'task retry NAME',
  'task retry --batch NAME --from base',
  'task open NAME --gate after',
  'vote get NAME',
];
const name = '[\\w{][\\w.:@{}-]*';
const gateStep = new RegExp(`^quorate (${gateSteps.join('|').replaceAll('NAME', `(${name}|'${name}')`)})$`);

/** The command that opens a gate. Any other is left out, because a lying node could name whatever it wants run. */
export const gateStepSchema = z.string().transform((step) => (gateStep.test(step) ? step : undefined));
