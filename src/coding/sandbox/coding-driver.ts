import type { Driver, Turn, Workspace } from '../../executor/drivers/driver.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import type { Confinement } from './sandbox.ts';
import type { CodingTool } from './tool-home.ts';

/** A driver that may run a coding tool, which has a place of its own in the sandbox. */
export interface CodingDriver extends Driver {
  readonly tool?: CodingTool;
  takeTurn(execution: Execution, turn: CodingTurn): Promise<unknown>;
}

export interface CodingTurn extends Turn {
  readonly workspace: CodingWorkspace;
}

export interface CodingWorkspace extends Workspace {
  readonly sandbox?: Confinement | undefined;
}
