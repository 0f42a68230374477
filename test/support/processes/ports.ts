import { freeRange } from '../../../daemon/node/addresses.ts';

/** The first of `size` free ports. Test processes that run side by side get different ones. */
export async function freePorts(size: number): Promise<number> {
  const worker = Number(process.env['MOCHA_WORKER_ID'] ?? 0);
  for (;;) {
    const first = await freeRange(size);
    const blocks = [first, first + size - 1].map((port) => Math.floor(port / 1000) % 2);
    if (blocks.every((block) => block === worker % 2)) return first;
  }
}
