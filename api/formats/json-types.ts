/**
 * The JSON of the REST interface. Each schema gives a type to the server and its clients, and an entry to
 * `/openapi.json`. Unbounded numbers are decimal strings, digests lowercase hex, bytes base64, times
 * RFC 3339.
 */
import { faultModelNames } from '../../ledger/fault-model.ts';
import {
  arrayOf,
  base64,
  bool,
  described,
  digest,
  digestOrEmpty,
  enumOf,
  nullable,
  object,
  real,
  recordOf,
  text,
  time,
  uint,
  uint64,
  type ValueOf,
} from './json-schema.ts';

/** Stages of a transaction, in this order. A client chooses for which one to wait. */
export type TransactionStage = ValueOf<typeof transactionStage>;
export const transactionStage = enumOf('admitted', 'decided', 'certified');

/** Reasons to reject an envelope. `api/http/errors.ts` has status, title and remedy for each. */
export type RejectionCode =
  | 'bad-envelope'
  | 'wrong-type'
  | 'no-such-channel'
  | 'too-large'
  | 'bad-signature'
  | 'not-a-writer'
  | 'identity-conflict'
  | 'pruned'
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

export const outcome = described(
  enumOf('unknown'),
  'This is no rejection: the transaction may be ordered, or may have been.',
);

const duplicate = described(bool, 'True only if an earlier request has had it ordered.');

/** Position of a transaction in the chain. `hash` and `time` are present once the block is certified. */
export type PlaceJson = ValueOf<typeof place>;
export const place = object({ number: uint64, index: uint, hash: digest, time }, ['hash', 'time']);

export type CreatorJson = ValueOf<typeof creator>;
export const creator = object({
  mspId: text,
  fingerprint: described(digest, 'SHA-256 of the public key in DER.'),
});

/** What the envelope of a transaction says. */
export type ContentJson = Pick<ListedTransactionJson, keyof typeof content>;
const content = {
  type: described(text, 'Name of common.HeaderType, such as `MESSAGE`.'),
  creator,
  time: described(nullable(time), 'As the creator wrote it; orderers do not verify it.'),
  size: described(uint, 'Bytes of the envelope.'),
  data: described({}, 'Present with `decode`: base64, text, or any JSON value.'),
};

/** A transaction in a list. `block` is absent in the list of one block. */
export type ListedTransactionJson = ValueOf<typeof listedTransaction>;
export const listedTransaction = object(
  {
    id: digest,
    index: uint,
    ...content,
    block: place,
    dataError: described(text, 'Replaces `data` that does not have the requested form.'),
  },
  ['data', 'dataError', 'block'],
);

/**
 * Status of one transaction. `duplicate` is present only in responses to a submission, the content
 * only with `?decode=`, once the transaction is certified.
 */
export type TransactionJson = ValueOf<typeof transaction>;
export const transaction = object(
  {
    id: digest,
    status: transactionStage,
    duplicate,
    client: described(text, 'In a look-up by key: the client for which an orderer has signed.'),
    block: place,
    ...content,
  },
  ['duplicate', 'client', 'block', 'type', 'creator', 'time', 'size', 'data'],
);

/** The member `attached` of a response to `Prefer: attach=`, in base64: the stored block, or a batch of one proof. */
export type AttachedJson = { readonly block?: string; readonly proof?: string };

/** Result of one item of a list. `status` is the HTTP status that a single submission would have had. */
export type ItemJson = ValueOf<typeof item> & {
  readonly problem?: {
    readonly code: RejectionCode | 'schema' | 'idempotency-conflict';
    /** Only from the library: it has read the first transaction of an `identity-conflict`, which has other data. */
    readonly hasOtherData?: true;
  };
};
export const item = object(
  {
    index: uint,
    line: described(uint, 'For lines of JSON: the number of the line, from 1.'),
    status: uint,
    id: digest,
    duplicate,
    block: place,
    problem: object({ code: text, detail: text, outcome }, ['outcome']),
  },
  ['line', 'id', 'duplicate', 'block', 'problem'],
);

