// Generated from the sources by `npm run build`. Do not edit.

/** `transactions`: ids, ids with envelopes, or absent, depending on `?transactions=`. */
type BlockJson = HeaderJson & {
    readonly bytes: string;
    readonly count: number;
    readonly transactions?: readonly string[] | readonly FullTransactionJson[];
};

/** All a light client needs of a block. The genesis block has no time, sequence or signatures. */
type HeaderJson = {
    readonly number: string;
    readonly hash: string;
    readonly previousHash: string;
    readonly dataHash: string;
    readonly time: string | null;
    readonly sequence: string | null;
    readonly kind: 'config' | 'transactions';
    /** `listed`: the orderers verified the signature of each transaction. `anyone`: they did not, so its creator may be forged. Absent in version 0.1. */
    readonly writers?: 'listed' | 'anyone';
    readonly certificate: CertificateJson;
};

type CertificateJson = {
    readonly lastConfig: string;
    /** The last config block and the time of the block, in protobuf. All signers sign the same value. */
    readonly metadataValue: string;
    readonly signatures: readonly SignatureJson[];
};

type SignatureJson = {
    /** A copy of the id in `identifierHeader`; 0 if that names the signer by its identity. */
    readonly consenter: number;
    /** The id of the signer and a nonce, in protobuf. */
    readonly identifierHeader: string;
    /** Over `metadataValue` ‖ `identifierHeader` ‖ the header in DER. */
    readonly signature: string;
};

type FullTransactionJson = {
    readonly id: string;
    readonly envelope: string;
};

type ChainJson = {
    readonly channel: string;
    readonly height: string;
    readonly tip: string;
    readonly genesis: string;
    readonly lastConfigBlock: string;
    readonly oldest: string;
    readonly time: string | null;
    /** True while other orderers have newer blocks that this one is still fetching. Absent in version 0.1. */
    readonly catchingUp?: boolean;
};

/** Earlier versions have neither `disk` nor `warnings`. */
type ClusterJson = {
    readonly self: number;
    readonly n: number;
    readonly f: number;
    readonly quorum: number;
    /** The fault model in force. Earlier versions, which know only `byzantine`, omit it. */
    readonly faultModel?: {
        readonly name: 'byzantine' | 'hybrid' | 'crash';
        /** The number of orderers. */
        readonly n: number;
        /** How many of them may be faulty. */
        readonly f: number;
        /** How many of the faulty ones may be Byzantine. */
        readonly b: number;
        /** How many of them decide, and certify a block. */
        readonly quorum: number;
        /** Sentences that say which faults the channel tolerates. */
        readonly tolerance: string;
    };
    readonly view: string;
    readonly primary: number;
    readonly role: 'primary' | 'backup' | 'changing' | 'recovering' | 'following';
    /** Transactions certified at this orderer, averaged over the last ten seconds. */
    readonly transactionsPerSecond: number;
    readonly provider: string;
    readonly durability: 'sync' | 'memory';
    /** The channel setting: one round of votes decides when all orderers vote alike. It has an effect only in the fault model `byzantine`. Earlier versions, which do not know it, omit it. */
    readonly fastPath?: boolean;
    /** The channel setting: the signatures of a block must name its chain and epoch, and no block repeats a transaction. Earlier versions, which do not know it, omit it. */
    readonly strictBlocks?: boolean;
    /** The channel setting: the orderers keep a transparency log, and give proofs of single transactions. Earlier versions, which do not know it, omit it. */
    readonly proofs?: boolean;
    /** The channel setting: the orderers apply the rules of version 0.5 against faulty orderers. Earlier versions, which do not know it, omit it. */
    readonly hardened?: boolean;
    readonly members: readonly MemberJson[];
    /** The disk of the ledger. Absent if it cannot be read. */
    readonly disk?: {
        readonly freeBytes: string;
        readonly totalBytes: string;
    };
    /** The earliest expiry in the TLS certificate chain. */
    readonly certificateExpires?: string;
    /** Equal at orderers that have the same clients. Present if `api.access` is `clients`. */
    readonly clientsDigest?: string;
    /** The trusted counter of this orderer, if the fault model is `hybrid` or it is reachable. */
    readonly counter?: {
        readonly isReachable: boolean;
        /** Its Ed25519 key, in hex. */
        readonly key?: string;
        /** Its present instance for this channel, in hex. */
        readonly instance?: string;
        /** True for the moment in which it opens an epoch or is renewed, so that the instance may still change. */
        readonly isPending?: boolean;
        /** True if it runs as the user of the orderer, and so is no protection against a subverted one. */
        readonly isSameUser?: boolean;
        /** Why the orderer cannot reach it, or cannot vote with it. */
        readonly problem?: string;
    };
    readonly warnings?: readonly WarningJson[];
};

type MemberJson = {
    readonly id: number;
    readonly mspId: string;
    readonly endpoint: string;
    readonly publicKey: string;
    readonly connected: boolean;
    /** Version of its program; empty if it is unknown. */
    readonly version: string;
    /** Version of the protocol between it and this orderer; of this orderer: the newest one it supports. */
    readonly protocol: number;
    readonly height: string;
    readonly lag: string;
    readonly view: string;
    readonly role: 'primary' | 'backup' | 'changing' | 'recovering' | 'unreachable';
    /** What carries the connection to it. */
    readonly provider: string;
    /** Its faults that this orderer has counted since its start. */
    readonly suspicions: readonly {
        readonly reason: string;
        readonly count: number;
    }[];
    /** True if it is the primary, and this orderer suspects it. */
    readonly isSuspected: boolean;
    /** True if it does not vote because it cannot use its trusted counter. Otherwise absent. */
    readonly lacksCounter?: boolean;
    /** Why it is not ready, as far as this orderer can see. */
    readonly notReady: readonly string[];
    /** A code for each sentence of `notReady`: the name of the readiness check that it concerns, or `connection` or `status`. Earlier versions omit it. */
    readonly notReadyCodes?: readonly string[];
};

/** A fault of this orderer's files or settings. It does not affect readiness. */
type WarningJson = {
    readonly code: 'file-rejected' | 'certificate-invalid' | 'certificate-expiry' | 'setting-ignored' | 'disk-limit' | 'memory-limit';
    /** The path of the file, the name of the setting, or `memory`. */
    readonly subject: string;
    /** Sentences with the cause and the remedy. */
    readonly detail: string;
};

type FaultModelJson = {
    readonly name: 'byzantine' | 'hybrid' | 'crash';
    /** The number of orderers. */
    readonly n: number;
    /** How many of them may be faulty. */
    readonly f: number;
    /** How many of the faulty ones may be Byzantine. */
    readonly b: number;
    /** How many of them decide, and certify a block. */
    readonly quorum: number;
    /** Sentences that say which faults the channel tolerates. */
    readonly tolerance: string;
};

/** An event of the stream of headers. */
type HeaderEventJson = {
    readonly number: string;
    readonly hash: string;
    readonly previousHash: string;
    readonly dataHash: string;
    readonly time: string | null;
    readonly sequence: string | null;
    readonly kind: 'config' | 'transactions';
    /** `listed`: the orderers verified the signature of each transaction. `anyone`: they did not, so its creator may be forged. Absent in version 0.1. */
    readonly writers?: 'listed' | 'anyone';
    readonly certificate: CertificateJson;
    /** common.Block, if the kind is `config`. */
    readonly configBlock?: string;
};

