/** The chain that is read. It grows in parts, and each service gets the same lists, one after the other. */
import { defaultSettings } from '../../ledger/config/settings.ts';
import type { Place } from './interfaces/calls.ts';
import { eventAt, type Range } from './interfaces/events.ts';
import { openCalls } from './interfaces/open.ts';

export const [smallBytes, largeBytes] = [100, 100_000];

type Shape = {
  readonly title: string;
  /** Its events, as a share of those of the long chain. */
  readonly share: number;
  readonly bytes: number;
  /** The lengths of its lists, which repeat. Each list becomes a block. */
  readonly lists: readonly number[];
  /** Readers begin at block 0, so they get the parts before it, too. */
  readonly isReadFromStart?: true;
};

/** Quiet and busy moments: most blocks are small, and most events are in large ones. */
const mixed = { bytes: smallBytes, lists: [1, 1, 1, 1, 16, 80], isReadFromStart: true } as const;

/** In the order of the chain. */
const shapes = {
  short: { title: 'short chain', share: 1 / 200, ...mixed },
  long: { title: 'long chain', share: 1, ...mixed },
  singles: { title: 'blocks of one', share: 1 / 40, bytes: smallBytes, lists: [1] },
  thousands: { title: 'blocks of thousands', share: 1 / 2, bytes: smallBytes, lists: [2000] },
  large: { title: '100 kB', share: 1 / 200, bytes: largeBytes, lists: [1] },
} satisfies Record<string, Shape>;

export type PartName = keyof typeof shapes;
export const partNames = Object.keys(shapes) as PartName[];
export const titleOfPart = (name: PartName): string => shapes[name].title;

/** What a reader of the newest part gets. `ids` are those of its events, if the service has any. */
export type Readable = {
  readonly range: Range;
  readonly ids: readonly string[];
  readonly blocks: number;
};

type SetBatchLength = (envelopesMax: number) => Promise<unknown>;

export class Chain {
  readonly #place: Place;
  readonly #longEvents: number;
  readonly #setBatchLength: SetBatchLength | undefined;
  readonly #ids: string[] = [];
  readonly #blocks: number[] = [];
  #count = 0;

  /** It is written through the interface at this place. */
  constructor(place: Place, longEvents: number, setBatchLength?: SetBatchLength) {
    this.#place = place;
    this.#longEvents = longEvents;
    this.#setBatchLength = setBatchLength;
  }

  async append(name: PartName): Promise<Readable> {
    const { share, bytes, lists, isReadFromStart }: Shape = shapes[name];
    const first = isReadFromStart ? 0 : this.#count;
    const end = first + Math.ceil(share * this.#longEvents);
    // A longer list than a batch would be split into several blocks.
    const [usualLength, longest] = [defaultSettings.batchEnvelopesMax, Math.max(...lists)];
    if (longest > usualLength) await this.#setBatchLength?.(longest);
    const calls = await openCalls(this.#place);
    try {
      for (let list = 0; this.#count < end; list++) {
        const length = Math.min(lists[list % lists.length]!, end - this.#count);
        const events = Array.from({ length }, () => eventAt(this.#count++, bytes));
        for (const { id, block } of await calls.writeList!(events)) {
          if (id !== undefined) this.#ids.push(id);
          this.#blocks.push(block);
        }
      }
    } finally {
      await calls.close?.();
    }
    if (longest > usualLength) await this.#setBatchLength?.(usualLength);
    const blocks = new Set(this.#blocks.slice(first));
    const from = isReadFromStart ? undefined : Math.min(...blocks);
    const range = { first, count: end - first, bytes, from };
    return { range, ids: this.#ids.slice(first), blocks: blocks.size };
  }
}
