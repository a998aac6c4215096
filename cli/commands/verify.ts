/**
 * `verbatim verify …`: verifies receipts, evidence, blocks and chains offline, trusting only block
 * 0 or an anchor. `proofs.ts` has the commands of the transparency log.
 */
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { configFor, isShutOut, readAnchor } from '../../ledger/verify/anchor.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { requireBlock, requireProved } from '../../ledger/verify/block-rejection.ts';
import { verifyEvidence } from '../../ledger/verify/evidence.ts';
import type { Receipt } from '../../ledger/verify/receipt.ts';
import { type Rejected, Rejection } from '../../ledger/verify/rejection.ts';
import { restartsOf } from '../../ledger/verify/restarts.ts';
import { verifyReceipt } from '../../proofs/receipt.ts';
import {
  parseSavedBlock,
  savedBlockBytesMax,
  verificationFailure,
  verifyChain,
} from '../client/block-source.ts';
import { channelOption, genesisOption, readTrustedGenesis } from '../client/connection.ts';
import { provenTransactionJson, provenTransactionLines } from '../client/proven-transaction.ts';
import {
  parseSavedJson,
  receiptBytesMax,
  reportingRejection,
  requireOk,
  type SavedFiles,
} from '../client/saved-files.ts';
import {
  type CommandTexts,
  defineCommand,
  describeFaultModel,
  printJson,
  printRestarts,
} from '../terminal/output.ts';
import { verifyAnchor } from './anchors.ts';
import { verifyProofCommand, verifySince } from './proofs.ts';

function verifyCommand(...texts: CommandTexts) {
  return defineCommand(...texts)
    .addOption(genesisOption())
    .addOption(channelOption());
}

/** `after`: the config after a block, which says whether Fabric's Raft orderers signed that block. */
function describeModel({ faultModel }: ChannelConfig, after: ChannelConfig): string {
  return describeFaultModel(
    after.acceptsRaftBlocks ? faultModelOf('crash', faultModel.n) : faultModel,
  );
}

const receipt = verifyCommand(
  'receipt',
  'verify that a quorum has signed a receipt, and print the transaction that it proves',
  'verbatim get receipt 5f0c… | verbatim verify receipt',
)
  .argument('[file]', 'receipt in JSON (default: standard input)')
  .option('--json', 'print JSON')
  .action((file, { genesis, json }) =>
    reportingRejection(async (saved) => {
      const input = await readJson(saved, 'receipt', file);
      const verdict = requireOk(verifyReceipt(nodeCrypto, input, readTrustedGenesis(genesis)));
      const { signatures, n, block, index, faultModel } = verdict;
      const proven = { ...verdict, envelope: Buffer.from((input as Receipt).envelope, 'base64') };
      if (json)
        return printJson({
          ...provenTransactionJson(proven),
          signatures,
          faultModel,
          ...restartsOf(verdict),
        });
      console.log(`block ${block}, index ${index}: ${signatures} of ${n} signatures valid`);
      printRestarts(verdict);
      console.log(describeFaultModel(faultModel));
      console.log(provenTransactionLines(proven).join('\n'));
    }),
  );

const readJson = async (
  saved: SavedFiles,
  what: string,
  file: string | undefined,
): Promise<unknown> => parseSavedJson(await saved.readText([what], file, receiptBytesMax));

const evidence = verifyCommand(
  'evidence',
  'verify evidence: an orderer or a counter signed contradictory messages',
  'verbatim get evidence | verbatim verify evidence',
)
  .argument('[file]', 'one item or a list, in JSON (default: standard input)')
  .action((file, { genesis }) =>
    reportingRejection(async (saved) => {
      const items = [await readJson(saved, 'list of evidence', file)].flat();
      let rejected: Rejected | undefined;
      for (const item of items) {
        const verdict = verifyEvidence(nodeCrypto, item, readTrustedGenesis(genesis));
        if (!verdict.ok) {
          // An item that is only damaged must not hide a forged one.
          if (rejected === undefined || verdict.reason === 'forged') rejected = verdict;
          continue;
        }
        const { consenter, member, kind } = verdict;
        console.log(
          kind === 'report'
            ? `the counter of consenter ${consenter} signed two contradictory votes: it was copied, rolled back or subverted`
            : `consenter ${consenter}${member ? ` of the member ${member}` : ''} signed two contradictory messages (${kind})`,
        );
        printRestarts(verdict);
      }
      if (rejected !== undefined) requireOk(rejected);
      if (items.length === 0) console.log('no evidence');
    }),
  );

