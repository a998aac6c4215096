/** The commands of the transparency log: `verbatim get proof | checkpoint | policy`, `verify proof` and `verify chain --since`. */
import { Option } from 'commander';
import { formatPosition } from '../../api/formats/positions.ts';
import { findJson, tidyLines } from '../../base/mailed-text.ts';
import { fromBase64, toHex } from '../../base/text.ts';
import type { Client } from '../../client/client.ts';
import { rootOf } from '../../client/light/configs.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { ed25519Pem } from '../../ledger/public-key.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { rebuildBlock } from '../../ledger/verify/receipt.ts';
import { Rejection } from '../../ledger/verify/rejection.ts';
import { restartsOf } from '../../ledger/verify/restarts.ts';
import { decodeText } from '../../orderer/files/text-file.ts';
import { parsePolicy, policyBytesMax } from '../../proofs/policy.ts';
import { proofBytesMax, verifyProof } from '../../proofs/proof.ts';
import { isLogReceipt, proofOfReceipt, verifyReceipt } from '../../proofs/receipt.ts';
import { isMeantAsProof } from '../../proofs/saved-text.ts';
import { verificationFailure } from '../client/block-source.ts';
import { ordererUrls, parseUrl, readTrustedGenesis } from '../client/connection.ts';
import { provenTransactionJson, provenTransactionLines } from '../client/proven-transaction.ts';
import { createClient, openClient } from '../client/readers.ts';
import {
  parseSavedJson,
  receiptBytesMax,
  reportingRejection,
  requireOk,
  type SavedFiles,
} from '../client/saved-files.ts';
import {
  defineCommand,
  parseWholeNumber,
  printData,
  printJson,
  printRestarts,
} from '../terminal/output.ts';

export const getProof = defineCommand(
  'proof',
  'print the proof of one transaction, which discloses no other one',
  'verbatim get proof 5f0c… > event.tlog-proof',
)
  .argument('<id>')
  .option('--without-envelope', 'include only its hash, for parsers whose lines end at 64 KiB')
  .action(async (id, { withoutEnvelope }) => {
    const client = await openClient();
    printData(await client.proof(id, { envelope: !withoutEnvelope }));
  });

export const getCheckpoint = defineCommand(
  'checkpoint',
  'print a log checkpoint: the size and root of the log, cosigned by a quorum; later chains must extend it',
  'verbatim get checkpoint > monday',
  'verbatim verify chain --since monday',
)
  .option(
    '--for-witness <size>',
    'print it as a request to an outside witness, whose last log checkpoint has this size',
    parseWholeNumber,
  )
  .action(async ({ forWitness }) => {
    if (forWitness === undefined) return printData(await (await openClient()).checkpoint());
    // A witness keeps a false checkpoint for ever, so the orderers must not choose block 0.
    const client = await openClient(readTrustedGenesis());
    const request = await client.witnessRequest(forWitness).catch((error) => {
      throw error instanceof RangeError ? verificationFailure(error.message) : error;
    });
    printData(request);
  });

export const getPolicy = defineCommand(
  'policy',
  'print the keys and the quorum that verify proofs, derived from block 0 and the configs',
  'verbatim get policy > policy',
)
  .option(
    '--block <number>',
    'the policy after this block, for a proof from before a change of the orderers',
    parseWholeNumber,
  )
  .addOption(
    new Option(
      '--for <file>',
      'the policy under which this proof or log checkpoint is valid',
    ).conflicts('block'),
  )
  .action(({ block, for: file }) =>
    reportingRejection(async (saved) => {
      const text =
        file === undefined
          ? undefined
          : await saved.readText(['proof', 'checkpoint'], file, proofBytesMax);
      const client = await openClient(readTrustedGenesis());
      const reading = text === undefined ? client.policy(block) : client.policyFor(text);
      const policy = await reading.catch((error) => {
        throw error instanceof RangeError ? new Rejection('unproven', error.message) : error;
      });
      printData(policy);
      printRestarts(parsePolicy(nodeCrypto.sha256, policy), console.error);
    }),
  );

