// Which cells serve a route, in a cluster with several. The rules are plain data, so that a node without cells never
// loads their code, which is in `cells/ways.ts`.

/** The request has one cell, which `?cell=` can't overrule. */
export type HomeRule =
  /** The cell of the id or name in the path. */
  | 'byName'
  | 'byKey'
  | 'bySession'
  | 'byKeyInBody'
  | 'byFirstKeyInBody'
  | 'byGroupInBody'
  | 'byLandedWork'
  | 'byA2aTask'
  /** Only cell 0 has such things. */
  | 'onlyFirst';

/** The request goes to several cells, or looks for the right one. With `?cell=` it is for that cell alone. */
export type WayRule =
  | 'first'
  | 'findAgent'
  | 'findRegistrations'
  | 'findMailbox'
  | 'findVote'
  | 'findSigners'
  | 'listKeys'
  | 'listAgents'
  | 'listTasksByCreation'
  | 'listTasksByEnd'
  | 'listWaiting'
  | 'joinAgent'
  | 'sumStats'
  | 'watchOneCell'
  | 'submitTasks'
  | 'eachTask'
  | 'eraseHistory'
  | 'createToken'
  | 'openVotes';

export type CellRule =
  /** The cell of the node that is asked. */
  | 'own'
  | HomeRule
  | WayRule
  /** Merges the pages of all cells in the order of the field `by`. Items of one name become one, with sums. */
  | { readonly all: 'list'; readonly by: string; readonly sum?: readonly string[] }
  /** Reads or writes at every cell. The answer is that of the first cell, with the sums of these fields. */
  | { readonly all: 'read' | 'write'; readonly sum?: readonly string[] };