const block = verifyCommand(
  'block',
  'verify that a quorum signed a block; does not check the link to the previous block',
  'verbatim get block 1 --raw | verbatim verify block',
)
  .argument(
    '[files...]',
    'common.Block in stored form (default: standard input), preceded by the config blocks since block 0 or the trust anchor, in order',
  )
  .action((files, { genesis }) =>
    reportingRejection(async (saved) => {
      const anchor = readAnchor(nodeCrypto, readTrustedGenesis(genesis));
      let { head } = readGenesis(nodeCrypto, anchor.genesis.bytes);
      // A block from before the anchor may be proved only by the links of those that follow it.
      let isUnproved = false;
      const lines: string[] = [];
      let described = '';
      for (const file of files.length > 0 ? files : [undefined]) {
        const bytes = await saved.readBytes(['block'], file, savedBlockBytesMax);
        const storedBlock = parseSavedBlock(file ?? 'the input', bytes);
        const { number, previousHash } = storedBlock.header;
        if (isUnproved && !equalBytes(previousHash, head.tip)) break;
        if (number === 0) {
          // No signature proves block 0, so it must be the trusted one.
          if (!equalBytes(bytes, anchor.genesis.bytes))
            throw new Rejection('other-chain', 'block 0 is not the trusted one');
          console.log('block 0: it is the trusted one');
          continue;
        }
        const config = configFor(anchor, head.config, number);
        const next = requireBlock(nodeCrypto, anchor, config, bytes);
        const signatures = parseCertificate(storedBlock.metadata)?.signatures.length;
        lines.push(
          `block ${number}: ${signatures} of ${config.consenters.length} signatures valid`,
        );
        const model = describeModel(config, next.config);
        if (model !== described) lines.push(model);
        described = model;
        head = next;
        isUnproved = isShutOut(anchor.configs, number);
        if (!isUnproved) console.log(lines.splice(0).join('\n'));
      }
      requireProved(anchor, head.height - 1);
      printRestarts(head.config);
    }),
  );

const chain = verifyCommand(
  'chain',
  'verify every hash, link and certificate from block 0 on',
  'verbatim verify chain --from localhost:8003',
  'verbatim verify chain --since monday',
)
  .option(
    '--from <source>',
    "an orderer's address, or a folder with one block per file (default: the network)",
  )
  .option(
    '--since <file>',
    'instead, verify that the chain still has this log checkpoint, proof or receipt; reads only configs and hashes',
  )
  .option(
    '--policy <file>',
    'with --since: the policy that was kept with the file, in case a restore has lost its keys',
  )
  .action(({ genesis, from, since, policy }) =>
    reportingRejection(async (saved) => {
      if (since !== undefined)
        return verifySince(saved, since, readTrustedGenesis(genesis), { from, policy });
      if (policy !== undefined) throw new Failure('usage', '--policy needs --since.');
      const verified = await verifyChain(from, readTrustedGenesis(genesis), (_, number) => {
        if (process.stderr.isTTY && number % 1_000 === 0)
          process.stderr.write(`\r${number} blocks `);
      });
      if (typeof verified === 'string') throw verificationFailure(verified);
      const { head, oldest } = verified;
      const { height, tip, config } = head;
      if (oldest > 0 && config.settings.pruning !== 'allowed') {
        const why = `the blocks below ${oldest} are missing, and the channel forbids pruning`;
        throw new Rejection('unproven', why);
      }
      console.log(`${height - oldest} blocks valid; hash of the newest: ${toHex(tip)}`);
      if (oldest > 0)
        console.log(`The blocks below ${oldest} were pruned. Only their configs were verified.`);
      printRestarts(verified);
      console.log(describeModel(config, config));
    }),
  );

export const commands = [
  defineCommand(
    'verify',
    'verify a proof, a receipt, a block, a whole chain, a trust anchor or evidence offline',
  )
    .addCommand(verifyProofCommand)
    .addCommand(receipt)
    .addCommand(evidence)
    .addCommand(block)
    .addCommand(chain)
    .addCommand(verifyAnchor),
];
