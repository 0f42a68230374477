import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium } from 'playwright-core';

/** Starts the first Chromium on the PATH, without a window. @throws Error if there is none. */
export async function startBrowser(...flags: string[]): Promise<Browser> {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const executablePath = ['chromium', 'chromium-browser', 'google-chrome']
    .flatMap((name) => folders.map((folder) => join(folder, name)))
    .find((path) => existsSync(path));
  if (executablePath === undefined) throw new Error('no browser on the PATH: install the Debian package chromium');
  // An emulated graphics card only takes processor time.
  const args = [...flags, '--disable-gpu', '--disable-software-rasterizer'];
  // Chromium's own sandbox needs a user other than root.
  return await chromium.launch({ executablePath, args: [...args, ...(process.getuid?.() === 0 ? ['--no-sandbox'] : [])] });
}
