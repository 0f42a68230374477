import { once } from 'node:events';
import { closeSync, constants, openSync, write, writeSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { callFrame, frameSender, kinds, readFrames } from './floor-frames.ts';
import { nodeAlone, withPackages } from './floor-parts.ts';

/**
 * One of three processes that do what a cluster needs at least for a call, and nothing else. The first serves clients.
 * It sends what they write to the other two, all write it to their disks, and it answers once two have. Before it
 * answers a read, it hears one of the others. Arguments: `packages` or `node`, a file to write to, and for the first
 * process the ports of the others.
 */
const [, , base, file = '', ...followers] = process.argv;
const fileBytes = 64 * 1024 * 1024;

const prepared = openSync(file, 'w');
writeSync(prepared, Buffer.alloc(fileBytes));
closeSync(prepared);
const synced = openSync(file, constants.O_RDWR | (process.platform === 'linux' ? constants.O_DSYNC : constants.O_SYNC));
let position = 0;

function save(bytes: Buffer, done: () => void): void {
  if (position + bytes.length > fileBytes) position = 0;
  write(synced, bytes, 0, bytes.length, position, (error) => {
    if (error !== null) throw error;
    done();
  });
  position += bytes.length;
}

const parts = base === 'packages' ? await withPackages(save, `${file}.db`) : nodeAlone(save);

/** Runs what waits together, one group after the other. */
class Groups<T> {
  readonly #run: (group: readonly T[], done: () => void) => void;
  #waiting: T[] = [];
  #isRunning = false;

  constructor(run: (group: readonly T[], done: () => void) => void) {
    this.#run = run;
  }

  add(item: T): void {
    // Gathers what else has arrived in this turn of the event loop.
    if (this.#waiting.push(item) === 1 && !this.#isRunning) setImmediate(() => this.#next());
  }

  #next(): void {
    const group = this.#waiting;
    this.#waiting = [];
    this.#isRunning = group.length > 0;
    if (this.#isRunning) this.#run(group, () => this.#next());
  }
}

const readMark = Buffer.alloc(0);
const ok = Buffer.alloc(1);

/** The other two: each answers a frame once it is on its disk, and an empty one at once. */
const serveFollower = (): Server =>
  parts.listen((socket) => {
    const send = frameSender(socket);
    const saves = new Groups<Buffer>((group, done) =>
      parts.save(group, () => {
        for (const _ of group) send(ok);
        done();
      }),
    );
    readFrames(socket, (bytes) => (bytes.length === 0 ? send(readMark) : saves.add(bytes)));
  });

interface Write {
  readonly bytes: Buffer;
  readonly done: () => void;
}

/** The calls that the first process serves. */
interface Service {
  write(key: string, bytes: Buffer, done: () => void): void;
  /** Calls back once another process has answered. */
  confirm(done: () => void): void;
  /** Calls `onWrite` for each write of the key, and at once if there was one. */
  watch(key: string, onWrite: () => void): void;
  /** Writes a job, and then gives it to a worker. */
  addJob(queue: string, job: Buffer, done: () => void): void;
  /** Calls `begin` with the next job of the queue, once there is one. */
  takeJob(queue: string, begin: (job: Buffer) => void): void;
}

function createService(): Service {
  const links = followers.map((port) => {
    const link = parts.connect(Number(port));
    // Called with the next answers, in the order of the frames.
    const saved: (() => void)[] = [];
    const heard: (() => void)[] = [];

    readFrames(link, (answer) => (answer.length === 0 ? heard : saved).shift()?.());
    return { send: frameSender(link), saved, heard };
  });
  const writes = new Groups<Write>((group, done) => {
    const bytes = parts.entryOf(group.map((each) => each.bytes));
    let copies = 0;
    const onSaved = (): void => {
      if (++copies === 2) for (const each of group) each.done();
    };
    for (const { send, saved } of links) {
      send(bytes);
      saved.push(onSaved);
    }
    parts.save([bytes], () => {
      onSaved();
      done();
    });
  });
  const reads = new Groups<() => void>((group, done) => {
    const [link] = links;
    link?.send(readMark);
    link?.heard.push(() => {
      for (const answer of group) answer();
      done();
    });
  });
  const watchers = new Map<string, (() => void)[]>();
  const written = new Set<string>();
  const queues = new Map<string, { readonly jobs: Buffer[]; readonly workers: ((job: Buffer) => void)[] }>();
  const inQueue = (name: string, add: (jobs: Buffer[], workers: ((job: Buffer) => void)[]) => void): void => {
    const { jobs, workers } = queues.get(name) ?? { jobs: [], workers: [] };
    queues.set(name, { jobs, workers });
    add(jobs, workers);
    for (let job = jobs[0]; job !== undefined && workers.length > 0; job = jobs[0]) {
      jobs.shift();
      workers.shift()?.(job);
    }
  };
  return {
    write: (key, bytes, done) => {
      const onSaved = (): void => {
        done();
        written.add(key);
        for (const tell of watchers.get(key) ?? []) tell();
      };
      writes.add({ bytes, done: onSaved });
    },
    confirm: (done) => reads.add(done),
    watch: (key, onWrite) => {
      watchers.set(key, [...(watchers.get(key) ?? []), onWrite]);
      if (written.has(key)) onWrite();
    },
    addJob: (queue, job, done) => {
      const onSaved = (): void => {
        done();
        inQueue(queue, (jobs) => jobs.push(job));
      };
      writes.add({ bytes: job, done: onSaved });
    },
    takeJob: (queue, begin) => inQueue(queue, (_jobs, workers) => workers.push(begin)),
  };
}

const serveFrames = (service: Service): Server =>
  createServer({ noDelay: true }, (socket) => {
    const send = frameSender(socket);
    readFrames(socket, (content) => {
      const [kind = 0, length = 0] = content;
      const answer = (): void => send(Buffer.of(kind));
      const key = content.toString('latin1', 2, 2 + length);
      if (kind === kinds.write) service.write(key, content, answer);
      else if (kind === kinds.read) service.confirm(() => send(callFrame(kind, '', parts.read(key))));
      else if (kind === kinds.watch) service.watch(key, answer);
      else if (kind === kinds.job) service.addJob(key, content, answer);
      else if (kind === kinds.take) service.takeJob(key, (job) => send(Buffer.concat([Buffer.of(kind), job])));
      else answer();
    });
  });

const serveHttp = (service: Service): Promise<Server> =>
  parts.serveHttp((key, value, answer) =>
    service.write(key, callFrame(kinds.write, key, String(value)), () => answer({ version: position })),
  );

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  return typeof address === 'object' ? (address?.port ?? 0) : 0;
}

if (followers.length === 0) {
  process.send?.({ port: await portOf(serveFollower()) });
} else {
  const service = createService();
  process.send?.({ port: await portOf(serveFrames(service)), httpPort: await portOf(await serveHttp(service)) });
}
process.on('disconnect', () => process.exit());