/** Result of one item of a list. `status` is the HTTP status that a single submission would have had. */
type ItemJson = {
    readonly index: number;
    /** For lines of JSON: the number of the line, from 1. */
    readonly line?: number;
    readonly status: number;
    readonly id?: string;
    /** True only if an earlier request has had it ordered. */
    readonly duplicate?: boolean;
    readonly block?: PlaceJson;
    readonly problem?: {
        readonly code: string;
        readonly detail: string;
        /** This is no rejection: the transaction may be ordered, or may have been. */
        readonly outcome?: 'unknown';
    };
} & {
    readonly problem?: {
        readonly code: RejectionCode | 'schema' | 'idempotency-conflict';
        /** Only from the library: it has read the first transaction of an `identity-conflict`, which has other data. */
        readonly hasOtherData?: true;
    };
};

/** Position of a transaction in the chain. `hash` and `time` are present once the block is certified. */
type PlaceJson = {
    readonly number: string;
    readonly index: number;
    readonly hash?: string;
    readonly time?: string;
};

/** Reasons to reject an envelope. `api/http/errors.ts` has status, title and remedy for each. */
type RejectionCode = 'bad-envelope' | 'wrong-type' | 'no-such-channel' | 'too-large' | 'bad-signature' | 'not-a-writer' | 'identity-conflict' | 'pruned' | 'pool-full' | 'recovering' | 'catching-up' | 'shutting-down' | 'not-a-consenter' | 'config-outdated' | 'config-unauthorised' | 'config-invalid' | 'restart-too-soon' | 'too-many-waiters';

/** A transaction in a list. `block` is absent in the list of one block. */
type ListedTransactionJson = {
    readonly id: string;
    readonly index: number;
    /** Name of common.HeaderType, such as `MESSAGE`. */
    readonly type: string;
    readonly creator: CreatorJson;
    /** As the creator wrote it; orderers do not verify it. */
    readonly time: string | null;
    /** Bytes of the envelope. */
    readonly size: number;
    /** Present with `decode`: base64, text, or any JSON value. */
    readonly data?: unknown;
    readonly block?: PlaceJson;
    /** Replaces `data` that does not have the requested form. */
    readonly dataError?: string;
};

type CreatorJson = {
    readonly mspId: string;
    /** SHA-256 of the public key in DER. */
    readonly fingerprint: string;
};

/** RFC 9457. Extension members hold the details: `limit`, `size`, `id`, `block`, `errors` … */
type ProblemJson = {
    readonly type: string;
    readonly title: string;
    readonly status: number;
    readonly code: string;
    readonly detail: string;
    readonly instance: string;
    readonly [extension: string]: unknown;
};

/**
 * Status of one transaction. `duplicate` is present only in responses to a submission, the content
 * only with `?decode=`, once the transaction is certified.
 */
type TransactionJson = {
    readonly id: string;
    readonly status: TransactionStage;
    /** True only if an earlier request has had it ordered. */
    readonly duplicate?: boolean;
    /** In a look-up by key: the client for which an orderer has signed. */
    readonly client?: string;
    readonly block?: PlaceJson;
    /** Name of common.HeaderType, such as `MESSAGE`. */
    readonly type?: string;
    readonly creator?: CreatorJson;
    /** As the creator wrote it; orderers do not verify it. */
    readonly time?: string | null;
    /** Bytes of the envelope. */
    readonly size?: number;
    /** Present with `decode`: base64, text, or any JSON value. */
    readonly data?: unknown;
};

/** Stages of a transaction, in this order. A client chooses for which one to wait. */
type TransactionStage = 'admitted' | 'decided' | 'certified';

/** A number, a hash, `latest`, `oldest`, or a time: the first block of that time or a later one. */
type BlockName = number | string | Date;

/**
 * Every result is verified, except that of `cluster`. Calls that wait at the same time share their requests, so an
 * application needs only one client.
 *
 * All methods throw a ProblemError if the request is rejected, and an AggregateError if no orderer
 * returns a valid response. The error of a submission that may be ordered nevertheless has the member
 * `outcome: 'unknown'`.
 */
declare class Client {
    #private;
    constructor(options: ClientOptions);
    /** The same client, all of whose calls also end when this signal aborts. It is cheap enough to make one for each call. */
    withSignal(signal: AbortSignal): Client;
    /**
     * Submits one signed envelope (common.Envelope). It is a `duplicate` if the chain shows that an earlier request has
     * submitted it, or the same data with the same creator and nonce.
     */
    submit(envelope: Uint8Array, options?: SubmitOptions): Promise<TransactionJson>;
    /**
     * Submits signed envelopes in one request. The results are in the same order. Envelopes that an
     * orderer refuses go to the next one, as with `submit`.
     */
    submitList(envelopes: readonly Uint8Array[], options?: SubmitOptions): Promise<readonly ItemJson[]>;
    /**
     * Submits data that the orderer wraps in an envelope and signs. Each orderer would create a
     * different envelope, so the data goes to one that responds, and to the next one only if it was
     * certainly not accepted. It throws after a timeout, and without an idempotency key also after a lost connection,
     * because then the data may have been accepted.
     */
    submitData(content: Uint8Array | string, options?: DataOptions): Promise<TransactionJson>;
    /**
     * Signs and submits data, and returns its transaction once that is certified and proved. With an
     * `idempotencyKey`, the call can be repeated at any time: it then returns the first transaction as a `duplicate`, or
     * throws the ProblemError `idempotency-conflict` if that has other data.
     */
    submitAndProve(submission: ProvenSubmission): Promise<ProvenTransaction & {
        readonly duplicate: boolean;
    }>;
    /**
     * The certified transaction that was submitted with this key, with its data and its proof. It throws the ProblemError
     * `no-such-transaction` if there is none.
     */
    findByKey(query: KeyQuery): Promise<ProvenTransaction>;
    /** Like `findByKey`, for an ID. */
    prove(id: string): Promise<ProvenTransaction>;
    /**
     * With `decode`, a certified transaction has its `data`, `type` and `creator`. In `json`, a number that JavaScript would
     * round is a string with the submitted digits.
     */
    transaction(id: string, decode?: 'base64' | 'text' | 'json'): Promise<TransactionJson>;
    /** Yields the certified transactions that match, by default from the oldest to the newest. */
    transactions(query?: TransactionQuery): AsyncGenerator<ListedTransactionJson, void, void>;
    envelope(id: string): Promise<Uint8Array>;
    /** It discloses the whole block of the transaction. `verifyReceipt` checks it offline. */
    receipt(id: string): Promise<Receipt>;
    /**
     * The proof of a certified transaction, which discloses no other one (c2sp.org/tlog-proof). `verifyProof` checks it
     * offline. With `envelope: false`, the proof lacks the envelope, for tools that cannot read long lines.
     */
    proof(id: string, options?: {
        readonly envelope?: boolean;
    }): Promise<string>;
    /** The size and root of the transparency log, cosigned by a quorum. */
    checkpoint(): Promise<string>;
    /**
     * The keys and the quorum that verify proofs and checkpoints (c2sp.org/tlog-policy). It is
     * derived from block 0 and the config blocks. With `block`, it is the policy that was in force after that block.
     */
    policy(block?: number): Promise<string>;
    /**
     * A checkpoint, as the body of `add-checkpoint` for a witness (c2sp.org/tlog-witness).
     * `oldSize`: that of the last checkpoint that the witness has cosigned, or 0.
     */
    witnessRequest(oldSize: number): Promise<string>;
    /** The anchor of the config in force, for the next `trust`, and the restarts on which all verified answers rest. */
    anchor(): Promise<Restarted & {
        readonly anchor: Uint8Array;
    }>;
    /**
     * Checks that today's chain extends an earlier result of `checkpoint`, or still has the transaction of a `proof`.
     * The `policy` that was kept with the file shows that it is genuine, if a restore has lost its keys.
     */
    verifySince(checkpointOrProof: string, policy?: string): Promise<HistoryVerdict>;
    /** The policy of this chain under which a file is valid. If there is none, the error has a `reason`. */
    policyFor(checkpointOrProof: string): Promise<string>;
    /**
     * True if the chain still has the block of this `position` of a transaction. After an AbandonedBlockError, a follower
     * undoes its transactions back to the newest one for which that holds.
     */
    isInChain(position: string): Promise<boolean>;
    /** Proof of orderers that signed contradictory messages, from all orderers that respond. */
    evidence(): Promise<Evidence[]>;
    block(name: BlockName, transactions?: StreamOptions['transactions']): Promise<BlockJson>;
    /** Header and certificate of a block. */
    header(name: BlockName): Promise<HeaderJson>;
    /** The block as stored: common.Block. */
    blockBytes(name: BlockName): Promise<Uint8Array>;
    /** Stored blocks from a number on, as many as fit into one response (1,000, or about 4 MiB). */
    storedBlocks(from: number): Promise<Uint8Array[]>;
    /**
     * Yields blocks in order without gaps, then new ones as they are certified. Continues at another
     * orderer when a stream ends or stalls, and after a pause when none responds. To verify a block,
     * it reads the envelopes, whatever `transactions` says.
     */
    blocks(options?: StreamOptions): AsyncGenerator<BlockJson, void, void>;
    /** Like `blocks`, with only headers and certificates, and the whole of each config block. */
    headers(options?: Omit<StreamOptions, 'transactions'>): AsyncGenerator<HeaderEventJson, void, void>;
    /**
     * Yields the transactions of the chain in order, then new ones. An application that stores the `position` of a
     * transaction with its effects processes each one once.
     * Throws an AbandonedBlockError if the chain no longer has the block of the position.
     */
    transactionStream(options?: TransactionStreamOptions): AsyncGenerator<VerifiedTransaction, void, void>;
    /** The two ends of the chain. */
    chain(): Promise<ChainJson>;
    /** What the first orderer that responds says about itself and its connections. Nothing can verify that. */
    cluster(): Promise<ClusterJson>;
}