export const verifyProofCommand = defineCommand(
  'proof',
  'verify a proof offline, and print the transaction that it proves',
  'verbatim verify proof event.tlog-proof --policy policy',
)
  .argument('[file]', 'the proof (default: standard input)')
  .requiredOption('--policy <file>', 'the trusted keys and quorum, from `verbatim get policy`')
  .option('--envelope <file>', 'the envelope, in bytes or base64, for a proof without one')
  .option('--json', 'print JSON')
  .action((file, flags) =>
    reportingRejection(async (saved) => {
      const policy = await saved.readText(['policy'], flags.policy, policyBytesMax);
      const proof = await saved.readText(['proof'], file, proofBytesMax);
      const envelope =
        flags.envelope === undefined ? undefined : await readEnvelope(saved, flags.envelope);
      const verdict = requireOk(verifyProof(nodeCrypto, proof, policy, envelope));
      const { witnesses } = parsePolicy(nodeCrypto.sha256, policy);
      const ordererKeys = [...witnesses.values()].map(({ publicKey }) => ed25519Pem(publicKey));
      const proven = { ...verdict, writers: undefined, ordererKeys };
      const { origin, size, cosigners } = verdict.checkpoint;
      if (flags.json)
        return printJson({
          ...provenTransactionJson(proven),
          origin,
          size,
          cosigners,
          ...restartsOf(verdict),
        });
      const signed = `${cosigners.length} of ${witnesses.size} cosignatures valid`;
      console.log(`block ${verdict.block}, index ${verdict.index}: ${signed}`);
      printRestarts(verdict);
      console.log(`log:      ${origin}`);
      console.log(provenTransactionLines(proven).join('\n'));
    }),
  );

async function readEnvelope(saved: SavedFiles, file: string): Promise<Uint8Array> {
  const bytes = await saved.readBytes(['envelope'], file, 2 * proofBytesMax);
  return fromBase64(tidyLines(decodeText(bytes)).join('')) ?? bytes;
}

type SinceOptions = {
  /** The address of an orderer whose own copy must have it, too. */
  readonly from?: string | undefined;
  /** The file of the policy that was kept with a checkpoint or a proof. */
  readonly policy?: string | undefined;
};

/** `file` has a checkpoint, a proof or a receipt. Throws a `Rejection` unless today's chain has what it states. */
export async function verifySince(
  saved: SavedFiles,
  file: string,
  genesis: Uint8Array,
  options: SinceOptions,
) {
  const { from } = options;
  const text = await saved.readText(['checkpoint', 'proof', 'receipt'], file, receiptBytesMax);
  const policy =
    options.policy && (await saved.readText(['policy'], options.policy, policyBytesMax));
  const isReceipt = /^\s*\{\s*"/.test(text) || findJson(text)?.includes('"genesisHash"');
  if (isReceipt && text.length <= proofBytesMax && isMeantAsProof(text))
    throw new Rejection('damaged', 'the file has a proof and a receipt: save each by itself');
  const verifyAt = (client: Client) =>
    isReceipt
      ? verifyKeptReceipt(client, parseSavedJson(text), genesis, policy)
      : verifyKeptText(client, 'proof', text, policy);
  const urls = ordererUrls(from === undefined ? undefined : [parseUrl(from)]);
  // The chain of that one orderer may be abandoned, so the others are asked as well.
  const confirming = await openClient(genesis, urls);
  if (from !== undefined) await verifyAt(createClient(urls, rootOf(nodeCrypto, genesis)));
  const { sentence, ...restarted } = await verifyAt(confirming);
  console.log(sentence);
  printRestarts(restarted);
}

async function verifyKeptText(
  client: Client,
  kind: 'proof' | 'receipt',
  text: string,
  policy: string | undefined,
) {
  const verdict = requireOk(await client.verifySince(text, policy));
  const { earlierSize, size, place } = verdict;
  const sentence = place
    ? `The chain has the transaction of the ${kind}, in block ${place.block} at index ${place.index}.`
    : `The chain extends the checkpoint: it had ${earlierSize} transactions, and has ${size}.`;
  return { sentence, ...restartsOf(verdict) };
}

async function verifyKeptReceipt(
  client: Client,
  receipt: unknown,
  genesis: Uint8Array,
  policy: string | undefined,
) {
  // The orderers can also prove a block that is older than the anchor.
  const first = readAnchor(nodeCrypto, genesis).genesis.bytes;
  const { block, index } = requireOk(verifyReceipt(nodeCrypto, receipt, first));
  if (isLogReceipt(receipt))
    return verifyKeptText(client, 'receipt', proofOfReceipt(receipt), policy);
  const hash = toHex(headerHash(nodeCrypto.sha256, parseBlockHeader(rebuildBlock(receipt))!));
  const isInChain = await client.isInChain(formatPosition(block, hash));
  const today = await client.anchor();
  if (!isInChain) {
    // The anchor of today's config has the restarts, and so gives the reason.
    requireOk(verifyReceipt(nodeCrypto, receipt, today.anchor));
    throw new Rejection('replaced', `history was replaced: the chain lacks block ${block}`);
  }
  const sentence = `The chain has the transaction of the receipt, in block ${block} at index ${index}.`;
  return { sentence, ...restartsOf(today) };
}
