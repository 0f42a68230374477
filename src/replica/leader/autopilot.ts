import { empty } from '../../core/collections.ts';
import type { NodeId } from '../../core/ids.ts';
import { permitOf } from '../../core/permit.ts';
import { approves, isClean, type MemberView, type Observed, plan, type LeaderView } from '../../placement/autopilot.ts';
import { type Exchange, stateOf, type Finding } from '../../placement/finding.ts';
import { defaultPolicy } from '../../placement/policy.ts';
import { isJoint, members } from '../../raft/configuration.ts';
import { floorVersion } from '../../state/versions.ts';
import type { AutopilotReport } from '../../wire/autopilot.ts';
import type { Reply } from '../../wire/questions.ts';
import type { Divergence } from '../audit/divergence.ts';
import type { Context } from '../context.ts';
import type { CommandPipeline } from '../requests/command-pipeline.ts';
import { exchangeOf } from './changes.ts';
import { MemberHealth } from './member-health.ts';
import type { Membership } from './membership.ts';

interface AutopilotParts {
  readonly divergence: Divergence;
  readonly pipeline: Pick<CommandPipeline, 'proposeNow' | 'now'>;
  readonly membership: Pick<Membership, 'isBusy' | 'isCaughtUp' | 'make'>;
}

const hourMs = 3_600_000;
/** Limit of one node's questions that wait for the next finding. It repeats the others. */
const maxAsking = 16;
/** Time between two searches for an approved exchange, and between two tries of one that was refused. */
const pauseMs = 1000;
const voting =
  'the members have to approve the exchange: see `quorate vote list`. Nodes with votes-auto-approve = "autopilot" need no person for it';

/**
 * Carries out the findings of `plan`. Every voter observes the members, because it may lead next or be asked to approve
 * an exchange. Only a serving leader acts, and through `Membership`, which checks each change like one of a person.
 */
export class Autopilot {
  /** Exchanges that this process has proposed. */
  exchanges = 0;
  readonly #context: Context;
  readonly #parts: AutopilotParts;
  readonly #health: MemberHealth;
  #lookedMs: number;
  #servedMs = 0;
  #calmMs = 0;
  /** For how long the split has been unclean. Each node that stops or starts makes it look so for a moment. */
  #uncleanMs = 0;
  #approved: { readonly exchange: Exchange | undefined; readonly atMs: number } | undefined;
  #refused: { readonly detail: string; readonly atMs: number } | undefined;
  #report: AutopilotReport | undefined;
  /** The applied index and the time of that report. */
  #decided = { index: 0, atMs: 0 };
  /** The finding of the last event. */
  #told = '';
  readonly #asking = new Map<NodeId, ((reply: Reply) => void)[]>();

  constructor(context: Context, parts: AutopilotParts) {
    this.#context = context;
    this.#parts = parts;
    this.#health = new MemberHealth(context, (node) => parts.divergence.toldBy(node));
    this.#lookedMs = context.clock.monotonicMs();
  }

  /** Undefined unless this node leads. */
  get report(): AutopilotReport | undefined {
    return this.#report;
  }

  /** Answers with the next finding, which knows all that was written before the question. */
  answer(from: NodeId, respond: (reply: Reply) => void): void {
    this.#asking.set(from, [...(this.#asking.get(from) ?? []), respond].slice(0, maxAsking));
  }

