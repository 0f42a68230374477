import type { Command } from 'commander';
import type { Context } from './cli/context.ts';
import { type Groups, programOf } from './command-tree.ts';

/** Headings of `quorate help --all`, with their commands in order. A file is loaded only for its own commands. */
const groups: Groups = {
  'Every day:': {
    dev: async () => (await import('./commands/dev.ts')).addDevCommands,
    task: async () => (await import('./commands/task/task.ts')).addTaskCommands,
    agent: async () => (await import('./commands/agent/agent.ts')).addAgentCommands,
    status: async () => (await import('./commands/status.ts')).addStatusCommands,
    history: async () => (await import('./commands/history/history.ts')).addHistoryCommands,
    ui: async () => (await import('./commands/ui/ui.ts')).addUiCommand,
    waiting: async () => (await import('./commands/people/waiting.ts')).addWaitingCommand,
    approve: async () => (await import('./commands/people/approve.ts')).addApproveCommand,
    land: async () => (await import('./commands/land/land.ts')).addLandCommand,
    answer: async () => (await import('./commands/people/answer.ts')).addAnswerCommand,
    explain: async () => (await import('./commands/explain/explain.ts')).addExplainCommands,
  },
  'Your machines:': {
    'up down': async () => (await import('./commands/machine/up.ts')).addUpCommands,
    invite: async () => (await import('./commands/machine/invite.ts')).addInviteCommand,
    join: async () => (await import('./commands/machine/join.ts')).addJoinCommand,
    leave: async () => (await import('./commands/machine/leave.ts')).addLeaveCommand,
    machine: async () => (await import('./commands/machine/machines.ts')).addMachineCommands,
    service: async () => (await import('./commands/machine/service.ts')).addServiceCommands,
  },
  'Organize work:': {
    batch: async () => (await import('./commands/task/batch-verbs.ts')).addBatchCommands,
    flow: async () => (await import('./commands/task/flow.ts')).addFlowCommands,
    step: async () => (await import('./commands/step/step.ts')).addStepCommands,
    queue: async () => (await import('./commands/queue/queue.ts')).addQueueCommands,
    route: async () => (await import('./commands/route.ts')).addRouteCommands,
    schedule: async () => (await import('./commands/schedule.ts')).addScheduleCommands,
    dlq: async () => (await import('./commands/task/dlq.ts')).addDlqCommands,
    mcp: async () => (await import('./commands/mcp/mcp.ts')).addMcpCommands,
    swarm: async () => (await import('./commands/swarm.ts')).addSwarmCommands,
    group: async () => (await import('./commands/group.ts')).addGroupCommands,
    reservation: async () => (await import('./commands/reservation.ts')).addReservationCommands,
    kv: async () => (await import('./commands/kv.ts')).addKvCommands,
    lock: async () => (await import('./commands/lock/lock.ts')).addLockCommand,
    session: async () => (await import('./commands/session.ts')).addSessionCommands,
  },
  'Decide by vote:': {
    vote: async () => (await import('./commands/vote/vote.ts')).addVoteCommands,
    secret: async () => (await import('./commands/secret.ts')).addSecretCommands,
  },
  'See what happens:': {
    doctor: async () => (await import('./commands/doctor.ts')).addDoctorCommand,
    events: async () => (await import('./commands/events.ts')).addEventsCommand,
    notify: async () => (await import('./commands/notify.ts')).addNotifyCommands,
    audit: async () => (await import('./commands/audit.ts')).addAuditCommands,
    log: async () => (await import('./commands/log/log.ts')).addLogCommand,
    partition: async () => (await import('./commands/partition/partition.ts')).addPartitionCommands,
    probe: async () => (await import('./commands/probe/command.ts')).addProbeCommand,
    plan: async () => (await import('./commands/plan/command.ts')).addPlanCommand,
    debug: async () => (await import('./commands/debug.ts')).addDebugCommands,
  },
  'Run a cluster:': {
    cluster: async () => (await import('./commands/cluster.ts')).addClusterCommands,
    start: async () => (await import('./commands/start.ts')).addStartCommand,
    config: async () => (await import('./commands/config.ts')).addConfigCommands,
    token: async () => (await import('./commands/token.ts')).addTokenCommands,
    member: async () => (await import('./commands/member.ts')).addMemberCommands,
    layout: async () => (await import('./commands/layout.ts')).addLayoutCommands,
    autopilot: async () => (await import('./commands/autopilot.ts')).addAutopilotCommands,
    upgrade: async () => (await import('./commands/upgrade.ts')).addUpgradeCommands,
    snapshot: async () => (await import('./commands/snapshot.ts')).addSnapshotCommands,
    dr: async () => (await import('./commands/dr/dr.ts')).addRecoveryCommands,
  },
  'Simulate, test and measure:': {
    sim: async () => (await import('./commands/sim/sim.ts')).addSimCommands,
    check: async () => (await import('./commands/check/check.ts')).addCheckCommand,
    chaos: async () => (await import('./commands/chaos/chaos.ts')).addChaosCommands,
    bench: async () => (await import('./commands/bench/bench.ts')).addBenchCommands,
  },
  'Other:': {
    context: async () => (await import('./commands/context.ts')).addContextCommands,
    sdk: async () => (await import('./commands/sdk.ts')).addSdkCommand,
    'version completion': async () => (await import('./commands/completion.ts')).addToolCommands,
  },
};

/** The executable with all its commands, or with those that the arguments name. */
export const createProgram = (context: Context, args?: readonly string[]): Promise<Command> => programOf(groups, context, args);
