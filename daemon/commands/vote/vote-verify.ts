import { hash } from 'node:crypto';
import { type Command, Option } from 'commander';
import { devDirectory } from '../../../src/client/contexts/cluster-choice.ts';
import { pageWith } from '../../../src/contract/lenient.ts';
import { commitSchema } from '../../../src/contract/source.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { jsonIn } from '../../../src/core/parse-json.ts';
import {
  type CertificateDocument,
  decisionText,
  type Expectation,
  type KnownEpochs,
  type Verdict,
  verifyApproval,
  verifyCertificate,
  verifyCommit,
  verifyEvidence,
} from '../../../src/verify/index.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { noteTo, visible } from '../../cli/output.ts';
import { bytesOf } from '../../cli/payload.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { jsonSlipIn } from '../../cli/slips.ts';
import { quoted } from '../../cli/suggestions.ts';
import { readSettings } from '../../cli/user-file.ts';
import { aboutCertificate, certificateFile } from '../decision.ts';
import { isRejection } from './terms.ts';
import { evidenceHead, evidenceRow, evidenceSchema, expiryText } from './vote-text.ts';

/** `vote verify`: works offline. */
export function addVerify(vote: Command, context: Context): void {
  aboutCertificate(
    vote.command('verify').description('check a certificate offline; exit 7 if it is not valid, or records a rejection or no winner'),
  )
    .optionsGroup('Whom to trust:')
    .option('--genesis <file>', "the cluster's genesis.json, from a source you trust (default: that of the context in use)")
    .optionsGroup('What the certificate must say:')
    .option('--approves <kind subject...>', 'reject it unless it approves exactly this, with this --payload, and has not expired')
    .addOption(
      new Option('--repository <url>', 'for a vote of `agent run --vote`: --approves takes one commit of this repository').conflicts([
        'kind',
        'subject',
        'payload',
        'option',
      ]),
    )
    .option('--kind <kind>', 'reject any other kind')
    .option('--subject <subject>', 'reject any other subject')
    .option('--payload <text>', 'reject any other payload: text, @file, or - for stdin')
    .option('--option <option>', 'accept only this outcome, even if it is reject')
    .optionsGroup('Whom to trust:')
    .option('--chain <file>', 'chain of epochs since the founding, written by `quorate vote epoch FILE`')
    .option('--allow-uncertified', 'accept epochs without a certificate; only for a chain from a source you trust')
    .option('--promoted <file>', 'genesis of the cluster that `dr promote` made from that of --genesis; its recovery keys must have signed')
    .optionsGroup('What the certificate must say:')
    .option('--at-present', 'reject it if it has expired; with --chain also if it is older than the last epoch but one')
    .optionsGroup('Whom to trust:')
    .option('--allow-no-fault-tolerance', 'accept clusters of fewer than 4 members, which tolerate no Byzantine node')
    .addHelpText(
      'after',
      example('quorate vote verify cert.json --genesis genesis.json --approves deploy deploy:web --payload @manifest.json'),
    )
    .action(async (argument: string | undefined, { cert, ...flags }: VerifyFlags, command: Command) => {
      const session = openSession(command, context);
      const { printer } = session;
      const file = certificateFile(argument, cert);
      const verdict = await verify(file, { ...flags, genesis: genesisFile(flags.genesis, session) }, context);
      const note = flags.chain === undefined ? ['members   those of the founding; later changes are known only with --chain'] : [];
      printer.value(verdict.valid ? { valid: true, ...verdict.document } : verdict, () => verdictText(verdict, note));
      if (verdict.valid) return checkApproved(file, verdict.document, flags);
      const advice = verdict.objections.some(({ code }) => code === 'wrong_epoch')
        ? 'if the members have changed, run `quorate vote epoch chain.json` and add --chain chain.json'
        : 'get the certificate again, and check that the genesis is of the same cluster';
      throw new CliError(exitCodes.denied, `${file} is not valid`, `do not act on it; ${advice}`);
    });
}

