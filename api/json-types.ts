/**
 * The JSON types of the REST interface. The server builds them, the client library reads them, and
 * `rest/schemas.ts` describes them in OpenAPI. Unbounded numbers are decimal strings, digests
 * lowercase hex, bytes base64, times RFC 3339.
 */

/**
 * Position of a transaction in the chain. `hash` and `time` are present once the block is
 * certified.
 */
/** Stages of a transaction, in this order. A client chooses for which one to wait. */
export type TransactionStage = 'admitted' | 'decided' | 'certified';

/** Reasons to reject an envelope. `api/http/errors.ts` has status, title and remedy for each. */
export type RejectionCode =
  | 'bad-envelope'
  | 'wrong-type'
  | 'no-such-channel'
  | 'too-large'
  | 'bad-signature'
  | 'not-a-writer'
  | 'identity-conflict'
  | 'pool-full'
  | 'recovering'
  | 'catching-up'
  | 'shutting-down'
  | 'not-a-consenter'
  | 'config-outdated'
  | 'config-unauthorised'
  | 'config-invalid'
  | 'restart-too-soon'
  | 'too-many-waiters';

export type MemberRole = 'primary' | 'backup' | 'changing' | 'recovering' | 'unreachable';

export type PlaceJson = {
  readonly number: string;
  readonly index: number;
  readonly hash?: string;
  readonly time?: string;
};

/** `fingerprint`: SHA-256 of the public key in DER. */
export type CreatorJson = { readonly mspId: string; readonly fingerprint: string };

/** What the envelope of a transaction says. */
export type ContentJson = {
  /** Name of common.HeaderType, such as `MESSAGE`. */
  readonly type: string;
  readonly creator: CreatorJson;
  /** As the creator wrote it; orderers do not verify it. */
  readonly time: string | null;
  /** Bytes of the envelope. */
  readonly size: number;
  /** Present with `?decode=`: base64, text, or any JSON value. */
  readonly data?: unknown;
};

/** A transaction in a list. `dataError` replaces `data` that does not have the requested form. */
export type ListedTransactionJson = ContentJson & {
  readonly id: string;
  readonly index: number;
  readonly dataError?: string;
  /** Absent in the list of one block. */
  readonly block?: PlaceJson;
};

/**
 * Status of one transaction. `duplicate` is present only in responses to a submission, the content
 * only with `?decode=`, once the transaction is certified.
 */
export type TransactionJson = Partial<ContentJson> & {
  readonly id: string;
  readonly status: TransactionStage;
  readonly duplicate?: boolean;
  readonly block?: PlaceJson;
};

/**
 * Result of one item of a list. `status` is the HTTP status that a single submission would have
 * had.
 */
export type ItemJson = {
  readonly index: number;
  readonly status: number;
  readonly id?: string;
  readonly duplicate?: boolean;
  readonly block?: PlaceJson;
  readonly problem?: {
    readonly code: RejectionCode | 'schema' | 'idempotency-conflict';
    readonly detail: string;
  };
};

export type SignatureJson = {
  readonly consenter: number;
  readonly identifierHeader: string;
  readonly signature: string;
};

export type CertificateJson = {
  readonly lastConfig: string;
  readonly metadataValue: string;
  readonly signatures: readonly SignatureJson[];
};

/** All a light client needs of a block. The genesis block has no time, sequence or signatures. */
export type HeaderJson = {
  readonly number: string;
  readonly hash: string;
  readonly previousHash: string;
  readonly dataHash: string;
  readonly time: string | null;
  readonly sequence: string | null;
  readonly kind: 'config' | 'transactions';
  /**
   * `listed`: the orderers verified the signature of each transaction. `anyone`: they did not, so its
   * creator may be forged. Absent in version 0.1.
   */
  readonly writers?: 'listed' | 'anyone';
  readonly certificate: CertificateJson;
};

/** An event of the stream of headers. `configBlock`: common.Block, if it is of the kind `config`. */
export type HeaderEventJson = HeaderJson & { readonly configBlock?: string };

/** The data of the event `resume`. `index` is present if the client has a part of block `from`. */
export type ResumeEventJson = {
  readonly from: string;
  readonly index?: number;
  readonly reason: string;
};

export type FullTransactionJson = { readonly id: string; readonly envelope: string };

/** `transactions`: ids, ids with envelopes, or absent, depending on `?transactions=`. */
export type BlockJson = HeaderJson & {
  readonly bytes: string;
  readonly count: number;
  readonly transactions?: readonly string[] | readonly FullTransactionJson[];
};

export type ChainJson = {
  readonly channel: string;
  readonly height: string;
  readonly tip: string;
  readonly genesis: string;
  readonly lastConfigBlock: string;
  readonly oldest: string;
  readonly time: string | null;
  /** True while the orderer fetches newer blocks from others. Absent in version 0.1. */
  readonly catchingUp?: boolean;
};

