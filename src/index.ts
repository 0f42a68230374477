// The entry `quorate/node`: internal to the executable, and free to change in every version. Programs use `quorate`,
// which is src/quorate.ts.

export * from './client/index.ts';
export { startApi } from './api/server.ts';
export { answerStarting } from './api/port/starting.ts';
export { honestPart } from './byzantine/quorum.ts';
export { InvariantError } from './core/assert.ts';
export { isName, nodeId, type NodeId } from './core/ids.ts';
export type { Logger } from './core/logger.ts';
export { signingKey } from './crypto/node.ts';
export { type Deed, deedsOf, startLogCheck } from './node/disk/audited-log.ts';
export { oldHeapLimit } from './node/disk/heap-limit.ts';
export { createClientToken } from './node/client-token.ts';
export type { GossipSettings } from './node/gossip/driver.ts';
export { GossipHost, type GossipHostOptions } from './node/gossip/host.ts';
export { type Genesis, guardsMembership, hasNoOtherVoter, type Roster } from './node/members/genesis.ts';
export { joinRequest, type JoinToken, markOfCells, pinOf, readJoinToken } from './node/members/join-token.ts';
export { isAnswerTo, type SignedRoster } from './node/members/signed-roster.ts';
export { foundStore, readStoredLog, type StoppedLog } from './node/disk/new-cluster.ts';
export { continueHistory, importHistory } from './node/disk/founding-history.ts';
export { type HistoryContents, type HistoryOwner, readHistoryFile, type SavedHistory } from './node/disk/history-file.ts';
export type { HistoryRecord } from './tasks/history-records.ts';
export { version } from './core/version.ts';
export { Node, startNode } from './node/node.ts';
export type { NodeConfig } from './node/node-config.ts';
export type { TelemetrySettings } from './node/telemetry/telemetry.ts';
export { inspectSnapshot, loadSnapshot, readSnapshotHeader, type SnapshotContents } from './node/disk/snapshot-file.ts';
export { SnapshotFileError } from './node/disk/hashed-pieces.ts';
export { isAsNew } from './raft/raft-log.ts';
export { LatestFile, readIfThere, syncPath, writeDurably } from './storage/files.ts';
export { lockDirectory } from './storage/level-store.ts';
export { moveIn, moveOut } from './storage/moves.ts';
export { staysInPlace } from './storage/node-store.ts';
export type { MemberInfo } from './state/members.ts';
export { newestVersion as newestStateVersion } from './state/versions.ts';
export { createIdentity, isPeerId, loadIdentity } from './transport/identity.ts';
export type { CellBook, CellRecord } from './node/members/cell-book.ts';