export type SignatureJson = ValueOf<typeof signature>;
export const signature = object({
  consenter: described(
    uint,
    'A copy of the id in `identifierHeader`; 0 if that names the signer by its identity.',
  ),
  identifierHeader: described(base64, 'The id of the signer and a nonce, in protobuf.'),
  signature: described(base64, 'Over `metadataValue` ‖ `identifierHeader` ‖ the header in DER.'),
});

export const metadataValue = described(
  base64,
  'The last config block and the time of the block, in protobuf. All signers sign the same value.',
);

export type CertificateJson = ValueOf<typeof certificate>;
export const certificate = object({
  lastConfig: uint64,
  metadataValue,
  signatures: arrayOf(signature),
});

const headerMembers = {
  number: uint64,
  hash: digest,
  previousHash: digestOrEmpty,
  dataHash: digest,
  time: nullable(time),
  sequence: nullable(uint64),
  kind: enumOf('config', 'transactions'),
  writers: described(
    enumOf('listed', 'anyone'),
    '`listed`: the orderers verified the signature of each transaction. `anyone`: they did not, so its creator may be forged. Absent in version 0.1.',
  ),
  certificate,
};

/** All a light client needs of a block. The genesis block has no time, sequence or signatures. */
export type HeaderJson = ValueOf<typeof header>;
export const header = object(headerMembers, ['writers']);

/** An event of the stream of headers. */
export type HeaderEventJson = ValueOf<typeof headerEvent>;
export const headerEvent = object(
  { ...headerMembers, configBlock: described(base64, 'common.Block, if the kind is `config`.') },
  ['writers', 'configBlock'],
);

export type FullTransactionJson = ValueOf<typeof fullTransaction>;
export const fullTransaction = object({ id: digest, envelope: base64 });

/** `transactions`: ids, ids with envelopes, or absent, depending on `?transactions=`. */
export type BlockJson = HeaderJson & {
  readonly bytes: string;
  readonly count: number;
  readonly transactions?: readonly string[] | readonly FullTransactionJson[];
};
const transactions = arrayOf({ oneOf: [digest, fullTransaction] });
export const block = object({ ...headerMembers, bytes: uint64, count: uint, transactions }, [
  'transactions',
  'writers',
]);

export type ChainJson = ValueOf<typeof chain>;
export const chain = object(
  {
    channel: text,
    height: uint64,
    tip: digest,
    genesis: digest,
    lastConfigBlock: uint64,
    oldest: uint64,
    time: nullable(time),
    catchingUp: described(
      bool,
      'True while other orderers have newer blocks that this one is still fetching. Absent in version 0.1.',
    ),
  },
  ['catchingUp'],
);

/** What an orderer signs about its chain. */
export type ClaimJson = ValueOf<typeof claim>;
export const claim = object({
  id: described(uint, 'Its number as a consenter; 0 if it only follows the chain.'),
  height: uint64,
  tip: digest,
  oldest: uint64,
  lastConfigBlock: uint64,
  history: described(
    digest,
    'For each config block from block 0 on: SHA-256 of the last result in hex ‖ the header hash.',
  ),
  address: described(text, 'Its own URL in `api.endpoints`; empty if there is none.'),
  signature: described(
    base64,
    'Of `verbatim/claim/1 <nonce> <id> <height> <tip> <oldest> <lastConfigBlock> <history> <address>`. Empty if `id` is 0.',
  ),
});

