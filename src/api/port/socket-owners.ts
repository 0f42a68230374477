import { createReadStream, existsSync } from 'node:fs';
import { isIPv4, type Socket } from 'node:net';
import { endianness } from 'node:os';

/** The TCP sockets of this network namespace, each with its owner: proc_net(5). Without IPv6 the second is missing. */
const tables = ['/proc/net/tcp', '/proc/net/tcp6'] as const;

/** Whether the system tells which user has made a connection on loopback. */
export const canTellOwners = (): boolean => process.platform === 'linux' && existsSync(tables[0]);

/** A reading may skip a row if other sockets close meanwhile. */
const maxReadings = 3;

type Connection = Pick<Socket, 'localAddress' | 'localPort' | 'remoteAddress' | 'remotePort'>;

interface Question {
  /** The two ends of the client's socket, as a table writes them. */
  readonly ends: string;
  readonly answer: (isOwn: boolean) => void;
  readingsLeft: number;
}

/**
 * Tells whether a connection on loopback comes from this process's user, or from root. Root can read all data anyway,
 * and WSL passes the connections of Windows on as root. A connection whose owner can't be found is foreign.
 *
 * Each connection is looked up once. All that wait share one reading of the tables, which doesn't block the process.
 */
export class SocketOwners {
  readonly #verdicts = new WeakMap<Connection, Promise<boolean> | boolean>();
  #waiting: Question[] = [];
  #isReading = false;

  /** A promise only while the connection is looked up, so that its later requests don't wait. */
  isOwn(connection: Connection): Promise<boolean> | boolean {
    const known = this.#verdicts.get(connection);
    if (known !== undefined) return known;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    this.#verdicts.set(connection, promise);
    const answer = (isOwn: boolean): void => {
      this.#verdicts.set(connection, isOwn);
      resolve(isOwn);
    };
    const { remoteAddress, remotePort, localAddress, localPort } = connection;
    const ends = `${endOf(remoteAddress, remotePort)} ${endOf(localAddress, localPort)}`;
    this.#waiting.push({ ends, answer, readingsLeft: maxReadings });
    if (!this.#isReading) void this.#answerAll();
    return promise;
  }

  /** A reading answers only the questions from before its start: an earlier socket may have had the same ports. */
  async #answerAll(): Promise<void> {
    this.#isReading = true;
    while (this.#waiting.length > 0) {
      const questions = this.#waiting;
      this.#waiting = [];
      const owners = await ownersOf(new Set(questions.map(({ ends }) => ends)));
      for (const question of questions) {
        const owner = owners.get(question.ends);
        if (owner !== undefined) question.answer(owner === 0 || owner === process.geteuid?.());
        else if (--question.readingsLeft > 0) this.#waiting.push(question);
        else question.answer(false);
      }
    }
    this.#isReading = false;
  }
}

/** A row has both ends, five other fields, the owner, a timeout and the inode. */
const rowPattern = /^ *\d+: (\S+ \S+)(?: +\S+){4} +(\d+) +\d+ (\d+) .*\n/gm;

/** An IPv4 address in the table of IPv6 begins like this. */
const mappedPrefix = hexOf([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255]);

/** Reads the tables until it has the owners of all these sockets. */
async function ownersOf(wanted: ReadonlySet<string>): Promise<ReadonlyMap<string, number>> {
  const owners = new Map<string, number>();
  for (const table of tables) {
    let rest = '';
    try {
      for await (const piece of createReadStream(table, { encoding: 'latin1' })) {
        const text = rest + String(piece);
        rest = text.slice(text.lastIndexOf('\n') + 1);
        for (const [, written = '', owner, inode] of text.matchAll(rowPattern)) {
          const ends = written.replaceAll(mappedPrefix, '');
          // A socket that its process has closed has no inode, and seems to be root's.
          if (inode !== '0' && wanted.has(ends)) owners.set(ends, Number(owner));
        }
        if (owners.size === wanted.size) return owners;
      }
    } catch {
      // The sockets of a table that can't be read have no known owner.
    }
  }
  return owners;
}

function endOf(address = '', port = 0): string {
  const bare = address.replace(/^::ffff:(?=.*\.)|%.*/g, '');
  const bytes = isIPv4(bare) ? bare.split('.').map(Number) : bytesOfIPv6(bare);
  return `${hexOf(bytes)}:${port.toString(16).toUpperCase().padStart(4, '0')}`;
}

function bytesOfIPv6(address: string): readonly number[] {
  const [before = [], after = []] = address.split('::').map((part) => part.split(':').filter((group) => group !== ''));
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0');
  return [...before, ...zeros, ...after].map((group) => Number.parseInt(group, 16)).flatMap((word) => [word >> 8, word & 255]);
}

/** The tables write each four bytes as one number of the machine. */
function hexOf(bytes: readonly number[]): string {
  const buffer = Buffer.from(bytes);
  return (endianness() === 'LE' ? buffer.swap32() : buffer).toString('hex').toUpperCase();
}
