import { drawBallots } from '../../sim/picture/ballots.ts';
import { changeInSubject } from '../../src/core/change-vote.ts';
import { emptyDigest, meaningOf } from '../../src/core/vote-meaning.ts';
import type { Vote, Waiting } from '../data/answers.ts';
import { pagedIn, usePaged } from '../data/paging.ts';
import { filtersIn, linkTo } from '../data/place.ts';
import { useRead, useReading } from '../data/reading.ts';
import { hasTooFewVoters, lacksBallot, nameOf, status, voteOccasions, waiting } from '../data/readings.ts';
import { get, Refusal } from '../data/request.ts';
import { nowMs, reach } from '../data/stream.ts';
import { BallotActions, Download } from '../parts/actions.tsx';
import { Card, Command, Empty, Facts, Heading, Loaded, Pill, Table, Text, toneOf } from '../parts/basics.tsx';
import { useChange } from '../parts/change.tsx';
import { Filters } from '../parts/filters.tsx';
import { List } from '../parts/list.tsx';
import { keyOfWaiting, MoreNeeds, Proof, useNeeds, VoteNeed, WaitingNeed } from '../parts/needs.tsx';
import { Picture } from '../parts/picture.tsx';
import { counted, date, elapsed, number, quoted, spaced } from '../words.ts';

/** Each needs a request for its payload. */
const needsPerPage = 30;
/** Each has a picture. */
const votesPerPage = 50;

const textsOf = (need: Waiting | Vote) =>
  'gate' in need ? [need.task, need.title, need.prompt, need.agent, need.batch, need.queue, need.gate] : [need.subject, need.kind, need.id];

export function Decisions() {
  const { items, open } = useNeeds();
  const { data, ...read } = waiting.read.value;
  const needs = pagedIn({ ...read, data: data && { items: [...open, ...items] } }, textsOf, { size: needsPerPage, name: 'needs' });
  const nothing = (
    <Empty title="Nothing waits for a person" command="quorate task submit deploy --approval person">
      A task can wait for your approval, and an agent can ask you a question.
    </Empty>
  );
  return (
    <>
      <Heading
        title="Decisions"
        lead="The log proves an approval or an answer to those who trust this cluster. A certificate proves a vote to anyone."
      />
      <Filters names={['search']} />
      <Card
        title="Approvals, questions and ballots"
        aside={needs.found.length > needsPerPage ? `${number(needs.found.length)} in all` : undefined}
      >
        <List of="approvals, questions or ballots" paged={needs} empty={nothing}>
          {(shown) => (
            <ul class="needs">
              {shown.map((need) =>
                'gate' in need ? <WaitingNeed key={keyOfWaiting(need)} item={need} /> : <VoteNeed key={need.id} vote={need} />,
              )}
            </ul>
          )}
        </List>
        <MoreNeeds />
      </Card>
      <Votes />
    </>
  );
}

function Votes() {
  const paged = usePaged<Vote>({ path: '/v1/votes', filter: filtersIn(['search']), size: votesPerPage, ...voteOccasions });
  const empty = (
    <Empty title="No votes yet" command={hasTooFewVoters() ? 'quorate member token' : 'quorate vote open release:1.4 --open-for 10m'}>
      The members vote, and the outcome holds even if some of them lie.
      {hasTooFewVoters() && ' That needs four voters; a token lets another node join.'}
    </Empty>
  );
  return (
    <Card title="Votes" aside="the open ones first, then the newest">
      <List of="votes" paged={paged} empty={empty}>
        {(items) => (
          <ul class="votes">
            {items.map((vote) => (
              <li key={vote.id} data-item>
                <div class="name">
                  <a href={linkTo('decisions', vote.id)}>{vote.subject}</a>
                  <span class="quiet">
                    {vote.task !== undefined && <bdi>{`Task ${vote.task} asks: ${vote.step} · `}</bdi>}
                    {vote.kind}
                    <Proof isVote />
                  </span>
                </div>
                <Outcome vote={vote} />
                <Picture draw={(width) => drawBallots(named(vote), width)} />
              </li>
            ))}
          </ul>
        )}
      </List>
    </Card>
  );
}

/** A member names the times of its votes, so they may be no dates. */
const dateOf = (atMs: number): string => (Number.isNaN(new Date(atMs).getTime()) ? 'no valid date' : date(atMs));

function TimeLeft({ vote: { leftMs, openedMs, timeoutMs } }: { readonly vote: Vote }) {
  const ms = leftMs ?? openedMs + timeoutMs - nowMs.value;
  return <span class="figure">{ms > 0 ? elapsed(ms) : 'none'}</span>;
}

const named = (vote: Vote): Vote => ({ ...vote, ballots: vote.ballots.map(({ node, choice }) => ({ node: nameOf(node), choice })) });

const Outcome = ({ vote: { state, outcome } }: { readonly vote: Vote }) => (
  <span class={`pill ${toneOf(outcome === 'reject' ? outcome : state)}`}>
    {outcome === undefined ? state : `${spaced(state)}: ${outcome}`}
  </span>
);

/** `/v1/votes/evidence` is no vote. */
const getVote = (id: string): Promise<Vote> =>
  /^[0-9a-f]{64}(\.\d+)?$/.test(id) ? get(`/v1/votes/${id}`) : Promise.reject(new Refusal(404, `there is no vote ${id}`));