type ClientOptions = {
    /** Base URLs, such as `http://127.0.0.1:8001`, tried in this order. */
    readonly orderers: readonly string[];
    /** Default: the orderers' default channel. */
    readonly channel?: string;
    /**
     * Time without a response, in ms, after which the request is also sent to the next orderer. The
     * first response wins, whichever orderer sends it. Default 2,000.
     */
    readonly silenceMs?: number;
    /**
     * Time, in ms, for which a request is repeated while all orderers are unreachable, restarting or
     * overloaded. Default 30,000. With 0, each orderer is tried once. For a list, the time begins anew whenever
     * a part of it is accepted. Two minutes after its end, and after the `timeoutSeconds` of a submission, a request fails
     * whatever an orderer is still sending.
     */
    readonly retryMs?: number;
    /** The same until an orderer has responded for the first time. Default: `retryMs`. */
    readonly firstRetryMs?: number;
    /**
     * A token, for orderers with access control. In Node, one that begins with `vbk_` is proved as a key, unless `fetch` is a
     * function of the application. Any other is sent to each of `orderers`.
     */
    readonly token?: string | undefined;
    /** Sends the requests. In Node, `createFetch` returns one with a private CA or a client certificate. */
    readonly fetch?: Fetch | undefined;
    /** Credentials that only one orderer gets, by its URL in `orderers`. There they replace `token` and `fetch`. */
    readonly credentials?: Readonly<Record<string, Pick<ClientOptions, 'token' | 'fetch'>>> | undefined;
    /**
     * The trusted block 0, against which every answer is verified. Without it, the client takes the block 0 on which enough
     * of `orderers` agree at its first call, and keeps to that.
     */
    readonly trust?: Trust;
    /** The MSP id of the signer in calls that name none. A pass gives that of its member. Default: `ClientMSP`. */
    readonly msp?: string | undefined;
    /**
     * Called once for each restart after the trusted block, before the first answer that rests on it. The
     * signers of a restart can make up all that follows, so an application should compare them with the restarts that it knows of.
     */
    readonly onRestart?: ((restart: OperatorRestart) => void) | undefined;
    /** `oldest` is a block that enough orderers have. With this option, it is that of the first one if that is older. */
    readonly isFirstArchive?: boolean;
};

/** Without a response, it rejects with the reason of its signal, or with a TypeError that has a `cause`. */
type Fetch = (url: string, init: FetchInit) => Promise<Reply>;

/** The part of `fetch` that the client uses. Browsers have it, and `node-fetch.ts` gives it to Node. */
type FetchInit = {
    readonly method?: string;
    readonly headers?: Readonly<Record<string, string>>;
    readonly body?: Uint8Array;
    readonly signal?: AbortSignal;
    readonly redirect?: 'manual';
};

/** Every `Response` is one. */
type Reply = {
    readonly ok: boolean;
    readonly status: number;
    readonly headers: {
        get(name: string): string | null;
    };
    readonly body: ReplyBody | null;
};

/** `value` is undefined at the end. */
type ReplyBody = {
    getReader(): {
        read(): Promise<{
            readonly value?: Uint8Array | undefined;
        }>;
        cancel(): Promise<void>;
    };
    cancel(): Promise<void>;
};

/** `genesis`: block 0 in stored form, or the file of an anchor, from a source that the application trusts. */
type Trust = {
    readonly crypto: Crypto;
    readonly genesis: Uint8Array;
};

interface Crypto extends BlockDataReader {
    /** SHA-256 of the concatenated parts, 32 bytes. */
    sha256(...parts: readonly Uint8Array[]): Uint8Array;
    /**
     * Parses a PEM of type `PUBLIC KEY` or `CERTIFICATE`. Undefined unless it contains a valid
     * Ed25519 or P-256 key.
     */
    publicKey(pem: Uint8Array | string): PublicKey | undefined;
    /**
     * Required for channels with Fabric's organisations. All implementations here have it; one of an
     * application may do without.
     */
    readonly certificates?: CertificateCrypto | undefined;
}

/**
 * Reads a block's data (common.BlockData: `0a length envelope` for each envelope) without copying
 * it.
 */
interface BlockDataReader {
    /** SHA-256 of the concatenated envelopes; undefined if the data is malformed. */
    dataHash(data: Uint8Array): Uint8Array | undefined;
    /**
     * The envelope IDs, 32 bytes each; undefined if the data is malformed or an envelope is not
     * canonical.
     */
    envelopeIds(data: Uint8Array): Uint8Array | undefined;
}

/** The key of a consenter, or of a client in channels with Verbatim's own rules. */
interface PublicKey extends VerificationKey {
    readonly algorithm: 'ed25519' | 'p256';
}

/** A key that verifies signatures, parsed and validated once and then used many times. */
interface VerificationKey {
    /** `rsa` is the algorithm of keys that certificates may have, but that verify nothing. */
    readonly algorithm: KeyAlgorithm | 'rsa';
    /**
     * True if `signature` is a valid signature of `message`. Returns false for malformed input and
     * never throws.
     */
    verify(message: Uint8Array, signature: Uint8Array): boolean;
}

type KeyAlgorithm = 'ed25519' | Curve;

/**
 * The interface for hashes and signatures. `crypto/` has three implementations: `node.ts`;
 * `sodium.ts`, the fastest, which orderers use; and `portable.ts`, the reference, which runs in
 * browsers. All accept exactly the same signatures.
 */
type Curve = 'p224' | 'p256' | 'p384' | 'p521';

