/**
 * JSON Schemas of the types in `api/json-types.ts`, for `/openapi.json`. The compiler checks that
 * both have the same members, and tests validate real responses against the schemas.
 */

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
  type Schema,
  text,
  time,
  uint,
  uint64,
} from '../json-schema.ts';
import type {
  BlockJson,
  CertificateJson,
  ChainJson,
  ChannelsJson,
  CheckJson,
  ClusterJson,
  CreatorJson,
  DiskJson,
  FullTransactionJson,
  HeaderEventJson,
  HeaderJson,
  HealthJson,
  IndexJson,
  ItemJson,
  ListedTransactionJson,
  MemberJson,
  ResumeEventJson,
  SampleJson,
  StatisticsJson,
  SuspicionJson,
  TransactionJson,
  WarningJson,
} from '../json-types.ts';
import { channel, installation, restart } from './schemas/administration.ts';
import { place, problem } from './schemas/problem.ts';
import { evidence, metadataValue, receipt, signatures } from './schemas/proofs.ts';

export type { Schema };

export const schemaRef = (name: keyof typeof schemas): Schema => ({
  $ref: `#/components/schemas/${name}`,
});

const transactionStage = enumOf('admitted', 'decided', 'certified');

const header = {
  number: uint64,
  hash: digest,
  previousHash: digestOrEmpty,
  dataHash: digest,
  time: nullable(time),
  sequence: nullable(uint64),
  kind: enumOf('config', 'transactions'),
  writers: {
    ...enumOf('listed', 'anyone'),
    description:
      '`listed`: the orderers verified the signature of each transaction. `anyone`: they did not, so its creator may be forged.',
  },
  certificate: object<CertificateJson>({ lastConfig: uint64, metadataValue, signatures }),
};

const content = {
  type: { ...text, description: 'Name of common.HeaderType, such as `MESSAGE`.' },
  creator: object<CreatorJson>({
    mspId: text,
    fingerprint: { ...digest, description: 'SHA-256 of the public key in DER.' },
  }),
  time: { ...nullable(time), description: 'As the creator wrote it; orderers do not verify it.' },
  size: { ...uint, description: 'Bytes of the envelope.' },
  data: { description: 'Present with `decode`: base64, text, or any JSON value.' },
};

const listedTransaction = {
  id: digest,
  index: uint,
  ...content,
  block: place,
  dataError: { ...text, description: 'Replaces `data` that does not have the requested form.' },
};

const latency = {
  type: ['number', 'null'],
  description: 'From admission to the certificate; null in a second without transactions.',
};

const submission = {
  description:
    'Exactly one member: a signed envelope, or data that this orderer wraps in an envelope and signs.',
  type: 'object',
  properties: { envelope: base64, data: base64 },
  minProperties: 1,
  maxProperties: 1,
  additionalProperties: false,
};

const check = object<CheckJson>(
  { status: enumOf('pass', 'fail'), observed: text, limit: text, hint: text },
  ['limit', 'hint'],
);

export const schemas = {
  Submission: submission,
  Transaction: object<TransactionJson>(
    { id: digest, status: transactionStage, duplicate: bool, block: place, ...content },
    ['duplicate', 'block', 'type', 'creator', 'time', 'size', 'data'],
  ),
  ListedTransaction: object<ListedTransactionJson>(listedTransaction, [
    'data',
    'dataError',
    'block',
  ]),
  Item: object<ItemJson>(
    {
      index: uint,
      status: uint,
      id: digest,
      duplicate: bool,
      block: place,
      problem: object<NonNullable<ItemJson['problem']>>({ code: text, detail: text }),
    },
    ['id', 'duplicate', 'block', 'problem'],
  ),
  Header: object<HeaderJson>(header, ['writers']),
  HeaderEvent: object<HeaderEventJson>(
    {
      ...header,
      configBlock: { ...base64, description: 'common.Block, if the kind is `config`.' },
    },
    ['writers', 'configBlock'],
  ),
  Block: object<BlockJson>(
    {
      ...header,
      bytes: uint64,
      count: uint,
      transactions: arrayOf({
        oneOf: [digest, object<FullTransactionJson>({ id: digest, envelope: base64 })],
      }),
    },
    ['transactions', 'writers'],
  ),
  Chain: object<ChainJson>(
    {
      channel: text,
      height: uint64,
      tip: digest,
      genesis: digest,
      lastConfigBlock: uint64,
      oldest: uint64,
      time: nullable(time),
      catchingUp: {
        ...bool,
        description: 'True while other orderers have newer blocks that this one is still fetching.',
      },
    },
    ['catchingUp'],
  ),
  Cluster: object<ClusterJson>(
    {
      self: uint,
      n: uint,
      f: uint,
      quorum: uint,
      view: uint64,
      primary: uint,
      role: enumOf('primary', 'backup', 'changing', 'recovering', 'following'),
      transactionsPerSecond: {
        type: 'number',
        minimum: 0,
        description: 'Transactions certified at this orderer, averaged over the last ten seconds.',
      },
      provider: text,
      durability: enumOf('sync', 'memory'),
      members: arrayOf(
        object<MemberJson>({
          id: uint,
          mspId: text,
          endpoint: text,
          publicKey: text,
          connected: bool,
          version: text,
          protocol: uint,
          height: uint64,
          lag: uint64,
          view: uint64,
          role: enumOf('primary', 'backup', 'changing', 'recovering', 'unreachable'),
          provider: text,
          suspicions: arrayOf(object<SuspicionJson>({ reason: text, count: uint })),
          isSuspected: bool,
          notReady: arrayOf(text),
        }),
      ),
      disk: described(
        object<DiskJson>({ freeBytes: uint64, totalBytes: uint64 }),
        'The disk of the ledger.',
      ),
      certificateExpires: described(time, 'The earliest expiry in the TLS certificate chain.'),
      clientsDigest: described(digest, 'Equal at orderers that have the same clients.'),
      warnings: arrayOf(
        object<WarningJson>({
          code: enumOf('file-rejected', 'certificate-invalid', 'setting-ignored'),
          subject: text,
          detail: text,
        }),
      ),
    },
    ['disk', 'certificateExpires', 'clientsDigest', 'warnings'],
  ),
  Statistics: object<StatisticsJson>({
    samples: arrayOf(
      object<SampleJson>({
        time,
        height: uint64,
        view: uint64,
        transactions: uint,
        poolTransactions: uint,
        latencyP50Ms: latency,
        latencyP99Ms: latency,
      }),
    ),
  }),
  Channel: channel,
  Channels: object<ChannelsJson>({ channels: arrayOf(channel) }),
  Installation: installation,
  Restart: restart,
  Health: object<HealthJson>({
    status: enumOf('pass', 'fail'),
    checks: { type: 'object', additionalProperties: check },
  }),
  Receipt: receipt,
  Evidence: evidence,
  ResumeEvent: described(
    object<ResumeEventJson>({ from: uint64, index: uint, reason: text }, ['index']),
    'The stream ends early. `reason` is `slow`, `restart` or a problem code.',
  ),
  Index: object<IndexJson>({
    name: enumOf('verbatim'),
    version: text,
    channel: described(text, 'The channel that the paths below `/v1` serve.'),
    links: described({ type: 'object', additionalProperties: text }, 'Paths by their names.'),
  }),
  Problem: problem,
} as const satisfies Record<string, Schema>;
