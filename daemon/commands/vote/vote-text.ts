import { hash } from 'node:crypto';
import * as z from 'zod';
import { evidenceAnswer, voteAnswer } from '../../../src/contract/answers/votes.ts';
import { itemOf, pickFields } from '../../../src/contract/lenient.ts';
import { emptyDigest, meaningOf } from '../../../src/core/vote-meaning.ts';
import { visible } from '../../cli/output.ts';
import { quoted, voteIdSchema } from '../../cli/suggestions.ts';

export const voteSchema = pickFields(
  voteAnswer,
  'id',
  'state',
  'kind',
  'subject',
  'outcome',
  'n',
  'f',
  'quorum',
  'minSupport',
  'options',
  'payload',
  'payloadDigest',
  'proposer',
  'timeoutMs',
  'leftMs',
  'notAfterMs',
  'task',
  'step',
  'ballots',
  'lateBallot',
  'certificate',
).extend({ id: voteIdSchema, certificate: z.unknown().optional(), state: voteAnswer.shape.state });
export type VoteAnswer = z.infer<typeof voteSchema>;

export const evidenceSchema = pickFields(itemOf(evidenceAnswer), 'kind', 'node', 'proposal', 'detail', 'isTransferable').loose();

export const evidenceHead = ['NODE', 'KIND', 'VOTE', 'CONVINCES OTHERS', 'WHAT'] as const;
export const evidenceRow = ({ node, kind, proposal, isTransferable, detail }: z.infer<typeof evidenceSchema>): readonly string[] => [
  node,
  kind,
  proposal.slice(0, 16),
  isTransferable ? 'yes' : 'no',
  detail,
];

/** Characters of a payload that is shown among the other fields. */
const maxShortLength = 256;

/**
 * Describes a vote completely, so that no one approves something that wasn't shown. A long payload comes first.
 * Otherwise it could push the other fields off the screen, and imitate them.
 */
export function voteText(vote: VoteAnswer, nameOf: (nodeId: string) => string): string {
  const outcome =
    vote.state === 'open'
      ? openText(vote)
      : vote.state === 'decided'
        ? `decided: ${vote.outcome ?? ''}`
        : `no consensus (${vote.outcome ?? ''})`;
  const isEmpty = vote.payloadDigest === emptyDigest;
  const absent = vote.state === 'open' ? 'not here yet' : 'nodes keep none once a vote has ended';
  const meaning = meaningOf(vote, nameOf);
  const payload = vote.payload ?? (isEmpty ? 'none' : `${absent}; its SHA-256 is ${vote.payloadDigest}`);
  const isLong = payload.includes('\n') || plainly(payload).length > maxShortLength;
  const lines: readonly (readonly [string, string])[] = [
    ['vote', vote.id],
    ['about', `${vote.subject} (${vote.kind})`],
    ...(vote.task === undefined ? [] : [['asked', askerText(vote)] as const]),
    ...(meaning === undefined ? [] : [['means', meaning] as const]),
    ['payload', isLong ? `all that stands above; ${Buffer.byteLength(payload)} bytes` : payload],
    ['options', vote.options.join(', ')],
    ['from', nameOf(vote.proposer)],
    ['act by', ['evict', 'membership'].includes(vote.kind) ? 'if approved, until the next epoch' : expiryText(vote.notAfterMs)],
    ['result', outcome],
    ['rule', `${vote.minSupport} of ${vote.n} members; ${vote.f} may lie`],
    ...vote.ballots.map(({ node, choice }) => ['ballot', `${nameOf(node)}: ${choice ?? 'abstains'}`] as const),
    ...(vote.lateBallot === undefined ? [] : [['ballot', `this node: ${vote.lateBallot}, which came too late`] as const]),
  ];
  const above = isLong ? [...payload.split('\n').map((line) => `| ${visible(line, '\t')}`), ''] : [];
  return [...above, ...lines.map(([name, text]) => `${name.padEnd(8)}${plainly(text)}`)].join('\n');
}

/** Names the handler that waits for a vote. */
export const askerText = ({ task, step }: Pick<VoteAnswer, 'task' | 'step'>): string => `by task ${task}: ${step}`;

function openText({ timeoutMs, leftMs }: VoteAnswer): string {
  if (leftMs === 0) return 'open; the time to vote is up, and the members have yet to agree on the outcome';
  return `open; members have ${timeoutMs / 1000} s to vote${leftMs === undefined ? '' : `, this one ${Math.floor(leftMs / 1000)} s more`}`;
}

/** A proposer may name a time beyond the last date. */
export const expiryText = (unixMs: number): string =>
  Number.isNaN(new Date(unixMs).getTime()) ? 'no end' : new Date(unixMs).toISOString();

interface Asked {
  readonly kind: string;
  readonly subject: string;
  readonly payload?: string;
}

/** The command for a ballot. A lying node may name the id of another vote, so it says what the vote is about. */
export function castCommand(id: string, choice: string, { kind, subject, payload }: Asked): string {
  const digest = payload === undefined ? '' : ` --payload-digest ${hash('sha256', payload)}`;
  return visible(`quorate vote cast ${id} ${choice}${digest} --kind ${quoted(kind)} --subject ${quoted(subject)}`);
}

/** The question before a ballot. It repeats what the vote is about. */
export const ballotQuestion = ({ kind, subject }: VoteAnswer, choice: string): string =>
  `About ${plainly(subject)} (${plainly(kind)}):\nCast ${visible(choice)}? A ballot can't be changed. [y/N] `;

/** Also marks runs of blanks, with which a text could reach the next line of a terminal unnoticed. */
const plainly = (text: string): string =>
  visible(text).replaceAll(/[\s\u2800\p{Default_Ignorable_Code_Point}]{3,}/gu, ({ length }) => `[${length} blanks]`);
