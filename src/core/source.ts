// The *source* of a task is the repository and the commit at which it begins if a worker makes it a change
// (docs/decisions/0070-a-batch-has-one-source.md). Nodes compare sources, and know nothing else of git.

export interface TaskSource {
  /** An id that is equal in all clones of the repository. */
  readonly repository: string;
  /** The remote's URL without credentials, or else the folder's name. */
  readonly name: string;
  readonly commit: string;
  /** Set by a submitter in whose clone a worker has run before. Its tasks wait for that worker's return. */
  readonly hadWorkers?: boolean | undefined;
}

export const repositoryPattern = /^[\w.-]{1,64}$/;
/** SHA-1 or SHA-256, in full. */
export const commitPattern = /^([\da-f]{40}|[\da-f]{64})$/;
export const maxSourceName = 256;

/** The header in which a submission or a retry names its source, in the form of a query string. */
export const sourceHeader = 'quorate-source';

/** The step in which a change saves its base. A retry from this step moves the task's source to a new commit. */
export const baseStep = 'base';

/** The label in which an agent lists the only types that it claims, separated by commas. */
export const typesLabel = 'quorate.types';

const capabilityPrefix = 'quorate.repository.';

/** The capability of the workers that make changes to a repository. */
export const repositoryCapability = ({ repository }: Pick<TaskSource, 'repository'>): string => `${capabilityPrefix}${repository}`;

export const isRepositoryCapability = (name: string): boolean => name.startsWith(capabilityPrefix);

/** The id of the repository among an agent's capabilities or a task's needs. */
export const repositoryAmong = (names: readonly string[]): string | undefined =>
  names.find(isRepositoryCapability)?.slice(capabilityPrefix.length);

/** The id of a shallow clone differs from that of a full one, so an equal URL counts too. */
export const isSameRepository = (a: Omit<TaskSource, 'commit'>, b: Omit<TaskSource, 'commit'>): boolean =>
  a.repository === b.repository || (a.name === b.name && /^\/.|:/.test(a.name));

/** Whether an agent with these labels claims tasks of a type. */
export const claimsType = (labels: Readonly<Record<string, string>>, type: string): boolean =>
  labels[typesLabel]?.split(',').some((each) => each === type || each === '*') ?? true;
