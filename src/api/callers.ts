import { timingSafeEqual } from 'node:crypto';
import { type Failure, failure, QuorateError } from '../core/errors.ts';
import { systemClock } from '../core/system-time.ts';
import type { Clock } from '../core/time.ts';
import { Budgets } from '../intake/budgets.ts';
import { hashOf } from '../node/client-token.ts';
import type { Interruption, NodeService } from '../node/service.ts';
import type { ToldEvent } from '../replica/event-log.ts';
import { type Command, commandsIn, inputRefusal, subjectOf } from '../state/commands.ts';
import { refusalBeyond } from '../state/rights.ts';
import type { Subject } from '../state/subject.ts';
import { operatorId, type Scope, type Token, tokenIdIn } from '../state/tokens.ts';
import { indexOfFence } from '../tasks/task.ts';
import type { Need } from './needs.ts';

/** The sender of a request or stream, as far as its token tells. */
export interface Caller {
  /** Id of its token, or `operator`; undefined if none was needed. */
  readonly id: string | undefined;
  /**
   * Why it may not do something, if so. A token that was revoked or has expired since permits nothing. `subject` is
   * called only for a token that isn't an administrator's.
   */
  readonly refusalOf: (need: Scope | 'token', subject?: () => Subject) => Failure | undefined;
}

/** False for the event of a key or lock that the caller may not read: its name may be the id of a session. */
export function maySee({ refusalOf }: Pick<Caller, 'refusalOf'>, event: ToldEvent): boolean {
  const name = event.kind === 'key' ? event.key : event.kind === 'lock' ? event.lock : undefined;
  return name === undefined || refusalOf('read', () => ({ keys: [name] }))?.code !== 'forbidden';
}

/** The sender of a request that needs no token. */
export const anyone: Caller = { id: undefined, refusalOf: () => undefined };

export interface AccessRules {
  /** Whether clients need a token. */
  readonly asksTokens: boolean;
  /** Whether a node without tokens serves everybody, and not only its own user and root. */
  readonly isOpen?: boolean;
  /** Allows acting for this node, for example casting its ballots. Without it, every administrator may. */
  readonly operatorToken: string | undefined;
  /** Whether the operator is an administrator, whatever tokens the log has: a lying voter can replace them all. */
  readonly isOperatorAdmin?: boolean;
  /** Whether `/metrics` needs no token. */
  readonly hasOpenMetrics: boolean;
}

/** Limit of HTTP requests of one token in a second: about half of what a node can serve. */
const requestsPerSecond = 5000;

type Rights = Pick<Token, 'id' | 'scopes'> & Partial<Token>;

/** Knows the senders of requests by their bearer tokens, from the state that this node has applied. */
export class Access {
  readonly #node: Pick<NodeService, 'state' | 'status' | 'readiness' | 'readPoint'>;
  readonly #clock: Pick<Clock, 'unixMs'>;
  readonly #requests: Budgets<string>;
  readonly #asksTokens: boolean;
  readonly #operator: Buffer | undefined;
  readonly #isOperatorAdmin: boolean;
  #hasCaughtUp = false;

  constructor(
    node: Pick<NodeService, 'state' | 'status' | 'readiness' | 'readPoint'>,
    { asksTokens, operatorToken, isOperatorAdmin = false }: Omit<AccessRules, 'hasOpenMetrics'>,
    clock: Clock = systemClock,
  ) {
    this.#node = node;
    this.#clock = clock;
    this.#requests = new Budgets(clock, requestsPerSecond);
    this.#asksTokens = asksTokens;
    this.#isOperatorAdmin = isOperatorAdmin;
    this.#operator = operatorToken === undefined ? undefined : hashOf(operatorToken);
  }

