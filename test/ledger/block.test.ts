import t from 'tap';
import { toHex } from '../../base/text.ts';
import {
  encodeBlock,
  encodeBlockPrefix,
  encodeBlockSuffix,
  hashData,
  headerDer,
  headerHash,
  parseBlock,
} from '../../ledger/block.ts';
import {
  certificateMetadata,
  consenterMetadata,
  identifierHeader,
  metadataValue,
  parseCertificate,
  parseConsenterMetadata,
} from '../../ledger/certificate.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import { concat, messageField } from '../../ledger/protobuf.ts';
import {
  fabricChain,
  fabricConfigBlocks,
  fabricGenesis,
  flipped,
  fromHex,
  jsonVector,
} from '../support/vectors.ts';

const { sha256 } = nodeCrypto;

type KnownBlock = {
  readonly number: number;
  readonly prev: string;
  readonly data_hash: string;
  readonly header_der: string;
  readonly header_hash: string;
  readonly md0_value: string;
  readonly sigs: readonly { readonly identifier_header: string; readonly signature: string }[];
};
const expectedBlocks = jsonVector('fabric/blocks.json') as Record<string, readonly KnownBlock[]>;

t.test(
  'block: parses real Fabric blocks as Fabric does, and re-encodes them byte for byte',
  async (t) => {
    const chains = {
      'bft-nano': [fabricGenesis, ...fabricChain(1)],
      'config-update/chain': [fabricGenesis, ...fabricConfigBlocks()],
    };
    for (const [name, chain] of Object.entries(chains)) {
      for (const [index, bytes] of chain.entries()) {
        const block = parseBlock(bytes);
        const certificate = block && parseCertificate(block.metadata);
        if (!block || !certificate) throw new Error(`${name} ${index} cannot be parsed`);
        const found = {
          number: block.header.number,
          prev: toHex(block.header.previousHash),
          data_hash: toHex(hashData(sha256, block.data)),
          header_der: toHex(headerDer(block.header)),
          header_hash: toHex(headerHash(sha256, block.header)),
          md0_value: toHex(certificate.value),
          sigs: certificate.signatures.map((signature) => ({
            identifier_header: toHex(signature.identifierHeader),
            signature_header_len: 0,
            signature: toHex(signature.signature),
          })),
        };
        t.match(expectedBlocks[name]?.[index], found);
        t.strictSame(encodeBlock(block), bytes);
        const { value, signatures, lastConfig } = certificate;
        t.strictSame(certificateMetadata(value, signatures, lastConfig), block.metadata);
      }
    }
  },
);

t.test('block: consists of prefix, data and suffix', async (t) => {
  const header = {
    number: 300,
    previousHash: new Uint8Array(32).fill(1),
    dataHash: new Uint8Array(32).fill(2),
  };
  const metadata = certificateMetadata(metadataValue(0, new Uint8Array(0)), [], 0);
  const data = [fromHex('0a0b0c'), new Uint8Array(200)];
  const body = concat(data.map((envelope) => messageField(1, envelope)));
  const bytes = concat([encodeBlockPrefix(header, body.length), body, encodeBlockSuffix(metadata)]);
  t.strictSame(bytes, encodeBlock({ header, data, metadata }));
  t.strictSame(parseBlock(bytes), { header, data, metadata });
});

t.test('block: encodes header numbers of every length as DER integers', async (t) => {
  const hashes = { previousHash: new Uint8Array(0), dataHash: new Uint8Array(0) };
  const der = (number: number) => toHex(headerDer({ number, ...hashes }));
  t.equal(der(0), '3007' + '020100' + '0400' + '0400');
  t.equal(der(127), '3007' + '02017f' + '0400' + '0400');
  t.equal(der(128), '3008' + '02020080' + '0400' + '0400');
  t.equal(der(256), '3008' + '02020100' + '0400' + '0400');
  t.equal(der(Number.MAX_SAFE_INTEGER), '300d' + '02071fffffffffffff' + '0400' + '0400');
});

t.test('block: rejects truncated bytes and non-canonical encodings', async (t) => {
  const [bytes = new Uint8Array(0)] = fabricChain(1);
  for (let length = 0; length < bytes.length; length += 7) {
    if (parseBlock(bytes.subarray(0, length)) !== undefined) t.fail(`${length} bytes make a block`);
  }
  t.equal(parseBlock(concat([bytes, fromHex('2001')])), undefined, 'an unknown field');
  t.equal(parseBlock(concat([bytes, bytes])), undefined, 'every field twice');
  const block = parseBlock(bytes);
  if (!block) throw new Error('a real block cannot be parsed');
  const { header, metadata } = block;
  const changed = [
    { ...block, metadata: metadata.slice(1) },
    { ...block, metadata: [...metadata, new Uint8Array(0)] },
    { ...block, header: { ...header, previousHash: new Uint8Array(0) } },
    { ...block, header: { ...header, number: 0 } },
    { ...block, header: { ...header, dataHash: new Uint8Array(31) } },
  ];
  for (const other of changed) t.equal(parseBlock(encodeBlock(other)), undefined);
  // A block with one flipped bit is either rejected, or re-encodes to the same bytes.
  for (let at = 0; at < bytes.length; at++) {
    const read = parseBlock(flipped(bytes, at));
    if (read && toHex(encodeBlock(read)) !== toHex(flipped(bytes, at))) t.fail(`byte ${at}`);
  }
});

t.test(
  'certificate: quorum size and tolerated faults for every number of consenters',
  async (t) => {
    const sizes = [1, 2, 3, 4, 5, 6, 7, 10, 13, 16];
    t.strictSame(
      sizes.map((n) => byzantineFaultModel(n).quorum),
      [1, 2, 2, 3, 4, 4, 5, 7, 9, 11],
    );
    t.strictSame(
      sizes.map((n) => byzantineFaultModel(n).f),
      [0, 0, 0, 1, 1, 1, 2, 3, 4, 5],
    );
  },
);

t.test('certificate: parses what it encodes, and rejects any other encoding', async (t) => {
  const metadata = consenterMetadata({ sequence: 77, timeMs: 1_700_000_000_000 });
  t.strictSame(parseConsenterMetadata(metadata), { sequence: 77, timeMs: 1_700_000_000_000 });
  t.equal(parseConsenterMetadata(fromHex('1001')), undefined, "the metadata of Fabric's orderers");
  const value = metadataValue(5, metadata);
  const signatures = [1, 300].map((consenter) => ({
    consenter,
    identifierHeader: identifierHeader(consenter, new Uint8Array(24).fill(consenter)),
    signature: new Uint8Array(64).fill(1),
  }));
  const slots = certificateMetadata(value, signatures, 5);
  t.strictSame(parseCertificate(slots), {
    value,
    lastConfig: 5,
    consenterMetadata: metadata,
    signatures,
  });
  t.equal(
    parseCertificate(certificateMetadata(value, signatures, 4)),
    undefined,
    'contradictory last config blocks',
  );
  t.equal(
    parseCertificate([...slots.slice(0, 4), Uint8Array.of(1)]),
    undefined,
    'a slot that must be empty',
  );
  t.equal(parseCertificate([]), undefined);
  t.equal(
    parseCertificate([concat([slots[0] as Uint8Array, fromHex('1801')]), ...slots.slice(1)]),
    undefined,
  );
});
