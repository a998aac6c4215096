/** What a survey of the orderers (`survey.ts`) needs, and what it finds. */
import type { RestartStateJson } from '../../../api/formats/json-types.ts';
import type { VerifiedConfig } from '../../../client/light/configs.ts';
import type { AcceptedLosses } from '../choose-blocks.ts';
import type { RestartPeer } from '../restart-plan.ts';
import type { Contact, Machine } from './contact.ts';

/** Remembers the restart block that the administrator has signed, until all orderers have it. */
export type SignedRecord = {
  /** Where it is kept, for messages. */
  readonly file: string;
  /** The block, if it follows the one with this hash. */
  find(tip: string): Uint8Array | undefined;
  remember(block: Uint8Array): Promise<void>;
  forget(): Promise<void>;
};

/** The verified end of a chain. `tip` is the hash of `newestBlock`, in hex. */
export type ChainEnd = {
  readonly height: number;
  readonly tip: string;
  readonly newestBlock: Uint8Array;
  readonly config: VerifiedConfig;
};

/** The chain that the consenter `id` has shown. */
export type Shown = ChainEnd & { readonly id: number; readonly contact: Contact };

/** A consenter that has proved its answers. `end` is undefined if it does not show the chain that it names. */
export type Member = RestartPeer & {
  readonly address: string;
  readonly state: RestartStateJson;
  readonly end: ChainEnd | undefined;
};

export type ChannelSurvey = ChainEnd & {
  readonly members: readonly Member[];
  /** Those that have shown the whole chain, also if it has removed them. */
  readonly holders: readonly Shown[];
  /** Orderers that answer, and are no consenters by their own ledgers. Nothing that they say is used. */
  readonly followers: readonly Contact[];
  /** Consenters that are neither members nor named as lost. */
  readonly missing: readonly number[];
  /** A line for each address that gives no usable answer. */
  readonly problems: readonly string[];
};

export type SurveyOptions = Machine & {
  readonly root: VerifiedConfig;
  /** The hash of block 0. An orderer may have the same key in another chain of this name. */
  readonly genesis: string;
  readonly lost: readonly number[];
  readonly acceptedLosses: AcceptedLosses;
  readonly record?: SignedRecord;
  /** In a consortium, the only consenter that takes orders from this command (`own-orderer.ts`). */
  readonly own?: number;
};
