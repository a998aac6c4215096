/** The schemas that have a name in `/openapi.json`. Tests validate real responses against them. */
import {
  base64,
  described,
  enumOf,
  object,
  recordOf,
  type Schema,
  text,
  uint,
  uint64,
  type ValueOf,
} from '../formats/json-schema.ts';
import * as json from '../formats/json-types.ts';
import { problem } from './schemas/problem.ts';
import { evidence, receipt } from './schemas/proofs.ts';

export type SchemaName = keyof typeof schemas;
export type JsonOf<Name extends SchemaName> = ValueOf<(typeof schemas)[Name]>;

export const schemaRef = (name: SchemaName): Schema => ({ $ref: `#/components/schemas/${name}` });

const submission = {
  description:
    'Exactly one member: a signed envelope, or data that this orderer wraps in an envelope and signs.',
  type: 'object',
  properties: { envelope: base64, data: base64 },
  minProperties: 1,
  maxProperties: 1,
  additionalProperties: false,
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
    'The stream ends early. `reason` is `slow`, `restart` or a problem code. `index` is present if the client has a part of block `from`.',
  ),
  Index: object({
    name: enumOf('verbatim'),
    version: text,
    channel: described(text, 'The channel that the paths below `/v1` serve.'),
    links: described(recordOf(text), 'Paths by their names.'),
  }),
  Problem: problem,
};