interface VerifyFlags {
  readonly cert?: string;
  readonly genesis?: string;
  readonly approves?: readonly string[];
  readonly repository?: string;
  readonly kind?: string;
  readonly subject?: string;
  readonly payload?: string;
  readonly option?: string;
  readonly chain?: string;
  readonly allowUncertified?: boolean;
  readonly promoted?: string;
  readonly atPresent?: boolean;
  readonly allowNoFaultTolerance?: boolean;
}

/** @throws CliError if an item that the user means was rejected, or has no winner. So a script stops. */
function checkApproved(file: string, { items, options }: CertificateDocument, { subject, option, approves }: VerifyFlags): void {
  // With these flags, the verifier has checked the outcome.
  if ((option ?? approves) !== undefined) return;
  const meant = items.filter((item) => subject === undefined || item.subject === subject);
  const failed = meant.find((item) => item.result !== 'decided' || isRejection(item.option, options));
  if (failed === undefined) return;
  throw new CliError(
    exitCodes.denied,
    `${file} is valid, but no approval: the outcome of ${failed.subject} is ${decisionText(failed)}`,
    `do not act on it; to confirm that outcome, add --option ${quoted(decisionText(failed))}`,
  );
}

/** @throws CliError if a file can't be read or the genesis is invalid. */
async function verify(file: string, flags: VerifyFlags & { readonly genesis: string }, context: Context): Promise<Verdict> {
  const certificate = await readInput(file, context);
  const genesis = await readInput(flags.genesis, context);
  const payload = flags.payload === undefined ? undefined : await bytesOf(flags.payload, context);
  const known: KnownEpochs = {
    ...(flags.chain === undefined ? {} : { chain: await readInput(flags.chain, context) }),
    ...(flags.promoted === undefined ? {} : { promoted: await readInput(flags.promoted, context) }),
    allowUncertified: flags.allowUncertified === true,
  };
  if (flags.repository !== undefined) {
    const repository = flags.repository;
    const commit = commitSchema.safeParse(flags.approves?.join(' ').toLowerCase()).data;
    if (commit === undefined) throw usageError("--repository needs a commit's whole hash", 'write --approves "$(git rev-parse HEAD)"');
    return withGenesis(flags.genesis, () => verifyCommit(certificate, genesis, { ...known, repository, commit }));
  }
  if (flags.approves !== undefined) {
    const [kind, subject, ...others] = flags.approves;
    if (kind === undefined || subject === undefined || others.length > 0)
      throw usageError(
        '--approves takes a kind and a subject',
        'for example --approves deploy deploy:web, or --approves COMMIT --repository URL',
      );
    if ((flags.kind ?? kind) !== kind || (flags.subject ?? subject) !== subject || (flags.option ?? 'approve') !== 'approve')
      throw usageError('--kind, --subject or --option contradicts --approves', 'leave it out');
    return withGenesis(flags.genesis, () => verifyApproval(certificate, genesis, { ...known, kind, subject, payload: payload ?? '' }));
  }
  const expected: Expectation = {
    ...known,
    ...(flags.kind === undefined ? {} : { kind: flags.kind }),
    ...(flags.subject === undefined ? {} : { subject: flags.subject }),
    ...(flags.option === undefined ? {} : { option: flags.option }),
    ...(payload === undefined ? {} : { payloadDigest: hash('sha256', payload) }),
    ...(flags.atPresent === true ? { nowMs: Date.now() } : {}),
    allowNoFaultTolerance: flags.allowNoFaultTolerance === true,
  };
  return withGenesis(flags.genesis, () => verifyCertificate(certificate, genesis, expected));
}

/** Returns the path of the genesis: the flag, or else that of the context in use. @throws CliError if there is none. */
export function genesisFile(flag: string | undefined, session: Session): string {
  const file = flag ?? session.genesis;
  if (file === undefined)
    throw usageError(
      'no genesis is known',
      `name a trusted genesis.json with --genesis (\`dev up\` writes ${devDirectory}/genesis.json), or store it with \`quorate context add\``,
    );
  return file;
}

