/**
 * Holds actions back until the journal records before them are durable, so that a replica never
 * forgets a vote that it has sent. All records of one turn share one write.
 */
import { strict as assert } from 'node:assert';
import type { Journal } from '../journal/journal.ts';

/** Actions that wait for the same journal write. */
type DurabilityGroup = {
  readonly actions: (() => void)[];
  /** True if one of the records changes the view: not even an early proposal may overtake it. */
  hasViewChange: boolean;
};

export class DurableActions {
  readonly #journal: Journal;
  readonly #onExecuted: () => void;
  /** For records that were appended in this turn. Undefined if there are none. */
  #currentGroup: DurabilityGroup | undefined;
  /** For records of earlier turns that are not durable yet, oldest first. */
  readonly #pendingGroups: DurabilityGroup[] = [];

  /** `onExecuted` is called after the actions of each write. */
  constructor(journal: Journal, onExecuted: () => void) {
    this.#journal = journal;
    this.#onExecuted = onExecuted;
  }

  onAppended(changesView: boolean): void {
    this.#currentGroup ??= { actions: [], hasViewChange: false };
    this.#currentGroup.hasViewChange ||= changesView;
  }

  /** Executes an action when all records appended before it are durable; at once if they are. */
  whenDurable(action: () => void): void {
    const group = this.#currentGroup ?? this.#pendingGroups.at(-1);
    if (group === undefined) action();
    else group.actions.push(action);
  }

  /** For proposals, which are not votes: waits only for records that change the view. */
  whenViewDurable(action: () => void): void {
    if (
      this.#currentGroup?.hasViewChange ||
      this.#pendingGroups.some(({ hasViewChange }) => hasViewChange)
    )
      this.whenDurable(action);
    else action();
  }

  /** Requests a durable write of the records of this turn. */
  requestWrite(): void {
    const group = this.#currentGroup;
    if (group === undefined) return;
    this.#currentGroup = undefined;
    this.#pendingGroups.push(group);
    this.#journal.whenDurable(() => {
      assert(this.#pendingGroups[0] === group, 'the journal completes writes in order');
      for (const action of group.actions) action();
      this.#pendingGroups.shift();
      this.#onExecuted();
    });
  }
}
