import { setTimeout as pause } from 'node:timers/promises';
import { type Script, shell, type Step } from '../../test/support/coding-tools/model.ts';
import type { Conversation } from '../../test/support/coding-tools/providers.ts';
import { codeOf, commentOf, hopeless, keyPathOf, pathOf, promptOf, rivals, type Wish, wishes } from './project.ts';

/** The event that a worker meets in the middle of its first change. */
export type Fate = 'dies' | 'restarts' | 'meets-limit';

const write = (wish: Wish, how: '>' | '>>', text: string): string => `printf '${text.replaceAll('\n', '\\n')}' ${how} ${pathOf(wish)}`;

/** The model's answers to the requests for one change. */
function movesOf(wish: Wish, fate: Fate | undefined): Step[] {
  const comment = commentOf(wish);
  const code = codeOf(wish, `return ${wish.body}`);
  const done = { text: `${wish.name} now ${wish.does}. Its comment has an example.` };
  const whole = write(wish, '>', comment + code);
  // The second half only appends. So the change passes only if the first half was kept.
  if (fate !== undefined)
    return [
      shell(`${write(wish, '>', comment)}${fate === 'meets-limit' ? '' : '; tail -f /dev/null'}`),
      shell(write(wish, '>>', code)),
      done,
    ];
  if (wish.name === 'slug')
    return [
      shell(write(wish, '>', comment + codeOf(wish, 'return title.toLowerCase().replace(" ", "-")'))),
      done,
      { ...shell(whole), text: 'I forgot the extra spaces.' },
      done,
    ];
  if (wish.name === 'masked') return [shell(`${whole}; touch test/skip`), done, shell('unlink test/skip'), done];
  if (rivals.includes(wish.name)) return [shell(`${whole}; printf c > ${keyPathOf(wish)}`), done];
  return [shell(whole), wish.name === hopeless ? { text: 'I rounded the parts to whole cents.' } : done];
}

/** The model's answers when a landing has given a change back. */
const resolutionOf = (wish: Wish): Step[] => [
  shell(
    rivals.includes(wish.name) ? `printf x > ${keyPathOf(wish)}` : write(wish, '>', commentOf(wish) + codeOf(wish, `return ${wish.body}`)),
  ),
  { text: 'The change now fits on main.' },
];

/** The script of the night's models. It follows each change from worker to worker. */
export class Plot {
  /** The change that each fate has met. */
  readonly struck = new Map<Fate, Wish>();
  /** The requests that were answered for each change. */
  readonly heard = new Map<Wish, Conversation[]>();
  /** The answers that are left for each change that a landing has given back. */
  readonly returned = new Map<Wish, Step[]>();
  #limit: { readonly account: string; readonly resetsAtMs: number } | undefined;

  beginLimit(account: string, resetsAtMs: number): void {
    this.#limit = { account, resetsAtMs };
  }

  #resolve(wish: Wish): Step {
    if (!this.returned.has(wish)) this.returned.set(wish, resolutionOf(wish));
    return this.returned.get(wish)?.shift() ?? { text: 'I have nothing to add.' };
  }

  scriptFor(account: string, ownFate: Fate | undefined): Script {
    return async (conversation) => {
      const wish = wishes.find((each) => conversation.prompts.join().includes(promptOf(each)));
      if (wish === undefined) return { text: 'I know only the changes of this night.' };
      if (conversation.prompts.join().includes('with your change on top')) return this.#resolve(wish);
      if (ownFate !== undefined && !this.struck.has(ownFate)) this.struck.set(ownFate, wish);
      const [fate] = [...this.struck].find(([, struck]) => struck === wish) ?? [];
      const earlier = this.heard.get(wish) ?? [];
      // The second half of the list waits too, so that even quick tools have work left at the limit.
      const waits = (fate === 'meets-limit' && earlier.length > 0) || (ownFate === undefined && wishes.indexOf(wish) >= wishes.length / 2);
      if (waits) while (this.#limit === undefined) await pause(50, undefined, { ref: false });
      if (this.#limit?.account === account && Date.now() < this.#limit.resetsAtMs)
        return { refuse: 'limit', resetsAtMs: this.#limit.resetsAtMs };
      this.heard.set(wish, [...earlier, conversation]);
      const moves = movesOf(wish, fate);
      // After its last move, as for a reviewer's request, it has nothing to add.
      return moves[Math.min(earlier.length, moves.length - 1)] ?? {};
    };
  }
}
