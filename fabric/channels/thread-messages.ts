/** The messages between the main thread and the thread of a channel. */

import type { KeyObject } from 'node:crypto';
import type { MessagePort } from 'node:worker_threads';
import type { BrowserAccessOptions } from '../../api/http/browser-access.ts';
import type { Check } from '../../api/port.ts';
import type { ClusterReport } from '../../orderer/observability/consensus-reporter.ts';
import type { LogEntry, LogLevel } from '../../orderer/observability/log.ts';
import type { DurationName } from '../../orderer/observability/metrics.ts';
import type { HostSettings } from '../../orderer/settings/host-settings.ts';
import type { OrderResult } from './channel.ts';
import type { RestartAnswer, RestartStep } from './restart-steps.ts';

/** An identity in a form that can be sent to a thread. */
export type SentIdentity = {
  readonly mspId: string;
  readonly certificate: string;
  readonly privateKey: KeyObject;
};

/** The certificate that this orderer presents to others, in PEM. */
export type ClientTls = {
  readonly certificate: string;
  readonly privateKey: string;
  /** Authorities of other orderers, besides those that the channel config lists. */
  readonly roots: readonly string[];
  /** Their certificates may have expired this long ago. */
  readonly handshakeTimeShiftMs?: number;
};

/** What this orderer presents to others. */
export type Credentials<Identity = SentIdentity> = {
  readonly identity: Identity;
  /** Undefined: the orderers of this network use no TLS. */
  readonly clientTls?: ClientTls | undefined;
};

export type ThreadSetup = {
  /** The channel's folder. */
  readonly folder: string;
  /** The newest last. The previous ones are in force until the config lists renewed ones. */
  readonly credentials: readonly Credentials[];
  readonly logLevel: LogLevel;
  readonly transport: HostSettings['transport'];
  readonly sharedPorts: MessagePort;
  /** True if envelopes wait for `BatchTimeout` or a full batch. */
  readonly honoursBatchTimeout: boolean;
};

export type RestOptions = {
  /** The version of the program, as in `/v1/cluster`. */
  readonly version: string;
  readonly browsers: BrowserAccessOptions;
  /** False: transactions of clients with expired certificates are accepted. */
  readonly hasExpirationChecks: boolean;
};

export type Command =
  /** A list of envelopes, each preceded by its length. */
  | { readonly kind: 'order'; readonly id: number; readonly list: Uint8Array }
  | {
      readonly kind: 'read';
      readonly id: number;
      readonly from: number;
      readonly countMax: number;
      readonly bytesMax: number;
    }
  | { readonly kind: 'credentials'; readonly credentials: Credentials }
  /** Opens the REST interface of the channel. */
  | { readonly kind: 'rest'; readonly options: RestOptions }
  | { readonly kind: 'restart'; readonly id: number; readonly step: RestartStep }
  | { readonly kind: 'close' };

export type ChannelEvent =
  | { readonly kind: 'height'; readonly height: number }
  /** Blocks are on disk, after as many seconds since their certificate. */
  | { readonly kind: 'stored'; readonly seconds: readonly number[] }
  | { readonly kind: 'durations'; readonly name: DurationName; readonly seconds: readonly number[] }
  /** Another config is in force. */
  | {
      readonly kind: 'config';
      readonly block: Uint8Array;
      /** The number of each consenter, and that of this orderer; 0 if it is none. */
      readonly ids: readonly number[];
      readonly self: number;
    }
  /** The view, the primary or the connections have changed. */
  | { readonly kind: 'cluster-report'; readonly report: ClusterReport }
  /** The readiness checks: each second, and when a result has changed. */
  | { readonly kind: 'checks'; readonly checks: readonly Check[]; readonly isRebuilding: boolean }
  /** Blocks before the one with which this orderer joined are missing. */
  | { readonly kind: 'onboarding' }
  /** All blocks up to that one are here. */
  | { readonly kind: 'open' }
  /** One result for each envelope of the list; undefined if it was accepted. */
  | {
      readonly kind: 'ordered';
      readonly id: number;
      readonly results: readonly (OrderResult | undefined)[];
    }
  | { readonly kind: 'blocks'; readonly id: number; readonly blocks: readonly Uint8Array[] }
  /** The Unix socket of the REST interface; undefined if it could not be opened. */
  | { readonly kind: 'rest'; readonly socket: string | undefined }
  | { readonly kind: 'restart'; readonly id: number; readonly answer: RestartAnswer }
  | { readonly kind: 'log'; readonly entry: LogEntry }
  | { readonly kind: 'failed'; readonly why: string }
  | { readonly kind: 'closed' };
