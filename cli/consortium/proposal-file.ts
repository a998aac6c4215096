/** Reads, merges and writes the file in which a proposal goes from member to member. All of it is a claim. */
import { armor, armoredBytesMax, unarmor } from '../../base/armor.ts';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { listedChannelsMax } from '../../ledger/config/consortium.ts';
import { consentersMax } from '../../ledger/config/membership.ts';
import type { Approval } from '../../ledger/consortium/approvals.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  bytesField,
  concat,
  equalBytes,
  FieldReader,
  fromUtf8,
  messageField,
  textField,
} from '../../ledger/protobuf.ts';
import { readBoundedFile } from '../../orderer/files/stored-file.ts';
import { writeDurably } from '../machine/durable-files.ts';

export type Proposal = {
  readonly kind: 'change' | 'restart';
  /** What is proposed. It is the same in all copies. */
  readonly terms: Uint8Array;
  /** The config blocks of each channel from block 0 on, beginning with the first channel. Empty at a founding. */
  readonly chains: readonly (readonly Uint8Array[])[];
  readonly approvals: readonly Approval[];
  /** What members add to a restart. */
  readonly parts: readonly Uint8Array[];
};

const label = 'PROPOSAL';
const proposalBytesMax = 128 * 1024 * 1024;
const copiesMax = 256;
const configsMax = 100_000;
const approvalsMax = 256;
const approvalBytesMax = 512;
/** For a restart, each member adds a statement and a signature to each channel. */
const partsMax = 2 * consentersMax * (1 + listedChannelsMax);

const fields = { kind: 1, terms: 2, chains: 3, approvals: 4, parts: 5 } as const;
const blocksField = 1;
const approvalFields = { key: 1, signature: 2 } as const;

const repeated = (number: number, items: readonly Uint8Array[]): Uint8Array =>
  concat(items.map((item) => messageField(number, item)));

const encodeApproval = ({ key, signature }: Approval): Uint8Array =>
  concat([textField(approvalFields.key, key), bytesField(approvalFields.signature, signature)]);

export function encodeProposal({ kind, terms, chains, approvals, parts }: Proposal): Uint8Array {
  const encodedChains = chains.map((blocks) => repeated(blocksField, blocks));
  return concat([
    textField(fields.kind, kind),
    bytesField(fields.terms, terms),
    repeated(fields.chains, encodedChains),
    repeated(fields.approvals, approvals.map(encodeApproval)),
    repeated(fields.parts, parts),
  ]);
}

/** Undefined unless `encodeProposal` has made the bytes, within the limits. */
export function decodeProposal(bytes: Uint8Array): Proposal | undefined {
  const reader = new FieldReader(bytes);
  const kind = fromUtf8(reader.bytes(fields.kind));
  if (kind !== 'change' && kind !== 'restart') return undefined;
  const terms = reader.bytes(fields.terms);
  let configsLeft = configsMax;
  const chains = reader.items(fields.chains, 1 + listedChannelsMax).map((chain) => {
    const blocks = new FieldReader(chain).items(blocksField, configsLeft);
    configsLeft -= blocks.length;
    return blocks;
  });
  const approvals = reader.items(fields.approvals, approvalsMax).map((item) => {
    const approval = new FieldReader(item.subarray(0, approvalBytesMax));
    return {
      key: fromUtf8(approval.bytes(approvalFields.key)),
      signature: approval.bytes(approvalFields.signature),
    };
  });
  const parts = reader.items(fields.parts, kind === 'restart' ? partsMax : 0);
  const proposal = { kind, terms, chains, approvals, parts } as const;
  return equalBytes(encodeProposal(proposal), bytes) ? proposal : undefined;
}

export function formatProposal(proposal: Proposal): string {
  const bytes = encodeProposal(proposal);
  if (bytes.length <= proposalBytesMax && decodeProposal(bytes)) return armor(label, bytes);
  throw new Failure(
    'failed',
    `The proposal was not written, because it would have more than ${proposalBytesMax >> 20} MiB, or too many configs or signatures. With --only, a change of members takes a few channels at a time.`,
  );
}

export const writeProposal = (file: string, proposal: Proposal): Promise<void> =>
  writeDurably(file, formatProposal(proposal));

/** Merges the copies in these files. Throws a Failure if one is damaged, or is of another proposal. */
export function readProposal(files: readonly string[]): Proposal {
  let merged: Proposal | undefined;
  for (const file of files) {
    const unusable = (why: string) =>
      new Failure('configuration', `${file} cannot be used: ${why}.`);
    const text = readBoundedFile(file, armoredBytesMax(proposalBytesMax));
    const blocks = unarmor(text, label, proposalBytesMax);
    if (typeof blocks === 'string') throw unusable(blocks);
    if (blocks.length > copiesMax) throw unusable(`it has more than ${copiesMax} copies`);
    let inFile: Proposal | undefined;
    for (const block of blocks) {
      const copy = decodeProposal(block);
      if (copy === undefined) throw unusable('the proposal is malformed, or of a later version');
      inFile = merge(inFile ?? copy, copy);
      if (inFile === undefined) throw unusable('it has several different proposals');
      if (inFile.approvals.length > approvalsMax || inFile.parts.length > partsMax)
        throw unusable('it has too many signatures');
    }
    merged = merge(merged ?? inFile!, inFile!);
    if (merged === undefined) throw unusable(`it has another proposal than ${files[0]}`);
  }
  return merged!;
}

/** It keeps all signatures under one key, so that a false one cannot displace the true one. */
function merge(first: Proposal, other: Proposal): Proposal | undefined {
  if (first.kind !== other.kind || !equalBytes(first.terms, other.terms)) return undefined;
  return {
    ...first,
    approvals: distinct([...first.approvals, ...other.approvals], encodeApproval),
    parts: distinct([...first.parts, ...other.parts], (part) => part),
  };
}

function distinct<Item>(items: readonly Item[], encode: (item: Item) => Uint8Array): Item[] {
  return [...new Map(items.map((item) => [toHex(nodeCrypto.sha256(encode(item))), item])).values()];
}
