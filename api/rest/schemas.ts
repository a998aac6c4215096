/**
 * JSON Schemas of the types in `api/json-types.ts`, for `/openapi.json`. The compiler checks that
 * both have the same members, and tests validate real responses against the schemas.
 */
import type {
  BlockJson,
  CertificateJson,
  ChainJson,
  CheckJson,
  ClusterJson,
  CreatorJson,
  DiskJson,
  FullTransactionJson,
  HeaderEventJson,
  HeaderJson,
  HealthJson,
  ItemJson,
  ListedTransactionJson,
  MemberJson,
  PlaceJson,
  ProblemJson,
  SampleJson,
  SignatureJson,
  StatisticsJson,
  SuspicionJson,
  TransactionJson,
  WarningJson,
} from '../json-types.ts';
import { problems } from './errors.ts';

/** JSON Schema 2020-12, as OpenAPI 3.1 uses it. */
export type Schema = { readonly [keyword: string]: unknown };

type OptionalKeys<T> = { [K in keyof T]-?: undefined extends T[K] ? K : never }[keyof T];

/** Schema of an object with exactly these members. Those in `optional` may be absent. */
function object<T>(
  members: { readonly [K in keyof T]-?: Schema },
  optional: readonly OptionalKeys<T>[] = [],
): Schema {
  const required = Object.keys(members).filter(
    (name) => !optional.includes(name as OptionalKeys<T>),
  );
  return { type: 'object', properties: members, required, additionalProperties: false };
}

export const schemaRef = (name: keyof typeof schemas): Schema => ({
  $ref: `#/components/schemas/${name}`,
});
export const arrayOf = (items: Schema): Schema => ({ type: 'array', items });
const enumOf = (...values: readonly string[]): Schema => ({ type: 'string', enum: values });

const text = { type: 'string' };
const bool = { type: 'boolean' };
const uint = { type: 'integer', minimum: 0 };
const uint64 = { type: 'string', pattern: '^(0|[1-9][0-9]{0,19})$' };
const digest = { type: 'string', pattern: '^[0-9a-f]{64}$' };
const base64 = { type: 'string', contentEncoding: 'base64' };
const time = { type: 'string', format: 'date-time' };
const nullable = (schema: { readonly type: string }): Schema => ({
  ...schema,
  type: [schema.type, 'null'],
});
const transactionStage = enumOf('admitted', 'decided', 'certified');

/** Schemas of content that is not JSON. */
export const binary = { type: 'string', contentMediaType: 'application/octet-stream' };
export const plainText = text;

const header = {
  number: uint64,
  hash: digest,
  previousHash: { type: 'string', pattern: '^([0-9a-f]{64})?$' },
  dataHash: digest,
  time: nullable(time),
  sequence: nullable(uint64),
  kind: enumOf('config', 'transactions'),
  writers: {
    ...enumOf('listed', 'anyone'),
    description:
      '`listed`: the orderers verified the signature of each transaction. `anyone`: they did not, so its creator may be forged.',
  },
  certificate: object<CertificateJson>({
    lastConfig: uint64,
    metadataValue: base64,
    signatures: arrayOf(
      object<SignatureJson>({ consenter: uint, identifierHeader: base64, signature: base64 }),
    ),
  }),
};

const place = object<PlaceJson>({ number: uint64, index: uint, hash: digest, time }, [
  'hash',
  'time',
]);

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
      disk: object<DiskJson>({ freeBytes: uint64, totalBytes: uint64 }),
      certificateExpires: time,
      clientsDigest: digest,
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
  Health: object<HealthJson>({
    status: enumOf('pass', 'fail'),
    checks: { type: 'object', additionalProperties: check },
  }),
  Problem: {
    ...object<Pick<ProblemJson, 'type' | 'title' | 'status' | 'code' | 'detail' | 'instance'>>({
      type: text,
      title: text,
      status: uint,
      code: enumOf(...Object.keys(problems)),
      detail: text,
      instance: text,
    }),
    description: 'RFC 9457. Extension members hold the details.',
    additionalProperties: true,
  },
} as const satisfies Record<string, Schema>;
