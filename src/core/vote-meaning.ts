import { changeInSubject, changeVoteKind } from './change-vote.ts';
import { isTaskId, taskArgument } from './ids.ts';

/** SHA-256 of the empty payload. */
export const emptyDigest = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';

/** Characters of a recipient's key that are shown. */
const maxKeyLength = 256;

interface Asked {
  readonly kind: string;
  readonly subject: string;
  readonly payload?: string | undefined;
  readonly payloadDigest: string;
}

/** Describes the effect of an approval, for the kinds that the cluster carries out, and for changes. */
export function meaningOf({ kind, subject, payload, payloadDigest }: Asked, nameOf: (nodeId: string) => string): string | undefined {
  if (payload === undefined && payloadDigest !== emptyDigest) return undefined;
  const named = (id: string): string => (nameOf(id) === id ? id : `${nameOf(id)} (${id})`);
  switch (kind) {
    case 'evict':
    case 'membership': {
      const { added, removed, force = false } = fieldsOf(payload);
      if (!areTexts(added) || !areTexts(removed) || typeof force !== 'boolean') return 'nothing: this is not a change of the members';
      if (added.length + removed.length === 0)
        return "the members stay; those that lost their disks vote again, and an approved change that isn't made yet is void";
      const parts = [...added.map((id) => `adds the voter ${named(id)}`), ...removed.map((id) => `removes the voter ${named(id)}`)];
      return `${parts.join(', ')}${force ? '; after that the cluster tolerates no liar' : ''}`;
    }
    case 'secret-unlock': {
      const { version, forMs = 60_000, to } = fieldsOf(payload);
      if (typeof version !== 'number' || typeof forMs !== 'number' || (to !== undefined && typeof to !== 'string'))
        return 'nothing: the payload names no version of the secret';
      const readers = to === undefined ? 'every client' : `the owner of the key ${to.slice(0, maxKeyLength)}`;
      return `${readers} can read ${subject}, version ${version}, for ${forMs / 1000} s`;
    }
    case 'task-approve': {
      const { digest, since } = fieldsOf(payload);
      const id = subject.startsWith('task:') ? subject.slice('task:'.length) : '';
      if (typeof digest !== 'string' || typeof since !== 'number' || !isTaskId(id)) return 'nothing: this is not the approval of a task';
      return `task ${id} may start, as it has waited since index ${since}; read it first: quorate task get ${taskArgument(id)} -o json`;
    }
    case 'force': {
      const later = 'taskIndex' in fieldsOf(payload) ? '' : '; with no taskIndex, it can also end a retry or a later task with this id';
      return `ends the task of ${subject} at once, without waiting for its agent${later}`;
    }
    case changeVoteKind:
      return meaningOfChange(subject, payload);
    default:
      return undefined;
  }
}

function meaningOfChange(subject: string, payload: string | undefined): string | undefined {
  const named = changeInSubject(subject);
  if (named === undefined) return undefined;
  if (fieldsOf(payload)['commit'] !== named.commit) return 'nothing: the subject and the payload name different commits';
  return `this commit may be merged; read it first: quorate task diff ${taskArgument(named.task)} --commit ${named.commit}`;
}

const areTexts = (value: unknown): value is string[] => Array.isArray(value) && value.every((one) => typeof one === 'string');

function fieldsOf(text = ''): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' ? { ...value } : {};
  } catch {
    return {};
  }
}
