import { byzantineQuorum } from '../../byzantine/quorum.ts';
import { failure, type Failure } from '../../core/errors.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { majority } from '../../core/quorum.ts';
import { isVoter, members } from '../../raft/configuration.ts';
import { type Command, notYetKnown } from '../../state/commands.ts';
import { floorVersion, newestVersion } from '../../state/versions.ts';
import type { QuestionOf, Reply } from '../../wire/questions.ts';
import type { Divergence } from '../audit/divergence.ts';
import type { Context } from '../context.ts';
import type { CommandPipeline } from '../requests/command-pipeline.ts';
import { UpgradeWait } from './upgrade-wait.ts';

/** A version change that is under way. */
interface Rise {
  readonly without: readonly NodeId[];
  readonly sinceMs: number;
  /** Index at which the nodes compare their states. */
  auditIndex: LogIndex | undefined;
}

export const auditCommand: Command = { op: 'AuditState' };

interface Word {
  readonly knows: number;
  readonly holds: boolean;
  readonly heardMs: number;
  /** The node may have restarted since, with another release. */
  isOld: boolean;
}

/**
 * How long all members must have known a newer version before the leader raises the version by itself. Until then,
 * operators can go back to the previous release.
 */
const patienceMs = 24 * 3_600_000;
/** Shorter than the timeout of a request. */
const answerMs = 4000;
/** Limit of one member's requests to finish that wait. Each delays their answer, so a liar could fill the heap. */
const maxWaiting = 16;
/** Time after a version change in which a request to finish may be the repeat of the one that caused it. */
const repeatMs = 10 * 60_000;
/** Enough to hash a state of some gigabytes. */
const auditMs = 10 * 60_000;
/** A learner that was away for longer doesn't block an upgrade. When it returns, it stops until it is upgraded. */
const learnerMs = 3_600_000;
/**
 * Limit of the audits that one member causes in an hour: for an upgrade, its rollback and another upgrade. Each audit
 * has all nodes hash their whole state.
 */
const maxHastened = 3;
const hourMs = 3_600_000;
/** Version changes that one member begins in an hour. Each has an audit too. */
const maxRises = 10;

/**
 * The leader's part in an upgrade. Members report the newest state version that they know, and repeat it after their
 * link was lost. Once all of them know a newer version than the log uses, the leader raises the log's version: on
 * request, or by itself after a day. An operator must exclude an absent voter by name.
 *
 * Below the floor no client is served, so the leader raises the version to the floor as soon as all voters know it.
 */
export class Upgrade {
  readonly #context: Context;
  readonly #divergence: Divergence;
  readonly #pipeline: Pick<CommandPipeline, 'proposeNow'>;
  readonly #words = new Map<NodeId, Word>();
  /** When members last named another release. */
  readonly #steps = new Map<NodeId, readonly number[]>();
  /** When members last began a version change. */
  readonly #begun = new Map<NodeId, readonly number[]>();
  readonly #wait: UpgradeWait;
  /** By the member that has asked, so that a liar can't change whom an operator leaves out. They share an audit. */
  readonly #rises = new Map<NodeId, Rise>();
  /** The newest audit for a version change. */
  #lastAudit: { readonly index: LogIndex; readonly sinceMs: number } | undefined;
  /** Set while the new version is on its way through the log. */
  #isRaising = false;
  /** The log's time of the last version change. Followers note it too. */
  #raisedTs = -Infinity;
  #waiting: { readonly from: NodeId; readonly respond: (reply: Reply) => void }[] = [];

  constructor(context: Context, divergence: Divergence, pipeline: Pick<CommandPipeline, 'proposeNow'>) {
    this.#context = context;
    this.#divergence = divergence;
    this.#pipeline = pipeline;
    this.#wait = new UpgradeWait(context.files);
  }

