import { neverReached } from '../../../sim/explore/never-reached.ts';
import type { RunResult } from '../../../sim/run.ts';

/** What the runs of `broadScenarios` need not reach, by the reason. Each entry is the beginning of a name. */
const excused: Readonly<Record<string, readonly string[]>> = {
  'tokens, landings, sealed secrets and copies need the HTTP server or a daemon': [
    'command AdmitMachine',
    'command AskChange',
    'command AskDecision',
    'command BeginRequest',
    'command CreateToken',
    'command NoteLanding',
    'command PutSealKey',
    'command PutSecret',
    'command ReportCopy',
    'command Revoke',
    "log can't open this node's share",
    'log could not pass on a share',
    'log the seal key is damaged',
  ],
  'it needs real files, sockets or telemetry': [
    'command DeleteNotifier',
    'command MoveMember',
    'command NoteNotification',
    'command PutNotifier',
    'log a summary of a batch was not sent',
    'log could not determine the free disk space',
    'log could not start gossipsub',
    'log some events are missing',
  ],
  'another scenario reaches it': [
    'command PutLayout',
    'log RAFT_DIVERGENCE: a node has signed',
    "log a node's clock differs",
    'log ignored a committed',
    'log leadership should move',
    'log rejected an entry or snapshot',
    'log the disk answers again',
    "log the disk doesn't answer",
  ],
  'the drill sends it to a state machine without a cluster': [
    'command BindTask',
    'command ExtendAttempts',
    'command MoveSource',
    'command PutBatchBudget',
    'command ReportBaseFailure',
    'command RewindTask',
  ],
  'no scenario reaches it yet': [
    'command DropVote',
    'log RAFT_DIVERGENCE: a follower says',
    'log cannot write',
    'log could not check the store',
    'log dropped a vote',
    'log dropped what was meant for',
    'log no room for a snapshot',
    "log the leader's log is far ahead",
    "log the leader's state can't be read",
    "log the log can't be read",
    "log the log's time is ahead",
    'log the snapshot is damaged',
  ],
  'it needs more than F liars': ['log two outcomes of one vote'],
  'floors.test.ts counts these': ['raft '],
};

/** Names the commands, states of tasks and log messages that these runs should have reached, and have not. */
export const unreached = (results: readonly RunResult[]): readonly string[] =>
  neverReached(results.flatMap(({ coverage }) => coverage)).filter(
    (name) => !Object.values(excused).some((beginnings) => beginnings.some((beginning) => name.startsWith(beginning))),
  );
