import { readFileSync } from 'node:fs';

// For `node --import`: sets the wall clock ahead by the milliseconds in the file `?ahead=`. The monotonic clock stays,
// as it does while a machine sleeps.

const file = new URL(import.meta.url).searchParams.get('ahead') ?? '';
const now = Date.now.bind(Date);
Date.now = () => now() + Number(readFileSync(file, 'utf8'));
