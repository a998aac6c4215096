/** Schemas of what can be verified offline: signatures of blocks, receipts and evidence. */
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
  text,
  uint,
  uint64,
} from '../../json-schema.ts';
import type { SignatureJson } from '../../json-types.ts';

export const metadataValue = described(
  base64,
  'The last config block and the time of the block, in protobuf. All signers sign the same value.',
);

export const signatures = arrayOf(
  object<SignatureJson>({
    consenter: described(
      uint,
      'A copy of the id in `identifierHeader`; 0 if that names the signer by its identity.',
    ),
    identifierHeader: described(base64, 'The id of the signer and a nonce, in protobuf.'),
    signature: described(base64, 'Over `metadataValue` ‖ `identifierHeader` ‖ the header in DER.'),
  }),
);

const version = { type: 'integer', enum: [1] };

const members = object<Receipt['members']>({
  configBlock: described(uint64, 'The config block that lists the signers.'),
  blocks: described(
    arrayOf(base64),
    'All config blocks after block 0, up to and including `configBlock`, each a common.Block.',
  ),
});

export const receipt = described(
  object<Receipt>({
    version,
    channel: text,
    genesisHash: described(digest, 'The header hash of block 0.'),
    id: digest,
    envelope: described(base64, 'The transaction: common.Envelope.'),
    index: described(uint, 'Its position in `inclusion.envelopes`.'),
    header: object<Receipt['header']>({
      number: uint64,
      previousHash: digestOrEmpty,
      dataHash: described(digest, 'SHA-256 of the concatenated envelopes.'),
    }),
    metadataValue,
    signatures,
    inclusion: object<Receipt['inclusion']>({
      kind: enumOf('data'),
      envelopes: described(arrayOf(base64), 'All envelopes of the block, in order.'),
    }),
    members,
  }),
  'Proof of the position of a transaction. `docs/other-languages.md` has the steps that verify it.',
);

export const evidence = described(
  object<Evidence>({
    version,
    consenter: described(uint, 'The id of the orderer that signed both statements.'),
    kind: enumOf('block', 'checkpoint', 'view-change', 'new-view', 'batch'),
    statements: described(
      arrayOf(object<Evidence['statements'][number]>({ signed: base64, signature: base64 })),
      'Two statements that contradict each other.',
    ),
    members,
  }),
  'Proof that an orderer equivocated. `verbatim verify evidence` verifies it.',
);
