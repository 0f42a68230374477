import { useState } from 'preact/hooks';
import { approvalEffectOf } from '../../src/contract/coding/approval-effect.ts';
import type { ChangeAnswer, ChangeSummary, ReviewRequest } from '../../src/contract/coding/reviews.ts';
import { changeVotePayload, changeVoteSubject, votedChangeOf } from '../../src/core/change-vote.ts';
import type { Vote } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { useRead, useReading } from '../data/reading.ts';
import { lacksBallot, status } from '../data/readings.ts';
import { change as send, get, Refusal, taskPath, withQuery } from '../data/request.ts';
import { may } from '../data/rights.ts';
import { spaced } from '../words.ts';
import { Action, Actions, BallotActions } from './actions.tsx';
import { Ago, Card, Loaded, Pill } from './basics.tsx';

interface OfChange {
  readonly change: ChangeAnswer;
}

export interface Reviewed extends OfChange {
  /** Set in the review queue. Only there do the buttons have keys. */
  readonly onReviewed?: (() => void) | undefined;
}

/** In `localStorage`. */
export const nameKey = 'quorate.name';

export const VerdictPill = ({ change: { verdict, landing } }: { readonly change: ChangeSummary }) => (
  <Pill state={landing?.state === 'merged' ? 'merged' : verdict} />
);

/** Only the change of a task that has succeeded can be approved. */
type Reviewable = Reviewed & { readonly hasSucceeded: boolean };

export const Review = ({ change, onReviewed, hasSucceeded }: Reviewable) => (
  <Card title="Review" aside={<VerdictPill change={change} />}>
    {change.vote !== undefined && <ChangeVote change={change} id={change.vote} />}
    {change.reviews.map(({ verdict, at, by, token, reason, revision }) => (
      <div class="reviewed">
        <p class="quiet">
          <b>{spaced(verdict)}</b> {by && <bdi>by {by} </bdi>}
          {token && `with token ${token} `}· <Ago atMs={Date.parse(at)} />
        </p>
        {reason && <p class="prose">{reason}</p>}
        {revision && (
          <p>
            Goes on as <a href={linkTo('tasks', revision)}>{revision}</a>
          </p>
        )}
      </div>
    ))}
    {change.landing !== undefined && (
      <p class="prose">
        <a href={withQuery(linkTo('reviews'), { landing: change.landing.id })}>Landing onto {change.landing.onto}</a>:{' '}
        {[change.landing.state, change.landing.detail].filter(Boolean).join(' · ')}
      </p>
    )}
    {may('approve') && change.landing?.state !== 'merged' && (
      <ReviewForm change={change} onReviewed={onReviewed} hasSucceeded={hasSucceeded} />
    )}
  </Card>
);

function ReviewForm({ change, onReviewed, hasSucceeded }: Reviewable) {
  const { task, commit, vote } = change;
  const effect = approvalEffectOf(change);
  const [reason, setReason] = useState('');
  const [name, setName] = useState(localStorage.getItem(nameKey) ?? '');
  const give = (verdict: ReviewRequest['verdict']) => async (): Promise<void> => {
    const body: ReviewRequest = { commit, verdict, by: name.trim() || undefined, reason: reason.trim() || undefined };
    if (verdict === 'changes_requested' && body.reason === undefined) throw new Refusal(400, 'Write above what should change.');
    localStorage.setItem(nameKey, name);
    await send('POST', `${taskPath(task)}/reviews`, body);
    setReason('');
    onReviewed?.();
  };
  const revision = change.reviews.at(-1)?.revision;
  const warning = revision && `This change has a revision, ${revision}. A verdict on this earlier version sets the revision aside.`;
  const label = vote === undefined ? 'Your reason, or what should change' : 'What should change';
  return (
    <div class="review">
      {vote === undefined && warning && <p class="remark">{warning}</p>}
      <textarea
        aria-keyshortcuts={onReviewed && 'c'}
        aria-label={label}
        placeholder={label}
        value={reason}
        onInput={({ currentTarget }) => setReason(currentTarget.value)}
      />
      <input aria-label="Your name" placeholder="Your name" value={name} onInput={({ currentTarget }) => setName(currentTarget.value)} />
      <Actions>
        {vote === undefined && hasSucceeded && (
          <Action
            label="Approve"
            needs={['approve']}
            asks={warning && `${warning} Approve ${task} anyway?`}
            shortcut={onReviewed && 'a'}
            run={give('approved')}
            done={`${task} is approved.`}
            look="main"
          />
        )}
        {vote === undefined && (
          <Action
            label="Reject"
            needs={['approve']}
            asks={warning && `${warning} Reject ${task} anyway?`}
            run={give('rejected')}
            done={`${task} is rejected.`}
          />
        )}
        <Action
          label="Ask for changes"
          needs={['approve', 'submit']}
          shortcut={onReviewed && 'Control+Enter'}
          run={give('changes_requested')}
          done={`A revision of ${task} is submitted.`}
        />
      </Actions>
      <p class="quiet">
        {effect !== undefined && `A landing waits for this change. It lands ${effect}. `}
        {vote === undefined
          ? effect === undefined && 'A verdict signs nothing. An approved change lands once a landing names it.'
          : 'Asking casts no ballot, and revokes no approval.'}
      </p>
    </div>
  );
}

/** Whether an open vote is on exactly the commit that the page shows. */
const isVoteOn = ({ subject, payload }: Vote, change: ChangeAnswer): boolean =>
  subject === changeVoteSubject(change.task, change.commit) && payload === changeVotePayload(votedChangeOf(change));

function ChangeVote({ change, id }: OfChange & { readonly id: string }) {
  const own = useReading(status).data;
  const read = useRead(id, () => get<Vote>(`/v1/votes/${encodeURIComponent(id)}`), {
    on: ['vote'],
    againMs: ({ state }) => (state === 'open' ? 2000 : undefined),
  });
  return (
    <Loaded read={read}>
      {(vote) => (
        <div class="reason">
          <p>
            <a href={linkTo('decisions', id)}>The vote</a>{' '}
            {vote.state === 'open'
              ? `has ${vote.ballots.filter(({ choice }) => choice === 'approve').length} of the ${vote.minSupport} approvals that it needs.`
              : `has ended with a certificate: ${vote.outcome}.`}
          </p>
          {change.voteObjection !== undefined && <p>The vote doesn't count for this change: {change.voteObjection}.</p>}
          {own !== undefined && lacksBallot(vote) && isVoteOn(vote, change) && (
            <>
              <p class="quiet">The operator of {own.name} may cast its one ballot on this commit.</p>
              <BallotActions vote={vote} node={own.name} />
            </>
          )}
        </div>
      )}
    </Loaded>
  );
}
