/** Schemas of what can be verified offline: receipts and evidence. */
import type { Evidence } from '../../../ledger/verify/evidence.ts';
import type { Receipt } from '../../../ledger/verify/receipt.ts';
import {
  arrayOf,
  base64,
  described,
  digest,
  digestOrEmpty,
  enumOf,
  object,
  type Typed,
  text,
  uint,
  uint64,
} from '../../formats/json-schema.ts';
import { metadataValue, signature } from '../../formats/json-types.ts';

const version: Typed<1> = { type: 'integer', enum: [1] };

const members = object({
  configBlock: described(uint64, 'The config block that lists the signers.'),
  blocks: described(
    arrayOf(base64),
    'All config blocks after block 0, up to and including `configBlock`, each a common.Block.',
  ),
});

export const receipt: Typed<Receipt> = described(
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
    metadataValue,
    signatures: arrayOf(signature),
    inclusion: object({
      kind: enumOf('data'),
      envelopes: described(arrayOf(base64), 'All envelopes of the block, in order.'),
    }),
    members,
  }),
  'Proof of the position of a transaction. `docs/other-languages.md` has the steps that verify it.',
);

export const evidence: Typed<Evidence> = described(
  object({
    version,
    consenter: described(uint, 'The id of the orderer that signed both statements.'),
    kind: described(
      enumOf('block', 'checkpoint', 'view-change', 'new-view', 'batch', 'report'),
      "A `report` is signed by the orderer's trusted counter, which was copied, rolled back or subverted.",
    ),
    statements: described(
      arrayOf(object({ signed: base64, signature: base64 })),
      'Two statements that contradict each other.',
    ),
    members,
  }),
  'Proof that an orderer equivocated. `verbatim verify evidence` verifies it.',
);