/** The algorithms of X.509 certificates. */
interface CertificateCrypto {
    /** The hash of the concatenated parts. */
    hash(algorithm: HashAlgorithm, ...parts: readonly Uint8Array[]): Uint8Array;
    /** Imports a key: 32 bytes for Ed25519, else 04 ‖ x ‖ y. Undefined unless it is valid. */
    key(algorithm: KeyAlgorithm, bytes: Uint8Array): CertificateKey | undefined;
}

/** The hash functions of certificates and of Fabric's organisations. */
type HashAlgorithm = 'sha1' | 'sha256' | 'sha384' | 'sha512' | 'sha3-256' | 'sha3-384';

/** The key of an X.509 certificate. */
interface CertificateKey extends VerificationKey {
    readonly algorithm: KeyAlgorithm;
    /**
     * As `verify`, for signatures of certificates: ECDSA hashes the message with `hash`, and accepts
     * a high s. Ed25519 ignores `hash`.
     */
    verifyWith(hash: HashAlgorithm, message: Uint8Array, signature: Uint8Array): boolean;
}

type OperatorRestart = {
    readonly block: number;
    /** The names of members or administrators. */
    readonly signers: readonly string[];
    /** The ids of the orderers that it has added, or given another key. */
    readonly newOrderers: readonly number[];
};

type SubmitOptions = {
    /** Default `certified`. `decided` waits for the certificate too, because nothing else proves a place. */
    readonly wait?: TransactionStage;
    /** 0 to 120, default 30. For envelopes, a timeout is not an error: `status` is the stage reached by then. */
    readonly timeoutSeconds?: number;
    readonly signal?: AbortSignal;
};

type DataOptions = SubmitOptions & {
    /** With a key, such as a UUID, the data is sent again to the same orderer if there is no response. */
    readonly idempotencyKey?: string;
};

type ProvenSubmission = Pick<EnvelopeOptions, 'data' | 'idempotencyKey' | 'msp' | 'certificate'> & {
    /** Without one, an orderer signs, as with `submitData`. */
    readonly signer?: AsyncSigner | undefined;
    /** Time to wait for the certificate: 0 to 120, default 30. */
    readonly timeoutSeconds?: number;
    readonly signal?: AbortSignal;
};

type EnvelopeOptions = {
    readonly channel: string;
    /** MSP id, the organisation of the key. Default `ClientMSP`, as in a local network. */
    readonly msp?: string;
    /**
     * The certificate of the key, in PEM, for channels under Hyperledger Fabric's rules. By default, the
     * public key is the identity.
     */
    readonly certificate?: string;
    readonly signer: Signer;
    /** A text is encoded as UTF-8. */
    readonly data: Uint8Array | string;
    /** Default: 24 random bytes. Of the envelopes with one creator and one nonce, only the first is ordered. */
    readonly nonce?: Uint8Array | undefined;
    /**
     * The application's name for this transaction, such as an order number, from which the nonce is derived. So it is
     * ordered once for this signer, and `Client.findByKey` finds it.
     */
    readonly idempotencyKey?: string | undefined;
};

/** A signing key. */
interface Signer {
    /** Only identities of Fabric's organisations may have others than `ed25519` and `p256`. */
    readonly algorithm: KeyAlgorithm;
    /** PEM of the public key (`PUBLIC KEY`). */
    readonly publicKeyPem: string;
    sign(message: Uint8Array): Uint8Array;
}

/** Every `Signer` is one, too. */
type AsyncSigner = {
    readonly algorithm: KeyAlgorithm;
    /** PEM of the public key (`PUBLIC KEY`). */
    readonly publicKeyPem: string;
    /** ECDSA signs the SHA-256 of the message. Its signature may be in DER or r ‖ s, and may have a high s. */
    sign(message: Uint8Array): Uint8Array | ArrayBuffer | PromiseLike<Uint8Array | ArrayBuffer>;
};

type ProvenTransaction = DecodedEnvelope & {
    readonly block: number;
    readonly index: number;
    /** The agreed time of the block, in RFC 3339. Null in block 0 and in blocks of Fabric's own orderers. */
    readonly time: string | null;
    readonly envelope: Uint8Array;
    /** For `verifyProof`. Absent if the transparency log does not cover the transaction. */
    readonly proof?: string;
    /** For `verifyReceipt`, in place of `proof`. It discloses the whole block. */
    readonly receipt?: Receipt;
};

type DecodedEnvelope = {
    readonly id: string;
    /** A name of common.HeaderType, such as `MESSAGE` or `CONFIG`. */
    readonly type: string;
    /** Not authenticated in a channel with `writers=anyone`, where the signatures of clients are not verified. */
    readonly creator: CreatorJson;
    readonly data: Uint8Array;
};

/**
 * A receipt as JSON. Hashes and IDs are lowercase hex, other bytes base64, block numbers decimal
 * strings.
 */
type Receipt = {
    readonly version: 1;
    readonly channel: ChannelId;
    readonly genesisHash: Digest;
    readonly id: Digest;
    readonly envelope: string;
    readonly index: number;
    readonly header: {
        readonly number: string;
        readonly previousHash: string;
        readonly dataHash: Digest;
    };
    readonly metadataValue: string;
    readonly signatures: readonly {
        readonly consenter: number;
        readonly identifierHeader: string;
        readonly signature: string;
    }[];
    readonly inclusion: {
        readonly kind: 'data';
        readonly envelopes: readonly string[];
    };
    readonly members: {
        /** Number of the config block whose consenters signed. */
        readonly configBlock: string;
        /**
         * All config blocks after block 0, up to and including `configBlock`. They connect the
         * consenters of block 0 to the signers.
         */
        readonly blocks: readonly string[];
    };
};

/** The name of a channel. Each channel has a chain of its own. */
type ChannelId = string;

/** A SHA-256 value as 64 lowercase hex digits: compares with `===`, keys a Map, prints well. */
type Digest = string;

/** Without `signer` and `certificate`, the query is for data that an orderer has signed. */
type KeyQuery = {
    readonly idempotencyKey: string;
    /** The writer that has signed. Only its public key is needed. */
    readonly signer?: {
        readonly publicKeyPem: string;
    } | undefined;
    readonly certificate?: string | undefined;
    readonly msp?: string | undefined;
    /** The name of the client for which an orderer has signed, or '' for one without credentials. Default: this client. */
    readonly client?: string | undefined;
    /** The position of the item in its list, or of the file among those of `verbatim submit`. Default 0. */
    readonly index?: number | undefined;
    /** The line of `verbatim submit --lines`, from 1. */
    readonly line?: number | undefined;
};

type TransactionQuery = {
    /** A fingerprint in hex, or an MSP id. Only the blocks of this creator are read. */
    readonly creator?: string | undefined;
    /** A name of common.HeaderType, such as `MESSAGE`. */
    readonly type?: string | undefined;
    /** The first block, by number or time. Default: `oldest`, or `latest` in descending order. */
    readonly from?: BlockName | undefined;
    /** The last block, by number or time. Default: the end of the chain. */
    readonly until?: BlockName | undefined;
    /** `desc` begins with the newest transaction. Default: `asc`. */
    readonly order?: 'asc' | 'desc' | undefined;
    /** With it, each transaction has its `data`. In `json`, a number that JavaScript would round is a string. */
    readonly decode?: Decoding | undefined;
    readonly signal?: AbortSignal;
};

type Decoding = 'base64' | 'text' | 'json';

/** The restarts after the root of trust, oldest first. The list is absent if there is none. */
type Restarted = {
    readonly restarts?: readonly OperatorRestart[];
};

/**
 * `checkpoint` is today's, which can take the place of the earlier one. The sizes are numbers of transactions. Only the
 * verdict on a proof has a `place`.
 *
 * `isReplaced` is true if the chain lacks what the file states, and the file may be genuine. Only `reason` says whether it
 * is. `restartBlocks` are the restarts that may have abandoned its history.
 */