export function VotePage({ id }: { readonly id: string }) {
  const read = useRead(id, () => getVote(id), {
    on: ['vote'],
    againMs: ({ certificate }) => (certificate === undefined ? 1000 : undefined),
  });
  const about = read.data && changeInSubject(read.data.subject);
  return (
    <>
      <Heading title={read.data?.subject ?? 'Vote'} lead={read.data && <Outcome vote={read.data} />} back="Decisions" />
      <Loaded read={read}>
        {(vote) => (
          <div class="sides">
            <div>
              {about !== undefined && <VotedChange {...about} />}
              {vote.payload !== undefined && (
                <Card title="Payload">
                  <Text value={vote.payload} />
                </Card>
              )}
              {vote.payload === undefined && vote.payloadDigest !== emptyDigest && (
                <Card title="Payload">
                  <p class="quiet">
                    {vote.state === 'open' ? 'It has not arrived at this node yet.' : 'Nodes keep none once a vote has ended.'}
                  </p>
                </Card>
              )}
              <Ballots vote={vote} />
              <Certificate vote={vote} />
            </div>
            <Card title="Details">
              <Facts
                facts={{
                  Question: vote.step,
                  'Asked by': vote.task && <a href={linkTo('tasks', vote.task)}>{vote.task}</a>,
                  Kind: vote.kind,
                  Means: meaningOf(vote, nameOf),
                  Opened: dateOf(vote.openedMs),
                  'Opened by': nameOf(vote.proposer),
                  'Time left': vote.state === 'open' && <TimeLeft vote={vote} />,
                  'Act by': ['evict', 'membership'].includes(vote.kind) ? 'if approved, until the next epoch' : dateOf(vote.notAfterMs),
                  'Signed by': vote.certificate?.signers.map(nameOf).join(', '),
                  Quorum: `${vote.quorum} of ${vote.n}`,
                  Tolerates: counted(vote.f, 'lying member'),
                  Id: <code>{vote.id}</code>,
                  Digest: <code>{vote.payloadDigest}</code>,
                }}
              />
            </Card>
          </div>
        )}
      </Loaded>
    </>
  );
}

/** Any client can name a task in a subject, so the link is there only if that task has this commit. */
function VotedChange({ task, commit }: { readonly task: string; readonly commit: string }) {
  return (
    <Card title="Change">
      <Loaded read={useChange(task)}>
        {(change) =>
          change.commit === commit ? (
            <a href={linkTo('tasks', task)}>Read the diff of {task}</a>
          ) : (
            <p class="remark">The change of {task} is another commit, so its diff says nothing about this vote.</p>
          )
        }
      </Loaded>
    </Card>
  );
}

function Ballots({ vote }: { readonly vote: Vote }) {
  const own = useReading(status).data;
  const shown = named(vote);
  const voters = own?.members.filter(({ voter }) => voter).map(({ name }) => name) ?? [];
  const nodes = [...new Set([...voters, ...shown.ballots.map(({ node }) => node)])].toSorted((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );
  const ballotOf = (node: string) => {
    const choice = shown.ballots.find((ballot) => ballot.node === node)?.choice;
    if (node === own?.name && vote.lateBallot !== undefined) return <span class="quiet">{vote.lateBallot}, which came too late</span>;
    if (choice === undefined) return <span class="quiet">{vote.state === 'open' ? 'none known here yet' : 'none in the certificate'}</span>;
    return choice === null ? <Pill state="abstains" /> : <span class={`pill ${toneOf(choice)}`}>{choice}</span>;
  };
  return (
    <Card title="Ballots">
      <Picture draw={(width) => drawBallots(shown, width)} />
      <Table heads={['Node', 'Ballot']} items={nodes} keyOf={(node) => node} cells={(node) => [node, ballotOf(node)]} />
      {vote.state === 'open' && reach.value?.bftOk === false && (
        <p class="remark">{own?.name} reaches too few voters. Its ballot counts only if it reaches the others before they decide.</p>
      )}
      {own !== undefined && lacksBallot(vote) && (
        <div class="reason">
          <p class="quiet">Only the operator of {own.name} may cast its ballot.</p>
          <BallotActions vote={vote} node={own.name} />
          <Command text={`quorate vote cast ${vote.id} CHOICE --endpoints ${quoted(location.origin)}`} />
        </div>
      )}
    </Card>
  );
}

function Certificate({ vote: { id, certificate } }: { readonly vote: Vote }) {
  const file = `certificate-${id.slice(0, 8)}.json`;
  return (
    <Card title="Certificate">
      {certificate === undefined ? (
        <p class="quiet">There is one when a quorum has signed the outcome.</p>
      ) : (
        <div class="reason">
          <p>
            It proves the outcome without the cluster. Check it with a genesis that you trust; if members have changed, add{' '}
            <code>--chain</code>.
          </p>
          <Download label="Download the certificate" name={file} content={`${JSON.stringify(certificate, null, 2)}\n`} look="main" />
          <Command text={`quorate vote verify ${file} --genesis genesis.json`} />
        </div>
      )}
    </Card>
  );
}
