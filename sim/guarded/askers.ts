import { signBatch } from '../../src/byzantine/certificates/attestation.ts';
import { encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { approval, endOfVote, type GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import { configurationDigest, decodeSignedProposal } from '../../src/byzantine/encoding/encoding.ts';
import { submission } from '../../src/client/arguments.ts';
import { taskId, type TaskId } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { forLog } from '../../src/node/votes/logged-vote-driver.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { Command } from '../../src/state/commands.ts';
import { approvalPayload } from '../../src/tasks/gates/approval.ts';
import type { Voting } from '../../src/voting/voting.ts';
import { hold } from '../violation.ts';
import { simulatedSign } from '../world/vote-keys.ts';
import type { DeciderPorts } from './decider-ports.ts';
import { requestOf } from './votes-of-clients.ts';

const patienceMs = 2000;

/**
 * Clients that ask for votes through the log, and never wait for them. They repeat their questions at any node, as
 * after a crash, cancel and retry the tasks that wait for an approval, and send certificates that lack a quorum.
 */
export class Askers {
  readonly #ports: DeciderPorts;
  #turns = 0;

  constructor(ports: DeciderPorts) {
    this.#ports = ports;
  }

  start(): void {
    const { queue, random } = this.#ports;
    queue.after(random.below(150_000), () => {
      const running = this.#ports.running();
      for (const { votes } of running) if (votes !== undefined) this.#castBallots(votes);
      const { replica, votes } = running[random.below(Math.max(1, running.length))] ?? {};
      if (replica !== undefined && votes !== undefined && !this.#ports.isHealed()) this.#act(replica, votes);
      this.start();
    });
  }

  #act(replica: Replica, votes: Voting): void {
    const { random } = this.#ports;
    // Each number comes up several times.
    const number = Math.floor(this.#turns++ / 16) + random.below(2);
    const id = taskId(`asked-${number}`);
    const task = replica.state.tasks.get(id);
    const draw = random.below(10);
    if (draw < 4) this.#ask(replica, votes, { kind: 'asked', subject: `question ${number}`, payload: 'x' }, undefined);
    else if (draw === 4) this.#forge(replica, votes);
    else if (task === undefined) send(replica, submission({ type: 'asked', requires: ['rare'], approval: 'vote' }, id));
    else if (task.state === 'cancelled') send(replica, { op: 'RetryTask', task: id });
    else if (draw === 5) send(replica, { op: 'CancelTask', task: id });
    else this.#ask(replica, votes, { kind: 'task-approve', subject: `task:${id}`, payload: approvalPayload(task) }, id);
  }

  #ask(replica: Replica, votes: Voting, action: GuardedAction, approves: TaskId | undefined): void {
    const request = requestOf(action, 3000);
    const signed = votes.refusalOf(request) ?? votes.sign(request);
    if ('code' in signed) return;
    const terms = { ...action, options: request.options, minSupport: undefined, timeoutMs: request.timeoutMs, validMs: undefined };
    const key = `${action.subject} ${action.payload}`;
    const asked = approves === undefined ? 'the same' : `${this.#turns}`;
    send(replica, { op: 'OpenVote', key, request: asked, approves, terms, proposal: forLog(signed) });
  }

  /** Sends an approval of an open vote that only this node has signed. */
  #forge(replica: Replica, { configuration }: Voting): void {
    const [vote] = replica.state.votes.open.values();
    const proposal = vote?.proposal && decodeSignedProposal(nodeHashes, Uint8Array.fromBase64(vote.proposal.signed));
    if (proposal === undefined) return;
    const { cluster, epoch, members } = configuration;
    const outcome = Uint8Array.of(0);
    const attestation = { cluster, epoch, configuration: configurationDigest(nodeHashes, configuration), proposal: proposal.id, outcome };
    const member = members.findIndex(({ nodeId }) => nodeId === replica.id);
    const signatures = signBatch(nodeHashes, simulatedSign(replica.id), [{ type: 'attestation', attestation }]);
    const attesters = signatures.map((signature) => ({ member, signature }));
    const certificate = encodeCertificate({ attestation, memberCount: members.length, attesters, proposal, ballots: [] });
    replica.requests.ask({ kind: 'enact', action: endOfVote, certificate }, patienceMs, ({ ok }) =>
      hold(!ok, 'certified-only', () => `vote ${proposal.id} was ended without a quorum`),
    );
  }

  #castBallots(votes: Voting): void {
    const { random } = this.#ports;
    for (const { id } of votes.questionsFor(['opinion:asked', 'opinion:task-approve']))
      if (random.below(4) === 0) votes.cast(id, random.below(8) === 0 ? 'reject' : approval, () => {});
  }
}

const send = ({ requests }: Replica, command: Command): void => requests.submit(command, undefined, patienceMs, () => {});
