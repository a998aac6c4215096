/** What the clients have asked and were told, as plain data. Times are ms on one monotonic clock. */

/** Each envelope has data of its own, its label. Two envelopes may share an id. */
export type Transaction = { readonly id: string; readonly label: string };

export type Block = {
  readonly number: number;
  readonly previousHash: string;
  readonly dataHash: string;
  readonly hash: string;
  readonly hashOfEnvelopes: string;
  readonly transactions: readonly Transaction[];
};

export type Place = { readonly number: number; readonly index: number; readonly hash?: string };

/** One request. It took effect, if at all, between `start` and `end`. */
export type Call = {
  readonly channel: string;
  readonly orderer: number;
  /** The process that has answered; undefined if that is not certain. */
  readonly process: string | undefined;
  /** Counts how often the files of this orderer were damaged, restored or replaced. */
  readonly disk: number;
  readonly start: number;
  readonly end: number;
};

export type Progress =
  { readonly kind: 'admitted' } | { readonly kind: 'decided' | 'certified'; readonly place: Place };

/** `unknown`: no answer, or one that says nothing. `internal`: status 500. */
export type NoAnswer = { readonly kind: 'unknown' | 'internal' };

/** `rejected`: no orderer will order the envelope. `refused`: this request has no effect. */
export type Denial = {
  readonly kind: 'rejected' | 'refused';
  readonly code: string;
  /** Of an `identity-conflict`: where the other envelope with this id is. */
  readonly rival?: Place;
};

/** 404. It does not speak for the blocks before `oldest`. */
export type Absent = { readonly kind: 'absent'; readonly oldest: number };

export type Request =
  | {
      readonly kind: 'submit';
      readonly label: string;
      /** Of data that an orderer signs, it is known only from an answer. */
      readonly id: string | undefined;
      readonly answer: Progress | Denial | NoAnswer;
    }
  | { readonly kind: 'status'; readonly id: string; readonly answer: Progress | Absent | NoAnswer }
  | {
      readonly kind: 'block';
      /** A number, a hash, or `latest`. */
      readonly name: number | string;
      readonly answer:
        | { readonly kind: 'found'; readonly number: number; readonly hash: string }
        | Absent
        | NoAnswer;
    }
  | {
      readonly kind: 'list';
      readonly from: number;
      readonly answer:
        | { readonly kind: 'page'; readonly ids: readonly string[]; readonly isLast: boolean }
        | NoAnswer;
    }
  /** The numbers of the blocks that have arrived. Their content is among the blocks of the channel. */
  | { readonly kind: 'stream'; readonly from: number; readonly numbers: readonly number[] };

export type Operation = Call & Request;

export type ChannelHistory = {
  readonly name: string;
  /** Undefined if the channel keeps all blocks. Otherwise at least so many transactions are kept. */
  readonly keptTransactions: number | undefined;
  /** Every different block that an orderer has served, with the time of its first arrival. */
  readonly blocks: (Block & { readonly seenAt: number })[];
  /** Blocks that all orderers had pruned before a client read them, `to` exclusive. */
  readonly gaps: { readonly from: number; readonly to: number; readonly seenAt: number }[];
  /** By process: when it has last skipped pruned blocks, or found a damaged one. */
  readonly unsearchableAt: Record<string, number>;
};

/** In a channel that prunes, an orderer drops what it has admitted if it cannot search the blocks since then. */
export const mayBeDropped = (
  { keptTransactions, unsearchableAt }: ChannelHistory,
  { process = '', start }: Call,
): boolean => keptTransactions !== undefined && start < (unsearchableAt[process] ?? 0);

/** An entry in the log of an orderer that has the level `warn`, or reports a disconnection. */
export type Warning = { readonly author: number; readonly channel: string } & Readonly<
  Record<string, unknown>
>;

export type History = {
  readonly channels: readonly ChannelHistory[];
  readonly operations: Operation[];
  /** At each of these times all faults had ended, and these processes went on running. */
  readonly healings: { readonly at: number; readonly processes: readonly string[] }[];
  readonly warnings: Warning[];
};

export type Violation = {
  readonly kind:
    | 'fork'
    | 'broken link'
    | 'wrong data hash'
    | 'foreign transaction'
    | 'ordered twice'
    | 'place not kept'
    | 'false 404'
    | 'wrong block'
    | 'wrong list'
    | 'read went back'
    | 'false rejection'
    | 'broken stream'
    | 'admitted and lost'
    | 'internal error'
    | 'accusation';
  readonly channel: string;
  readonly detail: string;
};
