import { spawn } from 'node:child_process';
import { join } from 'node:path';
import type { Operator } from './operator.ts';
import { putFile } from './rig/programs.ts';
import { gateway } from './rig/router.ts';

/** Serves the remote `store` of rclone from the operator's folder `bucket`, and writes its `rclone.env`. */
export function serveBucket({ folder }: Operator): { stop(): void } {
  const address = `${gateway}:9800`;
  putFile(join(folder, 'bucket/.keep'), '');
  putFile(join(folder, 'rclone.env'), `RCLONE_CONFIG_STORE_TYPE=webdav\nRCLONE_CONFIG_STORE_URL=http://${address}\n`);
  const server = spawn('rclone', ['serve', 'webdav', join(folder, 'bucket'), '--addr', address], { stdio: 'ignore' });
  return { stop: () => void server.kill() };
}