  /** True if this member may approve the exchange without a person. */
  approves(exchange: Exchange): boolean {
    const { applier, clock } = this.#context;
    return approves(this.#memberView(Math.max(applier.state.ts, clock.unixMs())), exchange);
  }

  /** Leadership is over. */
  end(): void {
    this.#servedMs = 0;
    this.#report = this.#approved = this.#refused = undefined;
    this.#told = '';
    this.#asking.clear();
  }

  /** The number of reports and requests of this term. */
  get size(): number {
    return this.#asking.size + Number(this.#report !== undefined);
  }

  /** Called once per heartbeat interval on every node. */
  maintain(nowMs: number): void {
    const { leader, applier, heartbeatMs } = this.#context;
    // A process that was paused has observed nothing meanwhile.
    const passedMs = Math.max(1, Math.round(Math.min(nowMs - this.#lookedMs, 2 * heartbeatMs)));
    this.#lookedMs = nowMs;
    this.#health.look(passedMs, nowMs);
    if (!leader.isServing || applier.state.version < floorVersion) return;
    this.#servedMs += passedMs;
    this.#watchSplit(passedMs);
    if (this.#isSettled(nowMs)) return;
    this.#decided = { index: applier.index, atMs: nowMs };
    const report = this.#decide(nowMs);
    this.#report = report;
    this.#tell(report);
    for (const respond of [...this.#asking.values()].flat()) respond({ kind: 'autopilot', ...report });
    empty(this.#asking);
  }

  /** True if all was well within the last second, and the log, the links and the members are as they were. */
  #isSettled(nowMs: number): boolean {
    const isRecent = this.#decided.index === this.#context.applier.index && nowMs - this.#decided.atMs < pauseMs;
    return isRecent && this.#report?.reason === 'healthy' && this.#asking.size === 0 && this.#uncleanMs === 0 && this.#health.missesNone;
  }

  #decide(nowMs: number): AutopilotReport {
    const view = this.#view(nowMs);
    const planned = plan(view);
    const finding = planned.reason === 'exchange' && planned.exchange !== undefined ? this.#act(planned.exchange, nowMs) : undefined;
    const observed = view.members.filter(({ role }) => role !== 'learner');
    return { ...planned, ...finding, members: observed.map(({ id, missedMs, healthyMs }) => ({ id, missedMs, healthyMs })) };
  }

  /** Takes the next step of an exchange. Returns the reason if it has to wait. */
  #act(exchange: Exchange, nowMs: number): Finding | undefined {
    const { applier, placing, guard, approvalOf } = this.#context;
    const { pipeline, membership } = this.#parts;
    const record = applier.state.members.get(exchange.old);
    const info = placing?.infoOf(exchange.old);
    if (info === undefined) return { reason: 'refused', detail: `the log has no record of ${exchange.old}; use \`quorate member add\`` };
    // The record comes first. Otherwise the node could return with its wish to vote, and become one voter too many.
    if (record?.spare !== true || record.promote) {
      const { nodeId, name, http, peer, labels } = info;
      pipeline.proposeNow({ op: 'PutMember', member: { nodeId, name, http, peer, labels, promote: false, spare: true } });
      return undefined;
    }
    if (this.#refused !== undefined && nowMs - this.#refused.atMs < pauseMs) return { reason: 'refused', detail: this.#refused.detail };
    const change = exchangeOf(exchange.old, exchange.new);
    const action = guard?.requirementOf(change);
    const context = action === undefined ? '' : approvalOf?.(action, true);
    if (context === undefined) return { reason: 'vote', detail: voting };
    membership.make({ ...change, context }, nowMs, {
      // Before the change, so that no log has the change without its record.
      onProposing: () => {
        this.exchanges++;
        pipeline.proposeNow({ op: 'RecordExchange', ...exchange });
      },
      respond: (reply) => {
        if (reply.kind === 'failure') this.#refused = { detail: reply.failure.detail, atMs: this.#lookedMs };
      },
    });
    return undefined;
  }

  #watchSplit(passedMs: number): void {
    const { placing, electionTimeoutMs } = this.#context;
    const split = placing?.split() ?? 'none';
    this.#uncleanMs = isClean(split) ? 0 : this.#uncleanMs + passedMs;
    this.#calmMs = split === 'flapping' || this.#uncleanMs >= electionTimeoutMs ? 0 : Math.min(this.#calmMs + passedMs, this.#servedMs);
  }

  #view(nowMs: number): LeaderView {
    const { id, raft, applier, placing } = this.#context;
    const { pipeline, membership } = this.#parts;
    const ts = pipeline.now();
    return {
      ...this.#memberView(ts),
      leader: id,
      servedMs: this.#servedMs,
      isChanging: membership.isBusy || isJoint(raft.configuration),
      hasGuardLapsed: this.#context.guard?.hasLapsed === true,
      permit: permitOf(applier.state.keys, ts)?.node,
      split: placing?.split() ?? 'none',
      calmMs: this.#calmMs,
      approved: this.#approvedExchange(nowMs),
    };
  }

  #memberView(ts: number): MemberView {
    const { raft, applier, placing, guard } = this.#context;
    const { divergence, membership } = this.#parts;
    const { autopilot = defaultPolicy, exchanges } = applier.state.placement;
    const recent = exchanges.filter((each) => ts - each.ts < hourMs);
    const odd = [...divergence.differing, ...(divergence.audit.result()?.differing ?? [])];
    const observed = members(raft.configuration).map((id): Observed => {
      const { name = id, labels, spare } = placing?.infoOf(id) ?? {};
      const role = raft.configuration.voters.includes(id) ? 'voter' : spare === true ? 'spare' : 'learner';
      const { missedMs, healthyMs } = this.#health.of(id);
      const isCaughtUp = role === 'spare' && !odd.includes(id) && membership.isCaughtUp(id);
      const changes = recent.filter((each) => each.old === id || each.new === id).length;
      const needsPeople = role === 'spare' && placing?.needsPeople(id) === true;
      return { id, name, labels, role, missedMs, healthyMs, isCaughtUp, changes, needsPeople };
    });
    return { policy: autopilot, layout: placing?.layout(), isGuarded: guard?.isGuarded === true, members: observed };
  }

  /** Finds the certificate of a vote that this or an earlier leader has opened, whatever has happened since. */
  #approvedExchange(nowMs: number): Exchange | undefined {
    const { raft, guard, approvalOf, placing } = this.#context;
    if (guard?.isGuarded !== true) return undefined;
    if (this.#approved !== undefined && nowMs - this.#approved.atMs < pauseMs) return this.#approved.exchange;
    const { voters, learners } = raft.configuration;
    const isSpare = (node: NodeId): boolean => placing?.infoOf(node)?.spare === true;
    const candidates = voters.filter(isSpare).flatMap((old) => learners.filter(isSpare).map((spare) => ({ old, new: spare })));
    const exchange = candidates.find((each) => {
      const action = guard.requirementOf(exchangeOf(each.old, each.new));
      return action !== undefined && approvalOf?.(action, false) !== undefined;
    });
    this.#approved = { exchange, atMs: nowMs };
    return exchange;
  }

  /** Reports each new finding that a person should know of, and the end of them. */
  #tell({ reason, detail, exchange }: Finding): void {
    const { logger, events, applier, clock, placing } = this.#context;
    const state = stateOf(reason);
    const isNews = state === 'stopped' || state === 'acting' || reason === 'advise' || reason === 'vote';
    if (!isNews && state === 'waiting') return;
    const key = isNews ? `${reason} ${exchange?.old} ${exchange?.new}` : '';
    if (key === this.#told) return;
    this.#told = key;
    const [old, spare] = [exchange?.old, exchange?.new].map((node) => node && (placing?.infoOf(node)?.name ?? node));
    const fields = { state, reason, old, new: spare };
    logger[state === 'stopped' ? 'warn' : 'info']({ ...fields, detail }, 'autopilot');
    events.note({ kind: 'autopilot', index: applier.index, ts: clock.unixMs(), ...fields, detail });
  }
}
