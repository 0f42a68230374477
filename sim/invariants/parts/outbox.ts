import type { NodeId } from '../../../src/core/ids.ts';
import type { RaftMessage } from '../../../src/raft/messages.ts';
import { FrameOutbox, type OutboxPorts } from '../../../src/replica/outbox.ts';
import type { Frame } from '../../../src/wire/frames.ts';
import type { Reply } from '../../../src/wire/questions.ts';
import { hold } from '../../violation.ts';

const name = 'outbox-loses-nothing';
const maxDataBytes = 1024 * 1024;

interface OutboxListener {
  onSent(frame: Frame, bytes: Uint8Array): void;
  onReply(to: NodeId, id: number, reply: Reply): void;
  /** The replies of a turn have left. */
  onReplied(): void;
}

/** Things that were handed to the outbox, and have yet to leave. */
class Unsent<T> {
  readonly #items: { readonly to: NodeId; readonly item: T }[] = [];

  add(to: NodeId, item: T): void {
    this.#items.push({ to, item });
  }

  onSent(to: NodeId, item: T): void {
    const at = this.#items.findIndex((each) => each.to === to);
    hold(this.#items[at]?.item === item, name, () => `${to} is sent something twice or out of turn`);
    if (at === 0) this.#items.shift();
    else this.#items.splice(at, 1);
  }

  onFlushed(): void {
    if (this.#items.length > 0) hold(false, name, () => `something for ${this.#items[0]?.to} was not sent`);
  }
}

/**
 * Messages and replies leave once, in order, by the next flush. Only a request for proof is left out, if it was sent in
 * this tick. Several messages share at most 1 MiB of data, and exactly the peers that were told nothing get a ping.
 */
export class CheckedOutbox extends FrameOutbox {
  readonly #listener: OutboxListener;
  readonly #sent: Uint8Array[];
  readonly #messages = new Unsent<RaftMessage>();
  readonly #replies = new Unsent<Reply>();
  readonly #asked = new Map<NodeId, string>();
  readonly #spokeAt = new Map<NodeId, number>();
  #pinged: NodeId[] = [];
  #ticks = 0;

  constructor(clusterTag: number, ports: OutboxPorts, listener: OutboxListener) {
    const sent: Uint8Array[] = [];
    const send: OutboxPorts['send'] = (to, bytes) => {
      sent.push(bytes);
      ports.send(to, bytes);
    };
    super(clusterTag, { ...ports, send });
    this.#sent = sent;
    this.#listener = listener;
  }

  override raft(to: NodeId, message: RaftMessage): void {
    this.#messages.add(to, message);
    super.raft(to, message);
  }

  override reply(to: NodeId, id: number, reply: Reply): void {
    this.#listener.onReply(to, id, reply);
    this.#replies.add(to, reply);
    super.reply(to, id, reply);
  }

  override frame(to: NodeId, frame: Frame): void {
    super.frame(to, frame);
    const bytes = this.#sent.pop();
    const isRepeat = frame.kind === 'unproven' && this.#isRepeat(to, frame.epoch);
    hold(isRepeat === (bytes === undefined), name, () => `the frame ${frame.kind} for ${to} was ${isRepeat ? 'repeated' : 'not sent'}`);
    if (bytes !== undefined) this.#listener.onSent(frame, bytes);
    if (frame.kind === 'ping') this.#pinged.push(to);
    if (frame.kind === 'reply') for (const { reply } of frame.replies) this.#replies.onSent(to, reply);
    if (frame.kind !== 'raft') return;
    for (const message of frame.messages) this.#messages.onSent(to, message);
    if (frame.messages.length > 1) hold(dataBytesOf(frame.messages) <= maxDataBytes, name, () => `a frame for ${to} is too large`);
  }

  #isRepeat(to: NodeId, epoch: number): boolean {
    const last = this.#asked.get(to);
    const now = `${this.#ticks} ${epoch}`;
    this.#asked.set(to, now);
    return last === now;
  }

  override noteSent(to: NodeId): void {
    this.#spokeAt.set(to, this.#ticks);
    super.noteSent(to);
  }

  override tick(): void {
    this.#ticks++;
    super.tick();
  }

  override ping(peers: readonly NodeId[], silentTicks: number): void {
    this.#pinged = [];
    const isSilent = (peer: NodeId): boolean => (this.#spokeAt.get(peer) ?? -Infinity) + silentTicks <= this.#ticks;
    const due = peers.filter(isSilent);
    super.ping(peers, silentTicks);
    // A ping that is relayed tells a second peer something too.
    hold(!due.some(isSilent) && this.#pinged.length <= due.length, name, () => `[${this.#pinged.join()}] got pings, not [${due.join()}]`);
  }

  override flush(): void {
    super.flush();
    this.#messages.onFlushed();
  }

  override flushReplies(): void {
    super.flushReplies();
    this.#replies.onFlushed();
    this.#listener.onReplied();
  }
}

function dataBytesOf(messages: readonly RaftMessage[]): number {
  let bytes = 0;
  for (const message of messages) {
    if (message.type === 'InstallSnapshot') bytes += message.data.length;
    if (message.type === 'AppendEntries') for (const { data } of message.entries) bytes += data.length;
  }
  return bytes;
}
