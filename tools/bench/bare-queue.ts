import { connect } from 'node:net';
import type { JobQueue } from '../../daemon/bench/job-queues.ts';
import { callFrame, frameSender, kinds, readFrames } from './floor-frames.ts';

/** The bare processes of `floor.ts` as a job queue. */
export function openBareQueue(port: number, name: string): JobQueue {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true });
  const send = frameSender(socket);
  /** Answers of one kind come in the order of the calls. */
  const waiting = new Map<number, (() => void)[]>([
    [kinds.job, []],
    [kinds.write, []],
  ]);
  let begin = (_job: Buffer): void => {};
  readFrames(socket, (content) => {
    const [kind = 0] = content;
    if (kind === kinds.take) begin(content.subarray(1));
    else waiting.get(kind)?.shift()?.();
  });
  const call = (kind: number, value: string): Promise<void> =>
    new Promise((resolve) => {
      waiting.get(kind)?.push(resolve);
      send(callFrame(kind, name, value));
    });
  return {
    add: (payloads) => Promise.all(payloads.map((payload) => call(kinds.job, JSON.stringify(payload)))),
    work: ({ slots, onBegun }, onDone) => {
      const take = (): void => send(callFrame(kinds.take, name));
      begin = (job) => {
        const payload: unknown = JSON.parse(job.toString('latin1', 2 + name.length));
        onBegun?.(payload);
        void call(kinds.write, 'done').then(() => onDone(payload));
        take();
      };
      for (let i = 0; i < slots; i++) take();
      return Promise.resolve();
    },
    close: () => Promise.resolve(void socket.destroy()),
  };
}
