/** The type of a page, and the handling of what it loads. */

import type { Section } from '../api/pages/layout.ts';
import { type Child, element, h, link, prose } from '../api/pages/markup.ts';
import { messageOf } from '../base/attempt.ts';
import { hasCode, RequestError, unreachable } from './api.ts';
import { formatCount } from './format.ts';
import type { Monitor, Status } from './monitor.ts';

export type PageContext = {
  readonly monitor: Monitor;
  /** Aborts when the user leaves the page. */
  readonly signal: AbortSignal;
  readonly redraw: () => void;
  /** A parameter of the URL that is a block number or an index. It may change while the page stays. */
  readonly getNumber: (name: string) => number | undefined;
};

export type Page = {
  readonly section?: Section;
  readonly getTitle: () => string;
  /**
   * Called once a second and after a change of the URL, never twice at a time. Loads what is missing
   * or outdated. Throws if the orderer cannot be used at all.
   */
  readonly refresh: (status: Status) => Promise<void>;
  /** Beside the title. */
  readonly drawAside?: (status: Status) => Child;
  readonly draw: (status: Status) => Child;
  /** The curl lines that give the data of the page. */
  readonly getCommands: () => readonly string[];
};

export const signInCodes = ['no-credentials', 'not-a-reader'] as const;

/** The problems of a URL that names no running channel. The user then chooses one. */
export const noChannelCodes = ['no-such-channel', 'catching-up'] as const;

/** True if the error concerns all requests. The frame shows it, and not the page. */
function isGeneralError(error: unknown): error is RequestError {
  return hasCode(
    error,
    ...signInCodes,
    unreachable,
    'shutting-down',
    'foreign-user',
    'foreign-site',
  );
}

export const loadingNote = h('p.placeholder', 'Loading …');

/** A value from the orderer, or the reason why it is missing. */
export class Loaded<T> {
  value: T | undefined;
  error: unknown;
  /** What was requested last. */
  #key: string | undefined;
  #failedAtHeight = '';

  /** True if there is a value or an error. */
  get isSettled(): boolean {
    return this.#key !== undefined;
  }

  /**
   * Loads the value unless it is there for this key. Something that does not exist is requested again
   * when the chain has grown.
   */
  async update(key: string, { chain }: Status, load: () => Promise<T>): Promise<void> {
    const isMissing = hasCode(this.error, 'no-such-block', 'no-such-transaction');
    const isFinal = !(this.error instanceof RequestError) || this.error.code === 'pruned';
    if (key === this.#key && (isFinal || (isMissing && this.#failedAtHeight === chain.height)))
      return;
    try {
      this.value = await load();
      this.error = undefined;
    } catch (error) {
      if (isGeneralError(error)) throw error;
      this.value = undefined;
      this.error = error;
      this.#failedAtHeight = chain.height;
    }
    this.#key = key;
  }

  draw(status: Status, drawValue: (value: T) => Child): Child {
    return this.value === undefined ? this.drawMissing(status) : drawValue(this.value);
  }

  drawMissing(status: Status): Child {
    return this.error === undefined ? loadingNote : drawError(this.error, status);
  }
}

export function drawError(error: unknown, status?: Status): Child {
  if (!(error instanceof RequestError)) {
    return emptyState('This cannot be shown', h('p', messageOf(error)));
  }
  const oldest = status?.chain.oldest ?? '0';
  const advice = hasCode(error, 'no-such-block', 'no-such-transaction')
    ? 'This page shows it as soon as it is certified.'
    : hasCode(error, 'pruned') && [
        'Another orderer may still have it. ',
        link(`#/blocks/${oldest}`, `Go to block ${formatCount(oldest)}`),
      ];
  return emptyState(error.title, h('p', prose(error.message)), advice && h('p', advice));
}

export function emptyState(title: string, ...content: readonly Child[]): Child {
  return element('div.empty', { role: 'status' }, h('p.empty-title', title), content);
}

/** Loads the code that decodes and verifies blocks. It is two thirds of all, and few pages need it. */
export async function loadLedger() {
  try {
    return (await import('./ledger/ledger.ts')).ledger;
  } catch {
    // A browser does not repeat a failed import.
    throw new Error('A script of this page could not be loaded. Reload the page.');
  }
}
