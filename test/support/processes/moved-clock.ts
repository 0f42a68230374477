import { readFileSync } from 'node:fs';

// For `node --import`: sets the wall clock ahead by the milliseconds in the file `?ahead=`. The monotonic clock stays,
// as it does while a machine sleeps. With `jumps=work` a jump stands for hours of work, which timeouts must count.

const { searchParams } = new URL(import.meta.url);
if (searchParams.get('jumps') === 'work') process.env['QUORATE_COUNT_PAUSES'] = 'true';
const file = searchParams.get('ahead') ?? '';
const now = Date.now.bind(Date);
Date.now = () => now() + Number(readFileSync(file, 'utf8'));
