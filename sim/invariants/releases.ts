import type { LogIndex, NodeId, Term } from '../../src/core/ids.ts';
import { members } from '../../src/raft/configuration.ts';
import type { Configuration, Entry } from '../../src/raft/messages.ts';
import { notYetKnown } from '../../src/state/commands.ts';
import type { Plan } from '../plan/plan.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

/** Facts about the machines and their operator. */
export class ReleaseFacts {
  /** The newest state version that a node knows. */
  readonly releaseOf: (node: NodeId) => number;
  /** Voters that the operator has named as dead. */
  readonly leftOut = new Set<NodeId>();
  /** Members that a leader has shown as heard, with its term and the end of its log at that time. */
  readonly heard = new Map<NodeId, { readonly term: Term; readonly index: LogIndex }>();

  constructor(releaseOf: (node: NodeId) => number) {
    this.releaseOf = releaseOf;
  }
}

/**
 * The state version rises only to one that all voters know, and all learners that the leader has heard
 * (ARCHITECTURE.md, "Versions and audits"). A member of an earlier release would stop.
 */
class MembersKnowTheVersion implements Invariant {
  readonly name = 'members-know-the-version';
  readonly #facts: ReleaseFacts;

  constructor(facts: ReleaseFacts) {
    this.#facts = facts;
  }

  /** The entry that adds a removed member again may be in flight when the version rises. It is a newcomer then. */
  onConfiguration(_node: NodeView, _index: LogIndex, configuration: Configuration, isFirst: boolean): void {
    const { heard } = this.#facts;
    if (isFirst) for (const node of heard.keys()) if (!members(configuration).includes(node)) heard.delete(node);
  }

  onCommand({ replica: { raft } }: NodeView, { index, command: { command }, isFirst }: AppliedCommand): void {
    if (!isFirst || command.op !== 'SetStateVersion') return;
    const facts = this.#facts;
    const { voters, learners } = raft.configuration;
    const heard = learners.filter((node) => {
      const shown = facts.heard.get(node);
      return shown !== undefined && shown.index < index && shown.term === raft.termAt(index);
    });
    const behind = [...voters, ...heard].find((node) => !facts.leftOut.has(node) && facts.releaseOf(node) < command.version);
    hold(behind === undefined, this.name, () => `the state version rises to ${command.version}, which ${behind} doesn't know`);
  }
}

/**
 * No committed command is above the state version, and a node of an earlier release stops where the version rises
 * beyond it (docs/upgrades.md). If it skipped what it doesn't know, its state would differ.
 */
class NothingIsSkipped implements Invariant {
  readonly name = 'nothing-is-skipped';
  readonly #facts: Pick<ReleaseFacts, 'releaseOf'>;
  readonly #hasLiars: () => boolean;
  #version: number;
  readonly #rises = new Map<LogIndex, number>();

  /** @param hasLiars true once a node may have lied. As a leader it can put anything into the log. */
  constructor(facts: Pick<ReleaseFacts, 'releaseOf'>, version: number, hasLiars: () => boolean) {
    this.#facts = facts;
    this.#version = version;
    this.#hasLiars = hasLiars;
  }

  onCommand(_node: NodeView, { index, command: { command }, result, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    const isKnown = notYetKnown(command, this.#version) === undefined;
    hold(isKnown || this.#hasLiars(), this.name, () => `${command.op} at ${index} is above state version ${this.#version}`);
    if (command.op !== 'SetStateVersion' || !result.ok) return;
    this.#version = Math.max(this.#version, command.version);
    this.#rises.set(index, command.version);
  }

  onApplied({ id }: NodeView, { index }: Entry): void {
    const version = this.#rises.get(index);
    if (version === undefined) return;
    hold(this.#facts.releaseOf(id) >= version, this.name, () => `${id} goes on after index ${index} without knowing version ${version}`);
  }
}

export const releaseInvariants = (facts: ReleaseFacts, { release, stateVersion }: Plan, hasLiars: () => boolean): readonly Invariant[] => [
  new MembersKnowTheVersion(facts),
  new NothingIsSkipped(facts, stateVersion ?? release ?? Infinity, hasLiars),
];
