import type { Argument, Command, Option } from 'commander';
import { choiceIn, list, seconds, unitRemarks } from './arguments.ts';

// Rules for the flags of all commands. The placeholder of a flag, as in `--labels <pairs>`, says which ones apply.

const ofPairs = /<(pairs|labels|amounts)>/;
const ofLists = /<(capabilities|names|ids|nodes|hosts|regions|counts|scopes|types|flags|list)>/;

type Note = (text: string) => void;

/** Lets all commands take choices in any letter case, and join repeated lists. Notes what may be a surprise. */
export function readAsTyped(command: Command, note: Note): void {
  for (const each of [...command.options, ...command.registeredArguments]) takeAnyCase(each);
  for (const option of command.options) {
    if (option.variadic || !(option.required || option.optional)) continue;
    command.on(`option:${option.name()}`, unitWatch(option, note));
    if (ofPairs.test(option.flags) || ofLists.test(option.flags)) joinRepeats(option, note);
    else noteRepeats(option, note);
  }
  for (const child of command.commands) readAsTyped(child, note);
}

const parserOf = (target: Option | Argument): ((text: string, before: unknown) => unknown) => target.parseArg?.bind(target) ?? String;

function takeAnyCase(target: Option | Argument): void {
  const choices = target.argChoices;
  const parse = parserOf(target);
  if (choices !== undefined) target.argParser((text, before) => parse(choiceIn(text, choices) ?? text, before));
}

/** Makes a listener that notes durations without a unit, unless the flag's name has it. */
function unitWatch(option: Option, note: Note): (text: string | null) => void {
  const isDuration = /[<[]duration/.test(option.flags) && option.parseArg !== seconds && !option.name().endsWith('-ms');
  const isBackoff = option.flags.endsWith('<times>');
  return (text) => {
    if (isDuration || isBackoff) for (const remark of unitRemarks(text ?? '')) note(`--${option.name()} ${remark}`);
  };
}

function joinRepeats(option: Option, note: Note): void {
  const parse = parserOf(option);
  const texts: string[] = [];
  const names = new Set<string>();
  option.argParser((text) => {
    for (const pair of ofPairs.test(option.flags) ? list(text) : []) {
      const name = pair.replace(/\s*=.*/s, '');
      if (names.has(name)) note(`--${option.name()} has ${name} more than once; the last one counts`);
      names.add(name);
    }
    texts.push(text);
    return parse(texts.join(','), undefined);
  });
}

/** The last value counts, so that a script can override a flag. The note has no value, because it may be a token. */
function noteRepeats(option: Option, note: Note): void {
  const parse = parserOf(option);
  let last: string | undefined;
  option.argParser((text, before) => {
    const value = parse(text, before);
    const isCollected = Array.isArray(value);
    if (!isCollected && (last ?? text) !== text) note(`--${option.name()} is given more than once; the last one counts`);
    last = text;
    return value;
  });
}