type HistoryVerdict = (Restarted & {
    readonly ok: true;
    readonly checkpoint: string;
    readonly size: number;
    readonly earlierSize: number;
    readonly place?: Place;
}) | (Rejected & {
    readonly isReplaced: boolean;
    readonly restartBlocks?: readonly number[];
});

/** Position of an envelope: the block's number, and the envelope's index in the block. */
type Place = {
    readonly block: BlockNumber;
    readonly index: number;
};

/**
 * Position of a block in the chain; block 0 is the genesis block. A safe integer; u64 on the wire.
 */
type BlockNumber = number;

/** `reason` is for programs, and `why` for people. */
type Rejected = {
    readonly ok: false;
    readonly reason: Reason;
    readonly why: string;
};

/**
 * These four say that the file is genuine:
 * - `other-members`: it is signed under another config than the one that the verifier was given.
 * - `incomplete`: it lacks signatures that the policy demands, or its envelope.
 * - `abandoned`: a restart has replaced the history that it belongs to.
 * - `replaced`: the chain has another history, and no restart explains that.
 *
 * With these four, anybody may have written it:
 * - `forged`: it is well-formed, but a signature or a hash is false.
 * - `damaged`: it cannot be read, or the policy or anchor cannot.
 * - `other-chain`: it names another network, channel or log.
 * - `unproven`: the verifier lacks the evidence for any other reason, as when it does not know the signers.
 */
type Reason = (typeof reasons)[number];

declare const reasons: readonly ['other-members', 'incomplete', 'abandoned', 'replaced', 'forged', 'damaged', 'other-chain', 'unproven'];

/** Evidence as JSON. Bytes are in base64. */
type Evidence = {
    readonly version: 1;
    /** ID of the consenter that signed both statements, or whose counter did. */
    readonly consenter: number;
    readonly kind: StatementKind;
    readonly statements: readonly {
        readonly signed: string;
        readonly signature: string;
    }[];
    readonly members: {
        /** Number of the config block that was in force. */
        readonly configBlock: string;
        /** All config blocks after block 0, up to and including `configBlock`. */
        readonly blocks: readonly string[];
    };
};

type StatementKind = keyof typeof subjectBytes | 'block' | 'report';

/**
 * Length of the subject of each kind of statement, in bytes: what the statement is about. The rest
 * of the statement is its content.
 */
declare const subjectBytes: {
    readonly checkpoint: 8;
    readonly 'view-change': 8;
    readonly 'new-view': 4;
    readonly batch: 16;
};

type StreamOptions = {
    /** The first block, by number or time. Default: `latest`, the newest one. */
    readonly from?: number | Date | 'oldest' | 'latest';
    /**
     * The hash of the block before `from`, which must be a number. With it, an application that continues
     * where it has stopped learns if the chain was restored to an earlier block meanwhile.
     */
    readonly previousHash?: string;
    /** The last block; `latest` is the newest one at the start. Without it, the generator follows the chain without end. */
    readonly until?: number | 'latest';
    readonly transactions?: 'ids' | 'full' | 'none';
    /**
     * Time without a single byte from an orderer, in ms, after which its stream is closed. Default 40,000. Orderers send a
     * comment every 15 s, so a smaller value than that drops healthy streams. It is also the time for which an orderer may
     * keep sending a block that another one has, before that one sends it as well.
     */
    readonly stallMs?: number;
    /**
     * Time, in ms, for which the orderers are asked again while none sends a block or reports that there is no new one.
     * Default 600,000; until the first response, the `firstRetryMs` of the client.
     */
    readonly retryMs?: number;
    readonly signal?: AbortSignal;
};

type TransactionStreamOptions = Pick<StreamOptions, 'until' | 'stallMs' | 'retryMs' | 'signal'> & {
    /** The `position` of the last transaction that the application has processed, if there is one. */
    readonly position?: string | null | undefined;
    /** The first block, by number or time, if there is no `position`. Default: `oldest`. */
    readonly from?: StreamOptions['from'] | undefined;
    /** A fingerprint in hex, or an MSP id. The client reads all blocks, so no orderer can hide a match. */
    readonly creator?: string | undefined;
    /** A name of common.HeaderType. `MESSAGE` leaves out the config transactions. */
    readonly type?: string | undefined;
};

/** A transaction of a verified block. */
type VerifiedTransaction = Restarted & {
    readonly id: string;
    /** A name of common.HeaderType, such as `MESSAGE` or `CONFIG`. */
    readonly type: string;
    /** Not authenticated in a channel with `writers=anyone`, where the signatures of clients are not verified. */
    readonly creator: CreatorJson;
    /** The agreed time of the block, in RFC 3339. Null in block 0 and in blocks of Fabric's own orderers. */
    readonly time: string | null;
    readonly data: Uint8Array;
    readonly block: number;
    readonly index: number;
    /** With this text, `transactionStream` continues after this transaction. */
    readonly position: string;
};

/** A stream has ended, because the orderers' chain lacks the last block that it has yielded. */
declare class AbandonedBlockError extends Error {
    readonly name = "AbandonedBlockError";
    /** The number of that block. Earlier ones may be lost, too: `Client.isInChain` says which. */
    readonly block: number;
    constructor(block: number);
}

/** The options of a `Client` that verifies, from the content of a file of `verbatim get pass`. Throws a TypeError if that has expired. */
declare function readPass(file: string | Uint8Array): ClientOptions;

/** Takes a `CryptoKeyPair` of WebCrypto, for Ed25519 or ECDSA on P-256. The private key need not be extractable. */
declare function signerFromKeyPair(pair: {
    readonly publicKey: object;
    readonly privateKey: object;
}): Promise<AsyncSigner>;

type AsyncEnvelopeOptions = Omit<EnvelopeOptions, 'signer'> & {
    readonly signer: AsyncSigner;
};

/**
 * Returns a signed envelope (common.Envelope) for `Client.submit`. By default each has a new nonce, so the same
 * data twice is two transactions. To repeat a submission, send the same envelope again.
 */
declare function createEnvelope(options: EnvelopeOptions): Uint8Array;

/** Like `createEnvelope`, for a signer that may be asynchronous, such as WebCrypto or a key service. */
declare function createEnvelopeAsync(options: AsyncEnvelopeOptions): Promise<Uint8Array>;

/** Reads an envelope, such as that of a verified proof. It verifies nothing, and throws if the bytes are no envelope. */
declare function decodeEnvelope(envelope: Uint8Array): DecodedEnvelope;

/** Certificates and keys are in PEM format. */
type Credentials = {
    /** One that begins with `vbk_` is not sent. It is proved as a key, which no orderer can use at another one. */
    readonly token?: string | undefined;
    /** The CAs of the orderers' certificates. Default: those that Node trusts. */
    readonly ca?: string | undefined;
    /** A client certificate, and its key. */
    readonly certificate?: string | undefined;
    readonly key?: string | undefined;
};

/** Returns the option `fetch` of a `Client` with these credentials. */
declare function createFetch(credentials: Credentials): Fetch;

/** The orderer rejected the request. `/problems/{code}` on any orderer explains the code. */
declare class ProblemError extends Error {
    readonly name = "ProblemError";
    readonly code: string;
    readonly problem: ProblemJson;
    /** Time after which the orderer may accept the same request. */
    readonly retryAfterMs: number | undefined;
    constructor(problem: ProblemJson, retryAfterMs?: number);
}

type ChainVerdict<Verified> = ({
    readonly ok: true;
} & Verified) | Rejected;

type VerifiedBlock = VerifiedHeader & {
    readonly transactions: readonly VerifiedTransaction[];
};