export type MemberJson = ValueOf<typeof member>;
export const member = object(
  {
    id: uint,
    mspId: text,
    endpoint: text,
    publicKey: text,
    connected: bool,
    version: described(text, 'Version of its program; empty if it is unknown.'),
    protocol: described(
      uint,
      'Version of the protocol between it and this orderer; of this orderer: the newest one it supports.',
    ),
    height: uint64,
    lag: uint64,
    view: uint64,
    role: enumOf('primary', 'backup', 'changing', 'recovering', 'unreachable'),
    provider: described(text, 'What carries the connection to it.'),
    suspicions: described(
      arrayOf(object({ reason: text, count: uint })),
      'Its faults that this orderer has counted since its start.',
    ),
    isSuspected: described(bool, 'True if it is the primary, and this orderer suspects it.'),
    lacksCounter: described(
      bool,
      'True if it does not vote because it cannot use its trusted counter. Otherwise absent.',
    ),
    notReady: described(arrayOf(text), 'Why it is not ready, as far as this orderer can see.'),
    notReadyCodes: described(
      arrayOf(text),
      'A code for each sentence of `notReady`: the name of the readiness check that it concerns, or `connection` or `status`. Earlier versions omit it.',
    ),
  },
  ['lacksCounter', 'notReadyCodes'],
);

/** A fault of this orderer's files or settings. It does not affect readiness. */
export type WarningJson = ValueOf<typeof warning>;
export const warning = object({
  code: enumOf(
    'file-rejected',
    'certificate-invalid',
    'certificate-expiry',
    'setting-ignored',
    'disk-limit',
    'memory-limit',
  ),
  subject: described(text, 'The path of the file, the name of the setting, or `memory`.'),
  detail: described(text, 'Sentences with the cause and the remedy.'),
});

export type FaultModelJson = ValueOf<typeof faultModel>;
export const faultModel = object({
  name: enumOf(...faultModelNames),
  n: described(uint, 'The number of orderers.'),
  f: described(uint, 'How many of them may be faulty.'),
  b: described(uint, 'How many of the faulty ones may be Byzantine.'),
  quorum: described(uint, 'How many of them decide, and certify a block.'),
  tolerance: described(text, 'Sentences that say which faults the channel tolerates.'),
});

/** True if the counter runs, but the config in force does not let the orderer vote with it. */
export const isUnusableCounter = (counter: CounterJson | undefined): boolean =>
  counter?.isReachable === true && counter.problem !== undefined;

export type CounterJson = ValueOf<typeof counter>;
const counter = object(
  {
    isReachable: bool,
    key: described(text, 'Its Ed25519 key, in hex.'),
    instance: described(text, 'Its present instance for this channel, in hex.'),
    isPending: described(
      bool,
      'True for the moment in which it opens an epoch or is renewed, so that the instance may still change.',
    ),
    isSameUser: described(
      bool,
      'True if it runs as the user of the orderer, and so is no protection against a subverted one.',
    ),
    problem: described(text, 'Why the orderer cannot reach it, or cannot vote with it.'),
  },
  ['key', 'instance', 'isPending', 'isSameUser', 'problem'],
);

/** Earlier versions have neither `disk` nor `warnings`. */
export type ClusterJson = ValueOf<typeof cluster>;
export const cluster = object(
  {
    self: uint,
    n: uint,
    f: uint,
    quorum: uint,
    faultModel: described(
      faultModel,
      'The fault model in force. Earlier versions, which know only `byzantine`, omit it.',
    ),
    view: uint64,
    primary: uint,
    role: enumOf('primary', 'backup', 'changing', 'recovering', 'following'),
    transactionsPerSecond: described(
      { ...real, minimum: 0 },
      'Transactions certified at this orderer, averaged over the last ten seconds.',
    ),
    provider: text,
    durability: enumOf('sync', 'memory'),
    fastPath: described(
      bool,
      'The channel setting: one round of votes decides when all orderers vote alike. It has an effect only in the fault model `byzantine`. Earlier versions, which do not know it, omit it.',
    ),
    strictBlocks: described(
      bool,
      'The channel setting: the signatures of a block must name its chain and epoch, and no block repeats a transaction. Earlier versions, which do not know it, omit it.',
    ),
    proofs: described(
      bool,
      'The channel setting: the orderers keep a transparency log, and give proofs of single transactions. Earlier versions, which do not know it, omit it.',
    ),
    hardened: described(
      bool,
      'The channel setting: the orderers apply the rules of version 0.5 against faulty orderers. Earlier versions, which do not know it, omit it.',
    ),
    members: arrayOf(member),
    disk: described(
      object({ freeBytes: uint64, totalBytes: uint64 }),
      'The disk of the ledger. Absent if it cannot be read.',
    ),
    certificateExpires: described(time, 'The earliest expiry in the TLS certificate chain.'),
    clientsDigest: described(
      digest,
      'Equal at orderers that have the same clients. Present if `api.access` is `clients`.',
    ),
    counter: described(
      counter,
      'The trusted counter of this orderer, if the fault model is `hybrid` or it is reachable.',
    ),
    warnings: arrayOf(warning),
  },
  [
    'faultModel',
    'counter',
    'fastPath',
    'strictBlocks',
    'hardened',
    'proofs',
    'disk',
    'certificateExpires',
    'clientsDigest',
    'warnings',
  ],
);

