import { nodeId } from '../../src/core/ids.ts';
import { silentLogger } from '../../src/core/logger.ts';
import { loadIdentity } from '../../src/transport/identity.ts';
import { startLibp2pTransport } from '../../src/transport/libp2p-transport.ts';
import type { TransportMember } from '../../src/transport/member.ts';

/** Commands to a child process over IPC: first to start, then optionally to wait for a link and to block. */
export type PeerCommand =
  | {
      readonly kind: 'start';
      readonly clusterId: string;
      readonly keyHex: string;
      readonly port: number;
      readonly members: readonly TransportMember[];
    }
  | { readonly kind: 'link' }
  | { readonly kind: 'block'; readonly forMs: number };

/** Reports of the child process: it listens, has a link, or runs again, with the number of links lost so far. */
export type PeerReport = { readonly kind: 'listening' | 'linked' } | { readonly kind: 'unblocked'; readonly linksLost: number };

let onLinked = (): void => {};
const linked = new Promise<void>((resolve) => (onLinked = resolve));
let linksLost = 0;

const report = (what: PeerReport): void => {
  process.send?.(what);
};

async function obey(command: PeerCommand): Promise<void> {
  if (command.kind === 'link') {
    await linked;
    report({ kind: 'linked' });
    return;
  }
  if (command.kind === 'block') {
    // Blocks the event loop without using the processor.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, command.forMs);
    setImmediate(() => report({ kind: 'unblocked', linksLost }));
    return;
  }
  const { privateKey } = loadIdentity(Buffer.from(command.keyHex, 'hex'));
  await startLibp2pTransport({
    privateKey,
    listen: { host: '127.0.0.1', port: command.port },
    members: command.members.map((member) => ({ ...member, nodeId: nodeId(member.nodeId) })),
    handlers: { onFrame() {}, onLink: (_peer, up) => (up ? onLinked() : void linksLost++) },
    logger: silentLogger,
    clusterId: command.clusterId,
  });
  report({ kind: 'listening' });
}

process.on('message', (command: PeerCommand) => void obey(command));
process.on('disconnect', () => process.exit(0));
