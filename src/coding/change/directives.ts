// Forges and CI services obey some phrases in a commit's message. A tool's answer is a stranger's text, so its phrases
// are reworded until only a person can read them as a wish.

interface Directive {
  readonly pattern: RegExp;
  readonly inert: (phrase: string) => string;
}

/** The keywords of GitHub, GitLab, Gitea and Azure Boards. */
const keyword = String.raw`(?:clos(?:e[sd]?|ing)|fix(?:e[sd]|ing)?|resolv(?:e[sd]?|ing)|implement(?:s|ed|ing)?|reopen(?:s|ed|ing)?)`;
/** Such as `#12`, `!12`, `acme/shop#12`, `GH-12`, or the address of an issue. */
const issue = String.raw`(?:[\w./-]{0,200}[#!]\d+|GH-\d+|https?://\S{1,300}?/(?:issues|pulls?|work_items|merge_requests)/\d+)`;

const directives: readonly Directive[] = [
  {
    pattern: new RegExp(String.raw`\b${keyword}\b[:\s]{0,20}(?:issues?\s{1,20})?${issue}`, 'gi'),
    inert: (phrase) => phrase.replace(/^([a-z]+)[:\s]*(.*)$/is, '$1 (see $2)'),
  },
  {
    pattern: /\[\s*(?:no[ _-]ci|skip[ _-][\w -]{1,30}|[\w -]{1,30}[ _-]skip)\s*]|\*\*\*NO_CI\*\*\*/gi,
    inert: (phrase) => `(${phrase.replaceAll(/[[\]*]/g, '')})`,
  },
  {
    // Trailers that skip checks, credit or vouch for someone, set a release's number, or mark a landed change.
    pattern: /^[ \t]*(?:skip-checks|[a-z-]{1,30}-by|release-as|quorate-[a-z]+)[ \t]*:.*/gim,
    inert: (phrase) => phrase.replace(':', ' -'),
  },
];

/** Rewords each such phrase in a text, unless the submitter's prompt has that very phrase. */
export const withoutDirectives = (text: string, prompt: string): string =>
  directives.reduce((rest, { pattern, inert }) => {
    const wanted = new Set(prompt.match(pattern));
    return rest.replaceAll(pattern, (phrase) => (wanted.has(phrase) ? phrase : inert(phrase)));
  }, text);
