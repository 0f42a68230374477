import { readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Operator } from './operator.ts';
import { quoted } from './rig/programs.ts';
import { state } from './rig/state.ts';

// `npm run test:deploy -- --stay`: keeps the rig running for a trial by hand.

const operator = await Operator.at('default');
const variables = Object.entries(operator.env).map(([name, value = '']) => quoted(`${name}=${value}`));
// This process doesn't know its id outside its namespace.
const pid = `$(lsns --noheadings --output PID ${readlinkSync('/proc/self/ns/pid').replaceAll(/\D/g, '')} | sort -n | head -n 1)`;
const enter = join(state, 'enter');
const script = `pid=${pid}\nexec nsenter -t $pid -n -m -p --wdns=${operator.folder} env -i ${variables.join(' ')} "\${@:-bash}"`;
writeFileSync(enter, `#!/bin/bash\n${script}\n`, { mode: 0o755 });
process.stdout.write(
  [
    `The rig is up. ${enter} opens a shell in it, or runs its arguments there.`,
    'That shell has kubectl, helm, quorate and a played `docker compose`. The chart of the previous release is in `previous`.',
    'To make DNS late: kubectl annotate namespace default rig/dns-lag-seconds=30',
    `To stop the rig, press Ctrl-C, or run: ${enter} kill ${process.pid}\n`,
  ].join('\n'),
);