type VerifiedHeader = Restarted & {
    readonly number: number;
    readonly hash: string;
    /** The agreed time, as that of a transaction. */
    readonly time: string | null;
};

/**
 * Takes blocks or headers in ascending order. Blocks may be left out, except config blocks after the anchor, which
 * name the signers of the following ones. The link of a block is verified if it directly follows the last
 * valid one. Invalid input returns a reason, never throws, and changes nothing.
 */
declare class ChainVerifier {
    #private;
    /** Begins after the block of `config`, which must be trusted, or else after block 0. Throws if `genesis` is none. */
    constructor(trust: Trust, config?: ChannelConfig);
    /** The number of the newest valid config block. */
    get lastConfigBlock(): number;
    /** `block`: common.Block, or the JSON of a block with `transactions=full`. */
    verifyBlock(block: Uint8Array | BlockJson): ChainVerdict<VerifiedBlock>;
    /** As `verifyBlock` for common.Block, without the work of describing its transactions. */
    verifyStored(bytes: Uint8Array): ChainVerdict<VerifiedHeader>;
    /** The header of a config block needs the member `configBlock`, as in the stream of headers. */
    verifyHeader(json: HeaderEventJson): ChainVerdict<VerifiedHeader>;
}

type ChannelConfig = NextConfig & {
    /** The block that contains this config. */
    readonly block: BlockNumber;
    /** The header hash of that block. It identifies the chain, and the epoch that the config begins. */
    readonly hash: Uint8Array;
    /** True if Fabric's own orderers ordered that block, so that they may have ordered the next ones. */
    readonly isOrderedByFabric: boolean;
    /** With the setting `proofs`: the private key of a log that begins with this block (`proofs/chain-policy.ts`). */
    readonly logSeed?: Uint8Array;
};

/** A config whose block does not exist yet. */
type NextConfig = ChannelRules & {
    readonly channel: ChannelId;
    /** Number of config changes since block 0. */
    readonly sequence: number;
    /** Empty if Fabric's Raft orderers have more consenters than Verbatim supports. */
    readonly consenters: readonly Consenter[];
    readonly faultModel: FaultModel;
    /**
     * True if a block with the signature of a single Raft orderer of Fabric is accepted, as it must be
     * at the beginning of a chain that such orderers wrote. Orderers set this only for blocks whose
     * hashes are already proven.
     */
    readonly acceptsRaftBlocks?: boolean;
    readonly settings: ChannelSettings;
    /** msp.SerializedIdentity of each writer; empty if anyone may write. */
    readonly writers: readonly Uint8Array[];
    /**
     * msp.SerializedIdentity of each administrator. More than half of them must approve a config
     * change.
     */
    readonly administrators: readonly Uint8Array[];
    /** Second keys of administrators. Only with `hardened`. */
    readonly spares?: readonly Spare[] | undefined;
    /** If members govern the channel. It then has no administrators. */
    readonly consortium?: Consortium | undefined;
};

type ChannelRules = VerbatimRules | FabricRules;

/** The lists `writers` and `administrators` decide what an identity may do. */
type VerbatimRules = {
    readonly kind: 'verbatim';
    readonly fabricConfig?: undefined;
};

/** The policies in `fabricConfig`, a common.Config, decide that. Both lists are empty. */
type FabricRules = {
    readonly kind: 'fabric';
    readonly fabricConfig: Uint8Array;
};

type Consenter = {
    /**
     * Identifies the consenter in block signatures; at least 1. Its replica ID is its index in the
     * list.
     */
    readonly id: number;
    /**
     * Address of its client API. Orderers that are not connected to any other download the chain
     * there.
     */
    readonly host: string;
    readonly port: number;
    readonly mspId: string;
    /** PEM of type PUBLIC KEY or CERTIFICATE. */
    readonly identity: string;
    /** Verifies nothing if the consenter cannot vote (`canVote`). */
    readonly key: PublicKey;
    /**
     * msp.SerializedIdentity, in channels with peers of Fabric 2.5: block signatures name it instead of
     * the id.
     */
    readonly creator?: Uint8Array | undefined;
    /** The newest restart that it requested. */
    readonly lastRestart?: Restart | undefined;
    /** Its trusted counter, with the instance in force. Only in the fault model `hybrid`. */
    readonly counter?: CounterEntry | undefined;
    /** Where the others reach it, unless their own settings say otherwise. Only with `hardened`. */
    readonly addresses?: Addresses | undefined;
    /** PEM of the key with which the gateway and the commands of its member write. Only in a consortium. */
    readonly clientKey?: string | undefined;
};

/**
 * Readmits a consenter that may have lost its votes. Its messages from before the restart are void.
 */
type Restart = {
    /** Random, chosen by the consenter for this restart. */
    readonly nonce: Uint8Array;
    /** Agreed time of the block that contains the restart. */
    readonly timeMs: number;
};

type CounterEntry = {
    /** The raw Ed25519 key that verifies its reports. */
    readonly key: Uint8Array;
    /** Drawn by the counter, and again whenever it may have lost its state. */
    readonly instance: Uint8Array;
};

/**
 * The addresses of an orderer in a config. Two orderers may list the same ones: otherwise a member could
 * keep a newcomer out by taking its address.
 */
type Addresses = {
    /** `http://host:port` or `https://host:port` */
    readonly api: string;
    /** `host:port` */
    readonly transport: string;
};

type FaultModel = {
    readonly name: FaultModelName;
    /** The number of consenters. */
    readonly n: number;
    /** The maximum number of faulty consenters. Among f + 1, at least one works. */
    readonly f: number;
    /** The maximum number of Byzantine ones among the f. Among b + 1, at least one tells the truth. */
    readonly b: number;
    /** The number of consenters whose votes decide a sequence, and whose signatures certify a block. */
    readonly quorum: number;
};

/**
 * `byzantine`: a faulty consenter may do anything. `hybrid`: so may its orderer, but not its trusted
 * counter. `crash`: it may only stop.
 */
type FaultModelName = (typeof faultModelNames)[number];

/**
 * How many consenters may be faulty, in what way, and how many must agree. This is the only place that
 * derives these numbers. Code that has a channel's config reads `ChannelConfig.faultModel`.
 */
declare const faultModelNames: readonly ['byzantine', 'hybrid', 'crash'];

type ChannelSettings = {
    /**
     * W: number of sequences between the low and the high watermark; a power of two, at least 2·K.
     */
    readonly window: number;
    /** K: number of sequences between two checkpoints. */
    readonly checkpointInterval: number;
    /** Maximum number of sequences that a primary keeps in flight. */
    readonly depth: number;
    readonly batchEnvelopesMax: number;
    /** Maximum size of a batch, header and envelopes. */
    readonly batchBytesMax: number;
    /** Maximum number of batches in one proposal. */
    readonly referencesMax: number;
    readonly blockEnvelopesMax: number;
    /** A proposal that has reached this size is full. */
    readonly blockBytesPreferred: number;
    readonly blockBytesMax: number;
    readonly envelopeBytesMax: number;
    /**
     * Above this number of bytes that are decided and not yet certified, the primary makes no new
     * proposals.
     */
    readonly uncertifiedBytesMax: number;
    /**
     * Number of newest envelope IDs that are checked for duplicates: an envelope is ordered once
     * within this window.
     */
    readonly duplicateWindow: number;
    /** Which orderers validate the envelopes of a batch: at least b+1 of them, or all. */
    readonly verify: 'weak-quorum' | 'all';
    /** Whether anyone may write, or only the identities that the config lists. */
    readonly writers: 'anyone' | 'listed';
    /**
     * Whether orderers may delete old blocks. Once that is allowed, it cannot be forbidden again, and
     * `duplicateWindow` cannot grow, because the blocks of a larger window may have been deleted.
     */
    readonly pruning: 'forbidden' | 'allowed';
    /**
     * True if one round of votes decides when all orderers vote alike. The view change must preserve
     * such decisions, so only orderers that know this setting may take part. It has no effect unless
     * the fault model is `byzantine`.
     */
    readonly fastPath: boolean;
    /** The faults that the channel tolerates. They determine its protocol and its quorum. */
    readonly faultModel: FaultModelName;
    /**
     * True if each signature of a block must name its chain and epoch, and if no block repeats a
     * transaction, however old. Only orderers that know this setting may take part.
     */
    readonly strictBlocks: boolean;
    /**
     * True if the orderers keep a transparency log of the transactions from this config on (`proofs/`). It needs
     * consenters with Ed25519 keys. Only orderers that know this setting may take part.
     */
    readonly proofs: boolean;
    /**
     * True if the orderers apply the rules of version 0.5 that all of them must apply alike. These build on
     * `strictBlocks`, so the setting is off while that one is. Only orderers that know this setting may take part.
     */
    readonly hardened: boolean;
};

