/**
 * The agreed part only passes through the states on which the correct members have decided, in their order. So does the
 * key of each correct member's orderer.
 */

/** The parts of a channel config that show who governs it. */
type ObservedConfig = {
  readonly block: number;
  readonly settings: object;
  readonly writers: readonly Uint8Array[];
  readonly administrators: readonly Uint8Array[];
  readonly consenters: readonly { readonly id: number; readonly identity: string }[];
  readonly consortium?:
    | {
        readonly revision: Uint8Array;
        readonly members: readonly (Named & { readonly orderer: number })[];
      }
    | undefined;
};

type Named = { readonly name: string; readonly key: string };

type Decision = Pick<ObservedConfig, 'settings' | 'writers'> & {
  readonly seats: readonly { readonly orderer: number; readonly member?: Named | undefined }[];
};

function textOf(revision: Uint8Array | undefined, { seats, settings, writers }: Decision): string {
  return JSON.stringify([
    revision?.join(),
    seats.map(({ orderer, member }) => [orderer, member?.name, member?.key]),
    Object.entries(settings).map(String).sort(),
    writers
      .map((writer) => Buffer.from(writer).toString())
      .filter((text) => !text.includes('.orderer')),
  ]);
}

const agreedPart = 'the agreed part';
const keyOf = (id: number) => `the key of orderer ${id - 1}`;

export class TakeoverChecker {
  readonly #reportViolation: (problem: string) => void;
  /** By subject: its present state, and those that may follow. */
  readonly #allowed = new Map<string, string[]>();
  /** The consenter of each key that a correct member holds. */
  readonly #holders = new Map<string, number>();
  /** Of the newest config under which a correct orderer has run. */
  configBlock = -1;

  constructor(reportViolation: (problem: string) => void) {
    this.#reportViolation = reportViolation;
  }

  onDecision(revision: Uint8Array, decision: Decision): void {
    this.#allow(agreedPart, textOf(revision, decision));
  }

  /** A correct member has chosen this key for its consenter. */
  onOwnKey(id: number, key: string): void {
    this.#allow(keyOf(id), key);
    this.#holders.set(key, id);
  }

  /** A correct orderer enters the epoch of this config. */
  onEpoch(config: ObservedConfig): void {
    const { block, consortium, consenters, administrators } = config;
    if (block <= this.configBlock) return;
    this.configBlock = block;
    const seats = consortium?.members.map((member) => ({ orderer: member.orderer, member })) ?? [];
    this.#observe(agreedPart, textOf(consortium?.revision, { ...config, seats }));
    for (const { id, identity } of consenters) this.#observe(keyOf(id), identity);
    if (consenters.some(({ id, identity }) => (this.#holders.get(identity) ?? id) !== id))
      this.#reportViolation(`take-over: block ${block} gives an orderer the key of another`);
    if (administrators.length > 0)
      this.#reportViolation(`take-over: block ${block} has an administrator`);
  }

  #allow(subject: string, state: string): void {
    this.#allowed.set(subject, [...(this.#allowed.get(subject) ?? []), state]);
  }

  #observe(subject: string, state: string): void {
    const allowed = this.#allowed.get(subject) ?? [state];
    if (allowed.includes(state)) allowed.splice(0, allowed.indexOf(state));
    else
      this.#reportViolation(
        `take-over: block ${this.configBlock} changes ${subject} without consent`,
      );
  }
}
