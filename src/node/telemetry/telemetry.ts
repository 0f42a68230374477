import { isMembershipKind } from '../../byzantine/certificates/epoch-chain.ts';
import type { Logger } from '../../core/logger.ts';
import type { Clock } from '../../core/time.ts';
import type { NodeEvent } from '../../replica/event-log.ts';
import type { Replica } from '../../replica/replica.ts';
import type { HandedTask } from '../../replica/work/claims.ts';
import type { VoteView } from '../../voting/vote-views.ts';
import type { Voting } from '../../voting/voting.ts';
import type { QueueStats } from '../work/queue-stats.ts';
import { BatchExporter, type BatchExporterCounts, type BatchExporterPorts } from './batch-exporter.ts';
import { type Notice, Notifications, type NotifySettings, webhookOf } from './notifications.ts';
import { collectorOf, type OtlpSettings } from './otlp.ts';
import type { SpanSource } from './spans.ts';
import { TaskMetrics } from './task-metrics.ts';
import { traceparentOf } from './trace-context.ts';
import { type Sampling, Traces } from './traces.ts';
import { family } from './work-metrics.ts';

export interface TelemetrySettings {
  /** Undefined: no traces are made. */
  readonly traces?: (OtlpSettings & Sampling) | undefined;
  readonly notify?: NotifySettings | undefined;
}

interface TelemetryParts {
  readonly replica: Replica;
  readonly queueStats: QueueStats;
  readonly votes: () => Voting | undefined;
  readonly clusterId: string;
  readonly version: string;
  readonly electionTimeoutMs: number;
  readonly sign: (message: Uint8Array) => Uint8Array;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Time in which a leader sends an item if all is well, with a margin. */
const sendingMs = 3000;
/** Limit of the open votes that a scrape looks at. */
const maxVotesLooked = 1000;

/**
 * Tells other systems about the work, by metrics of tasks, traces and notifications. It only reads the log's
 * events and the state, so nothing here can change or delay a command.
 */
export class Telemetry {
  readonly #parts: TelemetryParts;
  readonly #sampling: Sampling | undefined;
  readonly #metrics: TaskMetrics;
  readonly #spans: BatchExporter<SpanSource> | undefined;
  readonly #notices: BatchExporter<Notice> | undefined;
  readonly #notifications: Notifications | undefined;

  constructor({ traces, notify }: TelemetrySettings, parts: TelemetryParts) {
    const { replica, clusterId, version, sign, clock, logger } = parts;
    this.#parts = parts;
    this.#sampling = traces;
    this.#metrics = new TaskMetrics(parts.queueStats, clock.unixMs());
    this.#tell(this.#metrics);
    const keepMs = sendingMs + 2 * parts.electionTimeoutMs;
    const leader = () => (replica.raft.role === 'leader' ? 'self' : replica.raft.leader === undefined ? 'none' : 'other');
    const ports: BatchExporterPorts = { leader, keepMs, clock, logger };
    // A node that starts applies its log again.
    const ownIndex = replica.raft.status().lastIndex;
    const oldTs = clock.unixMs() - keepMs;
    const sources = {
      state: () => replica.state,
      voteOf: (vote: string): VoteView | undefined => parts.votes()?.view(vote),
      isOld: ({ index, ts }: NodeEvent): boolean => index <= ownIndex && ts < oldTs,
    };
    if (traces !== undefined) {
      // Nothing names the node, so that the spans of a second leader equal those of the first.
      const resource = { 'service.name': 'quorate', 'service.version': version, 'quorate.cluster.id': clusterId, ...traces.resource };
      const spans = (this.#spans = new BatchExporter(collectorOf({ ...traces, resource }), ports));
      this.#tell(new Traces(traces, { ...sources, send: (source, count) => spans.add(source, count) }));
    }
    if (notify !== undefined) {
      const notices = (this.#notices = new BatchExporter(webhookOf(notify, { cluster: clusterId, node: replica.id, sign, clock }), ports));
      this.#notifications = new Notifications({ ...sources, clock, send: (notice) => notices.add(notice, 1) });
      this.#tell(this.#notifications);
    }
  }

  /** A bug in a mere observer must not end the node, because all nodes get the same events. */
  #tell(observer: Pick<Traces, 'onEvents'>): void {
    const { replica, logger } = this.#parts;
    replica.events.subscribe((batch) => {
      try {
        observer.onEvents(batch);
      } catch (error) {
        logger.error({ err: error }, 'some events are missing in metrics, traces or notifications');
      }
    });
  }

  /** Gives a task the context of its attempt. Without traces it keeps the submitter's, because no span lies between. */
  traced(handed: HandedTask): HandedTask {
    if (this.#sampling === undefined) return handed;
    const task = this.#parts.replica.state.tasks.get(handed.taskId);
    // In place, because a copy of so many fields takes as long as all the rest.
    return task === undefined ? handed : Object.assign(handed, { traceparent: traceparentOf(task, handed, this.#sampling.shares) });
  }

  tick(): void {
    this.#notifications?.tick();
    this.#spans?.tick();
    this.#notices?.tick();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#spans?.stop(), this.#notices?.stop()]);
  }

  /** Its metrics as Prometheus text. */
  text(): string {
    const { replica, clock } = this.#parts;
    const votes = this.#parts.votes();
    const open = votes?.list(Math.min(votes.counters.open, maxVotesLooked)) ?? [];
    const needed = open.filter(({ state, kind }) => state === 'open' && isMembershipKind(kind)).length;
    return [
      this.#metrics.text(replica.state, Math.max(replica.state.ts, clock.unixMs())),
      family('certificates_needed', 'gauge', 'Open votes on a change of the members', [[{}, needed]]),
      countsText('spans', 'Spans', this.#spans?.counts),
      countsText('notifications', 'Notifications', this.#notices?.counts),
    ].join('');
  }
}

const countsText = (name: string, what: string, { sent, dropped }: BatchExporterCounts = { sent: 0, dropped: 0 }): string =>
  family(`${name}_sent_total`, 'counter', `${what} that their receiver has accepted from this node`, [[{}, sent]]) +
  family(`${name}_dropped_total`, 'counter', `${what} dropped because their receiver was down, slow or unwilling`, [[{}, dropped]]);
