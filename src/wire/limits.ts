/**
 * Limit of a frame between nodes. It holds a batch of entries (1 MiB) with its header, a snapshot chunk or many small
 * messages. Larger frames would delay heartbeats.
 */
export const maxFrameBytes = 8 * 1024 * 1024;
/** Limit of one command in the log: 1 MiB, the largest HTTP body, plus the other fields. */
export const maxCommandBytes = 1024 * 1024 + 8 * 1024;
/**
 * Limit of msgpack values in one command, above the 4,096 items of the longest list. Without it, a command of the
 * largest size could take a third of a second to decode, at every node.
 */
export const maxCommandValues = 2 ** 16;
/** Limit of commands in one log entry, so that applying an entry takes far less than a heartbeat interval. */
export const maxCommandsPerEntry = 4096;
/**
 * Size at which an entry is closed, so that writing and sending it takes a few milliseconds. A larger command gets an
 * entry of its own.
 */
export const maxEntryBytes = 1024 * 1024;
/** Certificates in the log have no ballots: with 128 members they take about 30 KiB. */
export const maxCertificateLength = 640 * 1024;
/** Limit of a vote's subject. */
export const maxSubjectLength = 256;
export const maxGuardedPayloadLength = 64 * 1024;
/**
 * How long an agent's claim may wait for work on the stream, whose pings show that both ends still exist. Over HTTP it
 * is 30 s, because of proxies.
 */
export const maxClaimWaitMs = 3_600_000;
/** Limit of the heartbeats in one request. */
export const maxSharedBeats = 64;
/** Size of a snapshot chunk, small enough that heartbeats fit between chunks. */
export const snapshotChunkBytes = 256 * 1024;
/**
 * Larger than a chunk's usual size, because one large record makes a larger chunk. A follower that can't read a chunk
 * never gets the state. The largest command may triple: each byte that isn't UTF-8 is read as U+FFFD.
 */
export const maxChunkBytes = 14 * snapshotChunkBytes;
/** Limit of chunks, so that no snapshot is endless. That is 256 GiB in chunks of the usual size. */
export const maxSnapshotChunks = 2 ** 20;
/** Limit of a message to a swarm, as JSON text. */
export const maxBroadcastLength = 64 * 1024;
/** Limit of voters and learners in one cluster. */
export const maxFrameMembers = 512;