export type MemberJson = {
  readonly id: number;
  readonly mspId: string;
  readonly endpoint: string;
  readonly publicKey: string;
  readonly connected: boolean;
  /** Version of its program; empty if it is unknown. */
  readonly version: string;
  /**
   * Version of the protocol between it and this orderer; of this orderer: the newest one it supports.
   */
  readonly protocol: number;
  readonly height: string;
  readonly lag: string;
  readonly view: string;
  readonly role: MemberRole;
  /** What carries the connection to it. */
  readonly provider: string;
  /** Its faults that this orderer has counted since its start. */
  readonly suspicions: readonly SuspicionJson[];
  /** True if it is the primary, and this orderer suspects it. */
  readonly isSuspected: boolean;
  /** Sentences: why it is not ready, as far as this orderer can see. */
  readonly notReady: readonly string[];
};

export type SuspicionJson = { readonly reason: string; readonly count: number };

/** One second, which begins at `time`. Height, view and pool are those at its end. */
export type SampleJson = {
  readonly time: string;
  readonly height: string;
  readonly view: string;
  /** Transactions certified in this second. */
  readonly transactions: number;
  readonly poolTransactions: number;
  /** From admission to the certificate; null in a second without transactions. */
  readonly latencyP50Ms: number | null;
  readonly latencyP99Ms: number | null;
};

export type StatisticsJson = { readonly samples: readonly SampleJson[] };

export type ClusterJson = {
  readonly self: number;
  readonly n: number;
  readonly f: number;
  readonly quorum: number;
  readonly view: string;
  readonly primary: number;
  readonly role: 'primary' | 'backup' | 'changing' | 'recovering' | 'following';
  /** Transactions certified at this orderer, averaged over the last ten seconds. */
  readonly transactionsPerSecond: number;
  readonly provider: string;
  readonly durability: 'sync' | 'memory';
  readonly members: readonly MemberJson[];
  /** Of the ledger. Absent if it cannot be read, and in earlier versions. */
  readonly disk?: DiskJson;
  /** The earliest expiry in the certificate chain of the API. Absent without TLS. */
  readonly certificateExpires?: string;
  /** Equal at orderers that have the same clients. Present if `api.access` is `clients`. */
  readonly clientsDigest?: string;
  /** Absent in earlier versions. */
  readonly warnings?: readonly WarningJson[];
};

export type DiskJson = { readonly freeBytes: string; readonly totalBytes: string };

/** A fault of this orderer's files or settings. It does not affect readiness. */
export type WarningJson = {
  readonly code: 'file-rejected' | 'certificate-invalid' | 'setting-ignored';
  /** The path of the file, or the name of the setting. */
  readonly subject: string;
  /** Sentences with the cause and the remedy. */
  readonly detail: string;
};

/** What an orderer has on its machine. */
export type InstallationJson = {
  readonly id: number;
  readonly folder: string;
  readonly access: 'owner' | 'clients' | 'anyone';
  /** The settings `transport.addresses` and `transport.fallback` that it uses now. */
  readonly addresses: Readonly<Record<string, string>>;
  readonly fallback: Readonly<Record<string, string>>;
  readonly keys: readonly KeyProofJson[];
  /** Why its other key files cannot be used. */
  readonly keyErrors: readonly string[];
  /** The approval of a restart is signed for it, and so for this process only. */
  readonly restartChallenge: string;
};

export type KeyProofJson = { readonly publicKey: string; readonly proof: string };

export type RestartJson = { readonly height: string };

export type CheckJson = {
  readonly status: 'pass' | 'fail';
  readonly observed: string;
  readonly limit?: string;
  readonly hint?: string;
};

export type HealthJson = {
  readonly status: 'pass' | 'fail';
  readonly checks: Readonly<Record<string, CheckJson>>;
};

/** A channel that the orderer has joined. */
export type ChannelJson = {
  readonly name: string;
  /** True if the paths that name no channel serve this one. */
  readonly default: boolean;
  readonly status: 'inactive' | 'onboarding' | 'active' | 'failed';
  readonly height: string;
  readonly ready: boolean;
  /** The readiness checks that fail, each with its cause. */
  readonly notReady: readonly string[];
  /** The path of its base URL. */
  readonly url: string;
};

export type ChannelsJson = { readonly channels: readonly ChannelJson[] };

/** The response at `/`. */
export type IndexJson = {
  readonly name: 'verbatim';
  readonly version: string;
  readonly channel: string;
  readonly links: Readonly<Record<string, string>>;
};

/** RFC 9457. Extension members hold the details: `limit`, `size`, `id`, `block`, `errors` … */
export type ProblemJson = {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly code: string;
  readonly detail: string;
  readonly instance: string;
  readonly [extension: string]: unknown;
};
