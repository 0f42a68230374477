import type { LogIndex, NodeId, Term } from '../../../src/core/ids.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import type { Question, Reply } from '../../../src/wire/questions.ts';
import { hold } from '../../violation.ts';
import type { ReadsAreConfirmed } from '../reads.ts';
import { differenceOf } from '../difference.ts';

export interface LeaderFacts {
  readonly reads: Pick<ReadsAreConfirmed, 'isConfirmed'>;
  readonly attackers: ReadonlySet<NodeId>;
  readonly nowUs: () => number;
}

/** A question, as of the arrival of its first copy. */
interface Asked {
  readonly question: Question;
  readonly atUs: number;
  readonly committed: LogIndex;
  answered?: { readonly term: Term; readonly reply: Reply };
}

const turnsPerLook = 1024;

/** Checks one process's answers to its honest peers, and that it keeps nothing of a term in which it led. */
export class LeaderChecks {
  readonly #replica: Replica;
  readonly #facts: LeaderFacts;
  readonly #asked = new Map<NodeId, Map<number, Asked>>();
  #followedTurns = 0;

  constructor(replica: Replica, facts: LeaderFacts) {
    this.#replica = replica;
    this.#facts = facts;
    const { leadership, raft } = replica;
    const onQuestion = leadership.onQuestion.bind(leadership);
    leadership.onQuestion = (from, id, question, nowMs) => {
      if (from !== replica.id && !facts.attackers.has(from)) {
        const asked = this.#asked.get(from) ?? new Map<number, Asked>();
        if (!asked.has(id)) this.#asked.set(from, asked.set(id, { question, atUs: facts.nowUs(), committed: raft.appliedIndex }));
      }
      const isDeposed = replica.isServing && replica.appliedTerm !== raft.term;
      hold(!isDeposed, 'only-leaders-answer', () => `${replica.id} takes a question as the leader of a term that it knows is over`);
      onQuestion(from, id, question, nowMs);
    };
  }

  onReply(to: NodeId, id: number, reply: Reply): void {
    const asked = this.#asked.get(to)?.get(id);
    // A chunk of a state is read from the disk, and stays true under any leader.
    if (asked === undefined || asked.question.kind === 'state' || this.#facts.attackers.has(to)) return;
    const { question, atUs, committed, answered } = asked;
    const { id: self, isServing, appliedIndex, raft } = this.#replica;
    const check = (condition: boolean, flaw: string): void =>
      hold(condition, 'only-leaders-answer', () => `${self} answers the ${question.kind} of ${to} ${flaw}`);
    check(isServing, 'although it does not lead');
    check(appliedIndex >= committed, 'before it has applied what was committed');
    if (needsQuorum(question, reply)) check(this.#facts.reads.isConfirmed(self, atUs), 'before a quorum has confirmed that it leads');
    if (question.kind !== 'members' && question.kind !== 'transfer' && question.kind !== 'enact') return;
    if (answered?.term === raft.term) check(differenceOf(answered.reply, reply) === undefined, 'in two ways');
    asked.answered = { term: raft.term, reply };
  }

  /** Looks at a node once it follows another, and then from time to time. */
  onReplied(): void {
    const { id, raft, leadership } = this.#replica;
    if (raft.leader === undefined || raft.leader === id) this.#followedTurns = 0;
    else if (this.#followedTurns++ % turnsPerLook === 0) {
      const kept = Object.entries(leadership.sizesOfTerm).filter(([, size]) => size > 0);
      hold(kept.length === 0, 'followers-keep-no-duties', () => `${id} follows ${raft.leader}, and has ${kept.flat().join(' ')}`);
    }
  }
}

/** True if the reply says who leads, or who holds a lease, a seat, a registration or a key. */
function needsQuorum(question: Question, reply: Reply): boolean {
  if (reply.kind === 'failure') return question.kind === 'beat' || question.kind === 'claim' || question.kind === 'taskBeat';
  if (reply.kind === 'beat') return reply.seat?.holder !== undefined;
  return question.kind === 'ttl' ? question.renews : reply.kind === 'taskBeat' || reply.kind === 'ticket' || reply.kind === 'transfer';
}