/** A second key that acts for the administrator at this position, from 1. Both count as one. */
type Spare = {
    readonly administrator: number;
    readonly identity: Uint8Array;
};

type Consortium = {
    /** In the order of the consenters. */
    readonly members: readonly Member[];
    /** The further channels of the network. Only its first channel lists them. */
    readonly channels: readonly ListedChannel[];
    /** The hash of the terms that made the agreed part. An operator restart alters it, too. */
    readonly revision: Uint8Array;
};

type Member = {
    readonly name: string;
    /** PEM of the key with which it approves. */
    readonly key: string;
    /** The id of its consenter. */
    readonly orderer: number;
    /** How often it has changed its own part since the last agreed change. This prevents replays. */
    readonly ownChanges: number;
};

/** `genesis`: the header hash of its block 0. */
type ListedChannel = {
    readonly name: string;
    readonly genesis: Uint8Array;
};

declare function generateSigner(algorithm: Signer['algorithm']): {
    readonly signer: Signer;
    readonly privateKeyPem: string;
};

declare const nodeCrypto: Crypto;

/**
 * Creates a signer from a private key in PEM (`PRIVATE KEY` or `EC PRIVATE KEY`, not encrypted).
 * Throws unless it is an Ed25519 or P-256 key.
 */
declare function signerFromPem(pem: string): Signer;

type ReceiptVerdict = (Restarted & {
    readonly ok: true;
    readonly signatures: number;
    readonly quorum: number;
    readonly n: number;
    /** That of the orderers that have signed. It says which faults the receipt withstands. */
    readonly faultModel: FaultModel;
    readonly block: BlockNumber;
    readonly index: number;
    /**
     * `anyone`: nothing shows that the orderers have checked the signature of the transaction, so its creator may be
     * forged.
     */
    readonly writers: ChannelConfig['settings']['writers'];
    /** The agreed time of the block in ms since 1970; 0 if it has none. */
    readonly timeMs: number;
    /** The keys of the orderers, in PEM. If one is the creator, it has signed for a client. */
    readonly ordererKeys: readonly string[];
}) | Rejected;

type Checkpoint = {
    /** The name of the log. */
    readonly origin: string;
    /** The number of transactions in the log, including config envelopes. */
    readonly size: number;
    readonly root: Uint8Array;
};

type CheckpointVerdict = (CosignedCheckpoint & {
    readonly ok: true;
}) | Rejected;

type CosignedCheckpoint = Checkpoint & Restarted & {
    /** The witnesses with a valid cosignature, by their names in the policy. */
    readonly cosigners: readonly string[];
};

/**
 * Verifies a checkpoint against the text of a trusted policy. Both may have been mailed or pasted. Invalid input
 * returns a reason, and never throws.
 */
declare function verifyCheckpoint(crypto: Crypto, checkpoint: string, policy: string): CheckpointVerdict;

type ProofVerdict = (Place & Restarted & {
    readonly ok: true;
    readonly id: Digest;
    readonly envelope: Uint8Array;
    /** The bytes that were submitted in the envelope. */
    readonly data: Uint8Array;
    /** The agreed time of the block, in ms since 1970. */
    readonly timeMs: number;
    readonly checkpoint: CosignedCheckpoint;
}) | Rejected;

/**
 * Verifies a proof against the text of a trusted policy. Both may have been mailed or pasted. A proof that was made
 * without its envelope needs the argument `envelope`. Invalid input returns a reason, and never throws.
 */
declare function verifyProof(crypto: Crypto, proof: string, policy: string, envelope?: Uint8Array): ProofVerdict;

/**
 * Verifies a receipt against a trusted block 0 or anchor. `receipt` may be any JSON value: invalid input
 * returns a reason and never throws.
 */
declare function verifyReceipt(crypto: Crypto, receipt: unknown, trusted: Uint8Array): ReceiptVerdict;

/**
 * A session with the coordination service. Requests take effect in the order of the calls. While the
 * client moves to another gateway they wait, and each write takes effect once. Methods reject with a
 * CoordinationError.
 */
declare class CoordinationClient {
    #private;
    private constructor();
    /** Opens a session. */
    static connect(options: CoordinationOptions): Promise<CoordinationClient>;
    get sessionId(): number;
    /** As the gateway has granted it. */
    get sessionTimeoutMs(): number;
    /** The newest write that the client has seen. No later read is older. */
    get lastZxid(): number;
    /** Aborts when the session has expired or was closed. The client never opens another one. */
    get ended(): AbortSignal;
    /** With `parents`, missing ones are created without data. */
    create(path: string, data?: NodeData, options?: CreateOptions & {
        readonly parents?: boolean;
    }): Promise<CreatedNode>;
    get(path: string): Promise<ReadNode>;
    /** Undefined if there is no such node. */
    exists(path: string): Promise<Stat | undefined>;
    /** With `version`, fails unless the node has that version. */
    set(path: string, data: NodeData, options?: {
        readonly version?: number;
    }): Promise<Stat>;
    /** With `recursive`, the nodes below it are deleted first, one by one. */
    delete(path: string, options?: {
        readonly version?: number;
        readonly recursive?: boolean;
    }): Promise<void>;
    /** Their names, in ascending order. */
    children(path: string): Promise<string[]>;
    /** The same in pages. A child that exists all the time is in exactly one. */
    childPages(path: string, options?: {
        readonly pageSize?: number;
    }): AsyncGenerator<string[], void, void>;
    getAcl(path: string): Promise<AclEntry[]>;
    /** `version`: the expected `aversion` of the node. */
    setAcl(path: string, acl: readonly AclEntry[], options?: {
        readonly version?: number;
    }): Promise<void>;
    /** All parts take effect, with one zxid, or none does. An error has the path of the failed part. */
    transaction(parts: readonly TransactionPart[]): Promise<PartResult[]>;
    /** Later reads see every write that any client had completed before this call. */
    sync(): Promise<void>;
    /** Yields each change once and in order, also those while the client had no connection. */
    watch(path: string, options?: WatchOptions): AsyncGenerator<NodeChange, void, void>;
    /** Waits for an exclusive lock. Clients get it in the order of their calls. */
    lock(path: string, options?: WaitOptions): Promise<Lock>;
    /** Waits until this client is the leader. `data` describes it, such as by its address. */
    elect(path: string, data: NodeData, options?: WaitOptions): Promise<Lock>;
    /** The winner of an election, or the holder of a lock; undefined if there is none. */
    leader(path: string): Promise<Leader | undefined>;
    /** Adds to a counter in one write, and returns its new value. A new counter begins at 0. */
    add(path: string, amount?: number): Promise<number>;
    enqueue(path: string, data: NodeData): Promise<void>;
    /** Waits for the oldest item of a queue, and removes it. Each item goes to one client. */
    dequeue(path: string, options?: WaitOptions): Promise<Uint8Array>;
    /** Waits until `count` calls wait at this path. The barrier stays open until it is deleted. */
    barrier(path: string, count: number, options?: WaitOptions): Promise<void>;
    /** The sessions of all gateways. */
    sessions(): Promise<SessionInfo[]>;
    /**
     * Ends the session, which deletes its ephemeral nodes and releases its locks. If no gateway
     * responds, the session expires later.
     */
    close(): Promise<void>;
}