const latency = described(
  nullable(real),
  'From admission to the certificate; null in a second without transactions.',
);

/** One second, which begins at `time`. Height, view and pool are those at its end. */
export type SampleJson = ValueOf<typeof sample>;
const sample = object({
  time,
  height: uint64,
  view: uint64,
  transactions: described(uint, 'Transactions certified in this second.'),
  poolTransactions: uint,
  latencyP50Ms: latency,
  latencyP99Ms: latency,
});

export type StatisticsJson = ValueOf<typeof statistics>;
export const statistics = object({ samples: arrayOf(sample) });

const keyProof = object({
  publicKey: text,
  proof: described(
    base64,
    'Signature of `verbatim/key-proof/1 <hash of block 0> <id> <challenge>`.',
  ),
});

/** What an orderer has on its machine. */
export type InstallationJson = ValueOf<typeof installation>;
export const installation = object(
  {
    id: uint,
    folder: text,
    access: enumOf('owner', 'clients', 'anyone'),
    addresses: described(recordOf(text), 'The setting `transport.addresses` that it uses now.'),
    fallback: described(recordOf(text), 'The setting `transport.fallback` that it uses now.'),
    keys: described(arrayOf(keyProof), 'The keys that the orderer can read.'),
    keyErrors: described(arrayOf(text), 'Why its other key files cannot be used.'),
    restartChallenge: described(
      text,
      'The approval of a chain restart must cover this text, and so is valid for this process only.',
    ),
    counter: described(counter, 'Its trusted counter. Earlier versions omit it.'),
  },
  ['counter'],
);

const blockSignatures = arrayOf(object({ header: base64, signature: base64 }));

/** The blocks that follow from the journal of an orderer, and that its ledger lacks. */
export type VotedBlocksJson = ValueOf<typeof votedBlocks>;
export const votedBlocks = object(
  {
    blocks: arrayOf(
      object(
        {
          block: described(base64, 'common.Block, without signatures.'),
          rank: described(uint, 'The view of its vote, or 2^32 if it is known to be decided.'),
          signatures: described(
            blockSignatures,
            'They prove the decision if more are valid than orderers may be Byzantine.',
          ),
        },
        ['signatures'],
      ),
    ),
    hasMore: described(bool, 'Further blocks may follow, when these are in the ledger.'),
    mayVote: described(bool, 'The orderer has not stopped voting, so further blocks may arise.'),
    isLedgerUnreadable: described(bool, 'Further blocks may follow, when the ledger is repaired.'),
    doubt: described(
      object({ why: text, transactions: arrayOf(digest) }),
      'Present if the orderer may have confirmed transactions that these blocks lack. It has the cause, and the transactions for which the orderer has voted without knowing their block.',
    ),
  },
  ['hasMore', 'mayVote', 'isLedgerUnreadable', 'doubt'],
);