  /** Whether a request with this need can be refused. */
  asksFor(need: Need): boolean {
    return (need === 'operator' && this.#operator !== undefined) || (this.#asksTokens && need !== 'nothing');
  }

  /** The sender of a request. @throws QuorateError if its token does not permit this. */
  async admit(need: Need, bearer: string | undefined, awaitsReplay = need === 'submit' || need === 'work'): Promise<Caller> {
    if (need === 'nothing' || !this.asksFor(need)) return anyone;
    if (need === 'operator' && this.#operator === undefined) return await this.admit('admin', bearer, awaitsReplay).then(() => anyone);
    const hash = bearer === undefined ? undefined : hashOf(bearer);
    const isOperator = hash !== undefined && this.#operator !== undefined && timingSafeEqual(hash, this.#operator);
    if (need === 'operator') {
      if (!isOperator) throw new QuorateError(hash === undefined ? operatorNeeded : notOperator);
      return anyone;
    }
    if (hash === undefined) throw new QuorateError(tokenNeeded(need));
    const caller = isOperator ? this.#callerWith(operatorId, () => this.#operatorRights) : await this.#bearerOf(bearer ?? '', hash);
    // Broadcasts, votes, faults and the state of groups bypass the log, which would refuse a token that was revoked.
    if (awaitsReplay && this.#isReplaying() && (need !== 'admin' || this.#canCatchUp())) await this.#node.readPoint('linearizable');
    const refused = caller.refusalOf(need);
    if (refused !== undefined) throw new QuorateError(refused);
    if (!this.#requests.serve(caller.id ?? '', 1, () => {})) throw new QuorateError(tooMany);
    return caller;
  }

  /** True while a new or repaired node passes through old states, with tokens that were revoked long ago. */
  #isReplaying(): boolean {
    if (this.#hasCaughtUp) return false;
    const { isCatchingUp = false, leader, appliedIndex, lost } = this.#node.status();
    this.#hasCaughtUp = !isCatchingUp;
    return isCatchingUp && (leader !== null || appliedIndex === 0 || lost === 'store');
  }

  /** False without a majority or a working disk. An administrator must be able to examine such a node. */
  #canCatchUp(): boolean {
    const { leader, disk } = this.#node.status();
    const hasQuorum = this.#node.readiness().checks.some(({ name, ok }) => name === 'quorum' && ok);
    return leader !== null && hasQuorum && disk.isHung !== true;
  }

  async #bearerOf(bearer: string, hash: Buffer): Promise<Caller> {
    const id = tokenIdIn(bearer);
    if (id === undefined) throw new QuorateError(invalid);
    const find = (): Token | undefined => this.#node.state().tokens.get(id);
    // The token may be newer than this node's state.
    if (find() === undefined) await this.#node.readPoint('linearizable');
    const known = find()?.hash;
    if (known === undefined || !timingSafeEqual(hash, Buffer.from(known, 'hex'))) throw new QuorateError(invalid);
    return this.#callerWith(id, () => {
      const token = find();
      // Without a majority the log's time stands still, so the clock counts too.
      const isValid = token?.hash === known && (token.endTs === undefined || token.endTs > this.#clock.unixMs());
      return isValid ? token : undefined;
    });
  }

  /** The operator may read. Until there is an administrator it is one, to create the cluster's first token. */
  get #operatorRights(): Rights {
    const hasAdmin = [...this.#node.state().tokens.all()].some(({ scopes }) => scopes.includes('admin'));
    return { id: operatorId, scopes: hasAdmin && !this.#isOperatorAdmin ? ['read'] : ['admin'] };
  }

  #callerWith(id: string, rights: () => Rights | undefined): Caller {
    return {
      id,
      refusalOf: (need, subject) => {
        const token = rights();
        if (token === undefined) return invalid;
        if (need !== 'token' && !token.scopes.includes(need) && !token.scopes.includes('admin')) return lacking(need, token);
        return subject && refusalBeyond(token, subject, this.#node.state());
      },
    };
  }
}

const operatorNeeded = failure(
  'operator_required',
  "only this node's operator may do this: send the node's operator.token as bearer token",
);
const notOperator = failure('operator_refused', "the token is not this node's operator.token; each node has its own");
const tooMany = failure('overloaded', `this token sends more than ${requestsPerSecond} requests a second; retry later or use a stream`);
const invalid = failure('unauthorized', 'the token is unknown, revoked or expired');

const tokenNeeded = (need: Need): Failure =>
  failure('unauthorized', `this needs a token${need === 'token' ? '' : ` with the scope ${need}`}: send it as bearer token`);
const lacking = (scope: Scope, { id, scopes }: Rights): Failure =>
  failure('forbidden', `this needs the scope ${scope}; token ${id} has ${scopes.join(', ')}`, { scope });

/** The parts of a request that depend on the client's token. */
export function rightsOf(
  { needs }: { readonly needs: Need },
  { id, refusalOf }: Caller,
  key: string | undefined,
  node: NodeService,
  signal: Interruption,
) {
  const idempotencyKey = id === undefined || key === undefined ? key : `${id}/${key}`;
  const refusal = (subject?: () => Subject, scope?: Scope): Failure | undefined =>
    needs === 'operator' || needs === 'nothing' ? undefined : refusalOf(scope ?? needs, subject);
  const check = (subject: () => Subject, scope?: Scope): void => {
    const refused = refusal(subject, scope);
    if (refused !== undefined) throw new QuorateError(refused);
  };
  return {
    idempotencyKey,
    refusal,
    check: (subject: Subject = {}, scope?: Scope) => check(() => subject, scope),
    submit: async (command: Command, own?: string) => {
      for (const each of commandsIn(command)) check(() => subjectOf(each));
      const flawed = inputRefusal(command);
      if (flawed !== undefined) throw new QuorateError(flawed);
      return await node.submit(command, { signal, idempotencyKey: own, by: id });
    },
  };
}

/** Waits until this node knows a registration. Until then, it can't tell whose agent it is. */
export async function knowRegistration(node: Pick<NodeService, 'state' | 'readPoint'>, generation: number): Promise<void> {
  if (node.state().index < generation) await node.readPoint('linearizable');
}

/** Whether this node has yet to apply the assignment with this fence. Until then, it can't tell whose task it is. */
export const lacksAssignment = (node: Pick<NodeService, 'state'>, fence: number): boolean => node.state().index < indexOfFence(fence);

/** The token of a header `Authorization`. */
export const bearerOf = (authorization: string | undefined): string | undefined => /^Bearer (.+)$/i.exec(authorization ?? '')?.[1];