type CoordinationOptions = {
    /** Addresses such as `127.0.0.1:2181`, tried in this order. */
    readonly gateways: readonly string[];
    /** Time without a connection after which the session ends. Default 10,000. */
    readonly sessionTimeoutMs?: number;
    /** Time for which the client tries to connect again before it gives up. Default 600,000. */
    readonly retryMs?: number;
    /** The same for the first connection. Default 10,000. With 0, each gateway is tried once. */
    readonly firstRetryMs?: number;
    /** `user:password`, for ACLs of the scheme `digest`. */
    readonly credentials?: readonly string[];
    /** A user of SASL with DIGEST-MD5, for ACLs of the scheme `sasl` and gateways that require it. */
    readonly sasl?: {
        readonly user: string;
        readonly password: string;
    };
    /** Connects with TLS. All members are in PEM; `cert` and `key` are those of the client. */
    readonly tls?: {
        readonly ca?: string;
        readonly cert?: string;
        readonly key?: string;
    };
};

/** A text is stored as UTF-8. */
type NodeData = Uint8Array | string;

type CreateOptions = {
    /** The node is deleted when the session ends. */
    readonly ephemeral?: boolean;
    /** The path gets a suffix of ten digits, which grows with each child of the parent. */
    readonly sequential?: boolean;
    /** The node is deleted some time after its last child. */
    readonly container?: boolean;
    /** The node is deleted some time after it has had no change and no children for this long. */
    readonly ttlMs?: number;
    /** Default: all permissions for all clients. */
    readonly acl?: readonly AclEntry[];
};

type AclEntry = Identity & {
    /** The sum of: 1 read, 2 write, 4 create children, 8 delete children, 16 change the ACL. */
    readonly permissions: number;
};

/** Such as `world` and `anyone`, `ip` and an address, or `digest` and `user:hash`. */
type Identity = {
    readonly scheme: string;
    readonly id: string;
};

type CreatedNode = {
    readonly path: string;
    readonly stat: Stat;
};

/** The metadata of a node. A zxid is the number of a write; times are in ms since 1970. */
type Stat = {
    /** The write that created the node. */
    readonly czxid: number;
    /** The last write of its data. */
    readonly mzxid: number;
    readonly ctime: number;
    readonly mtime: number;
    /** Number of changes of its data. */
    readonly version: number;
    /** Number of changes of its children. */
    readonly cversion: number;
    /** Number of changes of its ACL. */
    readonly aversion: number;
    /** The session with which the node ends; 0 if there is none. */
    readonly ephemeralOwner: number;
    readonly dataLength: number;
    readonly numChildren: number;
    /** The last write that created or deleted a child. */
    readonly pzxid: number;
};

type ReadNode = {
    readonly data: Uint8Array;
    readonly stat: Stat;
};

/** A write of a transaction. With a `version`, it fails unless the node has that version. */
type TransactionPart = ({
    readonly create: string;
    readonly data?: NodeData;
} & CreateOptions) | {
    readonly set: string;
    readonly data: NodeData;
    readonly version?: number;
} | {
    readonly delete: string;
    readonly version?: number;
} | {
    readonly check: string;
    readonly version?: number;
};

/** `stat`: after `create` and `set`. */
type PartResult = {
    readonly path: string;
    readonly stat?: Stat;
};

type WatchOptions = WaitOptions & {
    /** Includes all nodes below the path. */
    readonly recursive?: boolean | undefined;
    /** The first zxid: 0 is the beginning. Default: the one after the newest that the client has seen. */
    readonly from?: number | undefined;
    /** Instead of `from`: the last change that was handled. */
    readonly after?: {
        readonly zxid: number;
        readonly index: number;
    } | undefined;
};

type WaitOptions = {
    readonly signal?: AbortSignal | undefined;
};

type NodeChange = {
    readonly zxid: number;
    /** Among the changes with this zxid. */
    readonly index: number;
    readonly type: 'created' | 'changed' | 'deleted';
    readonly path: string;
    readonly version: number;
    /** Empty for a deleted node. */
    readonly data: Uint8Array;
    readonly previousData: Uint8Array;
};

type Lock = {
    /** The fencing token. It is greater than that of every earlier holder. */
    readonly token: number;
    /** The node of the holder. A transaction with `{ check: path }` fails once the lock is lost. */
    readonly path: string;
    /**
     * Aborts when the lock is released or may be lost. Without a connection, that is at least a twelfth
     * of the session timeout before another client can get it.
     */
    readonly lost: AbortSignal;
    release(): Promise<void>;
};

type Leader = {
    readonly token: number;
    readonly data: Uint8Array;
};

type SessionInfo = {
    readonly id: number;
    readonly timeoutMs: number;
    /** The ID that the gateway of its last connection drew at its start. */
    readonly gateway: number;
    readonly ephemeralCount: number;
    /** Up to 1,000 paths, as far as the client may list their parents. */
    readonly ephemerals: readonly string[];
};

/** A request has failed, or the session has ended. */
declare class CoordinationError extends Error {
    readonly name = "CoordinationError";
    /** Such as `no-node`, `node-exists`, `bad-version` or `session-expired`. */
    readonly code: string;
    readonly path: string | undefined;
    /** Set for a write that was sent before the session ended. It may have taken effect. */
    readonly outcome?: 'unknown';
    /** `number`: the code in ZooKeeper's protocol. */
    constructor(number: number, path?: string, detail?: string);
}

export type { BlockJson, ChainJson, ClusterJson, FaultModelJson, HeaderEventJson, HeaderJson, ItemJson, ListedTransactionJson, ProblemJson, TransactionJson };
export type { BlockName };
export { Client };
export { AbandonedBlockError };
export type { StreamOptions };
export type { TransactionStreamOptions };
export type { ClientOptions };
export { readPass };
export type { HistoryVerdict };
export type { KeyQuery, ProvenTransaction };
export type { TransactionQuery };
export type { AsyncSigner };
export { signerFromKeyPair };
export type { AsyncEnvelopeOptions, DecodedEnvelope, EnvelopeOptions };
export { createEnvelope, createEnvelopeAsync, decodeEnvelope };
export type { Credentials };
export { createFetch };
export type { Fetch };
export { ProblemError };
export type { ChainVerdict, Trust, VerifiedBlock, VerifiedHeader, VerifiedTransaction };
export { ChainVerifier };
export type { DataOptions };
export type { ProvenSubmission };
export type { SubmitOptions };
export { generateSigner, nodeCrypto as defaultCrypto, signerFromPem };
export type { Crypto, PublicKey, Signer };
export type { FaultModel };
export type { Receipt, ReceiptVerdict };
export type { Reason, Rejected };
export type { OperatorRestart };
export type { Checkpoint, CheckpointVerdict, CosignedCheckpoint };
export { verifyCheckpoint };
export type { ProofVerdict };
export { verifyProof };
export { verifyReceipt };
export { CoordinationClient };
export type { CoordinationOptions, CreateOptions, Lock, NodeChange, TransactionPart, WatchOptions };
export { CoordinationError };
export type { AclEntry, Stat };