export type BlockVerdictJson = ValueOf<typeof blockVerdict>;
export const blockVerdict = object(
  {
    accepted: described(uint, 'The orderer would sign the first this many blocks.'),
    why: described(text, 'Why it refuses the next block.'),
    isInvalid: described(bool, 'True if no correct orderer can have voted for the refused block.'),
    signatures: described(
      blockSignatures,
      'One for each block, if it was asked to sign and accepts all.',
    ),
  },
  ['why', 'isInvalid'],
);

export type RestartStateJson = ValueOf<typeof restartState>;
const restartState = object(
  {
    consenter: described(uint, 'The number of the orderer, or 0.'),
    challenge: described(text, 'Identifies the process and the epoch of the orderer.'),
    serial: described(uint, 'The serial number of the last order that the orderer has accepted.'),
    height: uint,
    tip: digest,
    seenHeight: described(uint, 'It has read blocks up to here, and may not append them yet.'),
    isConfigInForce: bool,
    isRecovering: bool,
    hasVotingQuorum: bool,
    hasStopped: described(
      bool,
      'A chain restart has ended its votes, and it has no blocks to copy.',
    ),
    namedTip: described(
      digest,
      'The tip that it is told to copy, or to continue by a chain restart.',
    ),
    counter,
  },
  ['hasStopped', 'namedTip', 'counter'],
);

/** The answer to one step of a chain restart. */
export type RestartAnswerJson = ValueOf<typeof restartAnswer>;
export const restartAnswer = object(
  {
    genesis: digest,
    why: described(text, 'Why the orderer refuses the step.'),
    state: restartState,
    blocks: arrayOf(base64),
    report: votedBlocks,
    verdict: blockVerdict,
    claim: described(claim, 'Its nonce covers the request and the other fields.'),
  },
  ['genesis', 'why', 'state', 'blocks', 'report', 'verdict'],
);

/** How far a long task has come, such as a step of a start. It advances while `task` or `done` changes. */
export type ProgressJson = ValueOf<typeof progress>;
const progress = object({ task: text, done: uint, total: described(uint, 'An estimate.') });

export type CheckJson = ValueOf<typeof check>;
const verdict = enumOf('pass', 'fail');
const needsRestart = described(
  bool,
  'True if too many orderers may have lost votes, so that nothing is ordered until an operator makes a chain restart. Otherwise absent.',
);
const check = object(
  { status: verdict, observed: text, limit: text, hint: text, progress, needsRestart },
  ['limit', 'hint', 'progress', 'needsRestart'],
);

export type ScrubStepJson = ValueOf<typeof scrubStep>;
export const scrubStep = object({
  damage: described(
    arrayOf(
      object(
        {
          subject: described(text, 'A path, or `block` and a number.'),
          why: text,
          needsOperator: bool,
        },
        ['needsOperator'],
      ),
    ),
    'The orderer has begun to repair these, except those with `needsOperator`. Repeat the step to see whether that has worked.',
  ),
  blocks: described(uint, 'The number of blocks that this step has checked.'),
  next: described(uint, 'The next step. It is the requested one while that has no result.'),
  end: described(uint, 'The check is complete when `next` has reached this number.'),
});

export type HealthJson = ValueOf<typeof health>;
export const health = object({ status: verdict, checks: recordOf(check) });

/** A channel that the orderer has joined. */
export type ChannelJson = ValueOf<typeof channel>;
export const channel = object(
  {
    name: text,
    default: described(bool, 'True if the paths that name no channel serve this one.'),
    status: enumOf('inactive', 'onboarding', 'active', 'failed'),
    height: uint64,
    ready: bool,
    notReady: described(arrayOf(text), 'The readiness checks that fail, each with its cause.'),
    needsRestart,
    url: described(text, 'The path below which the whole interface serves this channel.'),
  },
  ['needsRestart'],
);

export type ChannelsJson = ValueOf<typeof channels>;
export const channels = object({ channels: arrayOf(channel) });
export const deletionChallenge = object({ challenge: text });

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