  answer(question: QuestionOf<'upgrade'>, from: NodeId, nowMs: number, respond: (reply: Reply) => void): void {
    const { knows, holds, finish, without } = question;
    // The member has another release now: a step of an upgrade, or of the way back.
    const isStep = knows !== (this.#words.get(from)?.knows ?? this.#context.knownVersion ?? newestVersion);
    if (isStep && takeTurn(this.#steps, from, nowMs, maxHastened)) this.#divergence.audit.hasten();
    this.#words.set(from, { knows, holds, heardMs: nowMs, isOld: false });
    if (this.#allows(question) <= this.#version) this.#wait.restart();
    this.#raiseToFloor();
    if (!finish) return respond(this.#status());
    const refusal = this.#refusal(without, nowMs);
    if (refusal !== undefined) return respond({ kind: 'failure', failure: refusal });
    if (this.#agreed(without, nowMs) <= this.#version) return respond(this.#status());
    if (this.#waiting.filter((each) => each.from === from).length >= maxWaiting)
      return respond({ kind: 'failure', failure: failure('overloaded', 'too many requests wait for the upgrade; try again later') });
    if (this.#rises.size === 0 && !takeTurn(this.#begun, from, nowMs, maxRises))
      return respond({
        kind: 'failure',
        failure: failure('overloaded', `this node has tried ${maxRises} times in an hour; ask another one`),
      });
    this.#waiting.push({ from, respond });
    this.#rises.set(from, { without, sinceMs: nowMs, auditIndex: this.#sharedAudit(nowMs) });
    return this.#raise(nowMs);
  }

  /** The audit that a request joins. Not an old one: a node may have lost its hash, and a liar's request never ends. */
  #sharedAudit(nowMs: number): LogIndex | undefined {
    if (this.#lastAudit === undefined || this.#rises.size === 0) return undefined;
    const { index, sinceMs } = this.#lastAudit;
    const isHashed = (this.#divergence.audit.result()?.index ?? 0) >= index;
    return isHashed && nowMs - sinceMs >= auditMs ? undefined : index;
  }

  /** Whether the next commands follow the rules of a version that this leader has not reached yet. */
  get isRaising(): boolean {
    return this.#isRaising;
  }

  /** Notes that the link to a node is lost. */
  lost(node: NodeId): void {
    const word = this.#words.get(node);
    if (word !== undefined) word.isOld = true;
  }

  /** Called once per heartbeat interval. */
  maintain(nowMs: number): void {
    this.#raiseToFloor();
    const next = this.#agreed([], nowMs);
    if (this.#divergence.refusal() !== undefined) this.#wait.restart();
    else if (next > this.#version && this.#waitedMs(next) >= patienceMs) {
      this.#wait.restart();
      if (this.#rises.size === 0) this.#rises.set(this.#context.id, { without: [], sinceMs: nowMs, auditIndex: undefined });
    }
    this.#raise(nowMs);
  }

  #waitedMs(version: number): number {
    const { time, applier, raft } = this.#context;
    return this.#wait.elapsedMs(version, raft.term, time.estimate(applier.state.ts, raft.configuration.voters));
  }

  /** Needs no audit, and no member can hold it back: both only keep the way back open, and there is none from here. */
  #raiseToFloor(): void {
    if (this.#version >= floorVersion || this.#isRaising) return;
    const { configuration } = this.#context.raft;
    if (members(configuration).some((node) => isVoter(configuration, node) && this.#wordOf(node).knows < floorVersion)) return;
    this.#isRaising = this.#pipeline.proposeNow({ op: 'SetStateVersion', version: floorVersion }) !== undefined;
  }

  /** Raises the version once all participating nodes have been found to have equal states. */
  #raise(nowMs: number): void {
    if (this.#isRaising) return;
    for (const [asker, rise] of this.#rises) {
      const next = this.#agreed(rise.without, nowMs);
      const flaw = next <= this.#version ? 'a member was lost, or went back to the previous release' : this.#audit(rise, nowMs);
      if (flaw === 'wait') this.#answerBeforeTimeout(asker, rise, nowMs);
      else if (flaw !== undefined) {
        this.#rises.delete(asker);
        this.#refuse(asker, `${flaw}; the cluster stays at state version ${this.#version}`);
      } else if (this.#pipeline.proposeNow({ op: 'SetStateVersion', version: next }) !== undefined) {
        this.#rises.clear();
        this.#isRaising = true;
      }
    }
  }

  /** Answers clients before their requests time out, because hashing a large state takes longer. */
  #answerBeforeTimeout(asker: NodeId, { sinceMs }: Rise, nowMs: number): void {
    if (nowMs - sinceMs < answerMs) return;
    this.#refuse(asker, 'the nodes are still comparing their states; the cluster finishes the upgrade by itself once they are equal');
  }

  #refuse(asker: NodeId, detail: string): void {
    const own = this.#waiting.filter(({ from }) => from === asker);
    this.#waiting = this.#waiting.filter(({ from }) => from !== asker);
    for (const { respond } of own) respond({ kind: 'failure', failure: failure('upgrade_unfinished', detail) });
  }

  /**
   * Returns the reason if the participating nodes' states differ or can't be compared, `wait` while the result isn't
   * known, and undefined if they are equal.
   */
  #audit(rise: Rise, nowMs: number): string | undefined {
    if (notYetKnown(auditCommand, this.#version) !== undefined) return undefined;
    if (rise.auditIndex === undefined) {
      rise.auditIndex = this.#pipeline.proposeNow(auditCommand);
      this.#lastAudit = rise.auditIndex === undefined ? undefined : { index: rise.auditIndex, sinceMs: nowMs };
    }
    const result = this.#divergence.audit.result();
    const isDone = rise.auditIndex !== undefined && result !== undefined && result.index >= rise.auditIndex;
    const asked = this.#asked(rise.without, nowMs);
    const differing = isDone ? result.differing.filter((node) => asked.includes(node)) : [];
    if (differing.length > 0) return `the state of ${differing.join(', ')} differs from the leader's at index ${result?.index}`;
    const silent = isDone ? result.silent.filter((node) => asked.includes(node)) : asked;
    if (silent.length === 0) return undefined;
    return nowMs - rise.sinceMs < auditMs
      ? 'wait'
      : `${silent.join(', ')} did not tell the hash of its state in ${auditMs / 60_000} minutes`;
  }

  /** The version was raised. */
  onRaised(): void {
    this.#raisedTs = this.#context.applier.state.ts;
    this.#isRaising = false;
    // A request to finish goes on if the version has only reached the floor meanwhile.
    const nowMs = this.#context.clock.monotonicMs();
    for (const [asker, { without }] of this.#rises) if (this.#agreed(without, nowMs) <= this.#version) this.#rises.delete(asker);
    const answered = this.#waiting.filter(({ from }) => !this.#rises.has(from));
    this.#waiting = this.#waiting.filter(({ from }) => this.#rises.has(from));
    for (const { respond } of answered) respond(this.#status());
  }

  /** Leadership is over. Clients retry with the next leader, and members report their versions to it. */
  end(): void {
    this.#words.clear();
    this.#steps.clear();
    this.#begun.clear();
    this.#rises.clear();
    this.#isRaising = false;
    this.#waiting = [];
  }

  /** The number of reports and requests of this term. */
  get size(): number {
    return this.#words.size + this.#rises.size + this.#waiting.length + Number(this.#isRaising);
  }

  /** The state version of the log. */
  get #version(): number {
    return this.#context.applier.state.version;
  }

  #status(): Reply {
    const known = members(this.#context.raft.configuration).map((node) => {
      const { knows, holds } = this.#wordOf(node);
      return { node, knows, holds };
    });
    return { kind: 'upgrade', version: this.#version, known };
  }

  /** The node's report on its current link. */
  #wordOf(node: NodeId): Pick<Word, 'knows' | 'holds'> {
    const word = this.#words.get(node);
    return word === undefined || word.isOld ? { knows: 0, holds: false } : word;
  }

  /** The newest version to which the node lets the cluster rise. */
  #allows({ knows, holds }: Pick<Word, 'knows' | 'holds'>): number {
    return holds ? Math.min(knows, Math.max(this.#version, floorVersion)) : knows;
  }

  /** The newest state version that all participating members know. */
  #agreed(without: readonly NodeId[], nowMs: number): number {
    return Math.min(...this.#asked(without, nowMs).map((node) => this.#allows(this.#wordOf(node))));
  }

  /** Members that take part in the decision: voters, and learners that were heard lately. */
  #asked(without: readonly NodeId[], nowMs: number): readonly NodeId[] {
    const configuration = this.#context.raft.configuration;
    return members(configuration).filter((node) => {
      const heardMs = this.#words.get(node)?.heardMs ?? -Infinity;
      return !without.includes(node) && (isVoter(configuration, node) || nowMs - heardMs < learnerMs);
    });
  }

  #refusal(without: readonly NodeId[], nowMs: number): Failure | undefined {
    const { voters } = this.#context.raft.configuration;
    const left = voters.filter((node) => !without.includes(node)).length;
    const isBelowFloor = this.#version < floorVersion;
    const quorum = this.#context.guard?.isGuarded === true && !isBelowFloor ? byzantineQuorum(voters.length) : majority(voters.length);
    if (left < quorum) return failure('would_lose_quorum', `${left} of ${voters.length} voters would be left; ${quorum} are required`);
    // A dishonest member may have made up a version, and be left out for that.
    const newest = Math.max(...this.#asked(without, nowMs).map((node) => this.#wordOf(node).knows));
    if (this.#agreed(without, nowMs) >= (isBelowFloor ? floorVersion : newest)) return undefined;
    // The previous leader has finished, and its answer was lost. Members that are still silent change nothing of that.
    if (newest <= this.#version && this.#context.applier.state.ts - this.#raisedTs < repeatMs) return undefined;
    const behind = members(this.#context.raft.configuration).filter(
      (node) => !without.includes(node) && this.#allows(this.#wordOf(node)) < newest,
    );
    const holding = behind.filter((node) => this.#wordOf(node).holds);
    // After a new election or a lost link, members take some seconds to say what they know.
    const silent = behind.filter((node) => this.#wordOf(node).knows === 0);
    const detail =
      holding.length > 0
        ? `${holding.join(', ')} holds the upgrade back: set hold-upgrade = false there, and restart it`
        : silent.length > 0
          ? `no word yet from ${silent.join(', ')} on the state versions known there: try again in 10 s, or name a dead node in --without`
          : `state version ${newest} is not known to ${behind.join(', ')}: upgrade and start these nodes, or name a dead one in --without`;
    return failure('upgrade_unfinished', detail, { needed: newest, version: this.#version, behind });
  }
}

/** Notes the time for the node, unless it has had `most` within an hour. */
function takeTurn(times: Map<NodeId, readonly number[]>, node: NodeId, nowMs: number, most: number): boolean {
  const recent = (times.get(node) ?? []).filter((atMs) => nowMs - atMs < hourMs);
  if (recent.length < most) times.set(node, [...recent, nowMs]);
  return recent.length < most;
}
