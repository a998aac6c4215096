/** The schemas that have a name in `/openapi.json`. Tests validate real responses against them. */

import type { Evidence } from '../../ledger/verify/evidence.ts';
import type { Receipt } from '../../ledger/verify/receipt.ts';
import { headerKeyPattern } from '../formats/idempotency-keys.ts';
import {
  arrayOf,
  base64,
  described,
  digest,
  digestOrEmpty,
  enumOf,
  object,
  recordOf,
  type Schema,
  type Typed,
  text,
  uint,
  uint64,
  type ValueOf,
} from '../formats/json-schema.ts';
import * as json from '../formats/json-types.ts';
import { problems } from '../http/errors.ts';

export type SchemaName = keyof typeof schemas;
export type JsonOf<Name extends SchemaName> = ValueOf<(typeof schemas)[Name]>;

export const schemaRef = (name: SchemaName): Schema => ({ $ref: `#/components/schemas/${name}` });

const submission = {
  description: 'An item: either a signed envelope, or data that this server signs.',
  type: 'object',
  properties: {
    envelope: base64,
    data: base64,
    idempotencyKey: {
      description:
        'Only with `data`. The transaction has the same ID as with this key in the header of a request of its own.',
      type: ['string', 'number'],
      pattern: headerKeyPattern.source,
    },
  },
  oneOf: [{ required: ['envelope'], maxProperties: 1 }, { required: ['data'] }],
  additionalProperties: false,
};

const version: Typed<1> = { type: 'integer', enum: [1] };

const members = object({
  configBlock: described(uint64, 'The config block that lists the signers.'),
  blocks: described(
    arrayOf(base64),
    'All config blocks after block 0, up to and including `configBlock`, each a common.Block.',
  ),
});

const receipt: Typed<Receipt> = described(
  object({
    version,
    channel: text,
    genesisHash: described(digest, 'The header hash of block 0.'),
    id: digest,
    envelope: described(base64, 'The transaction: common.Envelope.'),
    index: described(uint, 'Its position in `inclusion.envelopes`.'),
    header: object({
      number: uint64,
      previousHash: digestOrEmpty,
      dataHash: described(digest, 'SHA-256 of the concatenated envelopes.'),
    }),
    metadataValue: json.metadataValue,
    signatures: arrayOf(json.signature),
    inclusion: object({
      kind: enumOf('data'),
      envelopes: described(arrayOf(base64), 'All envelopes of the block, in order.'),
    }),
    members,
  }),
  'Proof of the position of a transaction. `docs/other-languages.md` has the steps that verify it.',
);

const evidence: Typed<Evidence> = described(
  object({
    version,
    consenter: described(uint, 'The id of the orderer that signed both statements.'),
    kind: described(
      enumOf('block', 'checkpoint', 'view-change', 'new-view', 'batch', 'report'),
      "A `checkpoint` is a protocol checkpoint. A `report` is signed by the orderer's trusted counter, which was copied, rolled back or subverted.",
    ),
    statements: described(
      arrayOf(object({ signed: base64, signature: base64 })),
      'Two statements that contradict each other.',
    ),
    members,
  }),
  'Proof that an orderer equivocated. `verbatim verify evidence` verifies it.',
);

/** The members of every problem document. Single problems add some of `extensionMembers`. */
const standardMembers = {
  type: described(text, 'The path of the page with meaning and remedy.'),
  title: text,
  status: uint,
  code: enumOf(...Object.keys(problems)),
  detail: described(text, 'Describes this occurrence.'),
  instance: described(text, 'The request id.'),
};

const extensionMembers = {
  id: described(digest, 'The transaction, or the earlier one that it conflicts with.'),
  block: described(json.place, 'The position of the earlier transaction.'),
  outcome: json.outcome,
  errors: described(
    arrayOf(object({ pointer: text, detail: text })),
    '`pointer` is a JSON pointer into the body, or the name of a parameter or header.',
  ),
  index: described(uint, 'The item of the list that the problem concerns, from 0.'),
  line: described(uint, 'The number of the line of JSON that is rejected, from 1.'),
  limit: described(uint, 'The limit that the request exceeds.'),
  size: described(uint, 'The size that exceeds it.'),
  height: described(uint64, 'The number of blocks on this orderer.'),
  oldest: described(uint64, 'The oldest block that it stores.'),
  role: described(text, 'The role that the request needs.'),
  allow: described(arrayOf(text), 'The methods of the path.'),
  available: described(arrayOf(text), 'The media types of the response.'),
  supported: described(arrayOf(text), 'The media types of the request body.'),
  retryAfter: described(uint, 'The seconds in `Retry-After`.'),
};

const problem = {
  description: 'RFC 9457. Further fields hold the details.',
  type: 'object',
  properties: { ...standardMembers, ...extensionMembers },
  required: Object.keys(standardMembers),
  additionalProperties: true,
};

export const schemas = {
  Submission: submission,
  Transaction: json.transaction,
  ListedTransaction: json.listedTransaction,
  Item: json.item,
  Header: json.header,
  HeaderEvent: json.headerEvent,
  Block: json.block,
  Chain: json.chain,
  Claim: json.claim,
  Cluster: json.cluster,
  Statistics: json.statistics,
  Channel: json.channel,
  Channels: json.channels,
  Installation: json.installation,
  DeletionChallenge: json.deletionChallenge,
  Restart: object({ height: uint64 }),
  VotedBlocks: json.votedBlocks,
  BlockVerdict: json.blockVerdict,
  ScrubStep: json.scrubStep,
  RestartAnswer: json.restartAnswer,
  Health: json.health,
  Receipt: receipt,
  Evidence: evidence,
  ResumeEvent: described(
    object({ from: uint64, index: uint, reason: text }, ['index']),
    'The stream ends early. `reason` is `slow` if the client has not read in time, `restart` if the orderer or its channel stops, or a problem code. `index` is present if the client has a part of block `from`.',
  ),
  Index: object({
    name: enumOf('verbatim'),
    version: text,
    channel: described(text, 'The channel that the paths below `/v1` serve.'),
    links: described(recordOf(text), 'Paths by their names.'),
  }),
  Problem: problem,
};