/** @throws CliError if the genesis is invalid. */
export function withGenesis<T>(path: string, check: () => T): T {
  try {
    return check();
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new CliError(exitCodes.error, `the genesis ${path} can't be used: ${error.message}`, 'get it from a node of the cluster', {
      cause: error,
    });
  }
}

/** Reads JSON for a verifier, which refuses a malformed file without naming the slip. */
export async function readInput(path: string, context: Context): Promise<string> {
  try {
    const text = await readSettings(path);
    const slip = jsonIn(text) === undefined ? jsonSlipIn(text) : undefined;
    if (slip !== undefined) noteTo(context, `${path} is not JSON: ${slip}`);
    return text;
  } catch (error) {
    throw new CliError(exitCodes.error, `${path} can't be read: ${messageOf(error)}`, 'name a file that exists', { cause: error });
  }
}

const verdictText = (verdict: Verdict, notes: readonly string[]): string =>
  (verdict.valid
    ? [...describe(verdict.document), ...notes]
    : ['invalid', ...verdict.objections.map(({ code, detail }) => `  ${code}: ${detail}`)]
  )
    .map((line) => visible(line))
    .join('\n');

const describe = (document: CertificateDocument): readonly string[] => [
  'valid',
  ...document.items.map((item) => `${item.subject}: ${decisionText(item)}`),
  `cluster   ${document.cluster}, epoch ${document.epoch}, ${document.n} members of whom ${document.f} may lie`,
  `kind      ${document.kind}`,
  `proposal  ${document.id}, by ${document.proposer}`,
  `until     ${expiryText(document.notAfterMs)}`,
  `signers   ${document.signers.length} (quorum ${document.quorum}): ${document.signers.join(', ')}`,
  ...document.ballots.map(({ node, choices }) => `ballot    ${node}: ${[...new Set(choices.map((one) => one ?? 'abstain'))].join(', ')}`),
];

interface EvidenceFlags {
  readonly check?: string;
  readonly genesis?: string;
  readonly chain?: string;
  readonly allowUncertified?: boolean;
}

/** `vote evidence`: lists a node's evidence against Byzantine members, or checks a file of evidence offline. */
export function addEvidence(vote: Command, context: Context): void {
  vote
    .command('evidence')
    .description('list evidence of Byzantine members; each line of -o ndjson is a file that others can check')
    .option('--check <file>', 'check a file of evidence offline; exit 0 if it is valid, 7 if not')
    .option('--genesis <file>', "the cluster's genesis.json, from a source you trust (default: that of the context in use)")
    .option('--chain <file>', 'chain of epochs since the founding, written by `quorate vote epoch FILE`')
    .option('--allow-uncertified', 'accept epochs without a certificate; only for a chain from a source you trust')
    .addHelpText('after', example('quorate vote evidence -o ndjson'))
    .action(async ({ check, genesis: flag, chain, allowUncertified = false }: EvidenceFlags, command: Command) => {
      const session = openSession(command, context);
      const { http, printer } = session;
      if (check === undefined) {
        if ((flag ?? chain) !== undefined)
          throw usageError('--genesis and --chain need --check', 'save a line of -o ndjson, and check that file');
        const answer = await http.request('GET', '/v1/votes/evidence');
        return printer.rows(answer, pageWith(evidenceSchema).parse(answer).items, evidenceHead, evidenceRow);
      }
      const genesis = genesisFile(flag, session);
      const file = await readInput(check, context);
      const members = await readInput(genesis, context);
      const known = { allowUncertified, ...(chain === undefined ? {} : { chain: await readInput(chain, context) }) };
      const verdict = withGenesis(genesis, () => verifyEvidence(file, members, known));
      printer.value(verdict, () =>
        verdict.proven
          ? `proven\n${verdict.document.node} lied: ${verdict.document.kind}`
          : `not proven\n  ${verdict.reason}: ${verdict.detail}`,
      );
      if (!verdict.proven) throw new CliError(exitCodes.denied, `${check} is not valid evidence`, 'do not act on it');
      return undefined;
    });
}
