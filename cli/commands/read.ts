import { Option } from 'commander';
import type { BlockJson, ListedTransactionJson } from '../../api/formats/json-types.ts';
import { decodeData } from '../../api/rest/transaction-content.ts';
import { toHex } from '../../base/text.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { getBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { readTrustedGenesis, withChainOptions } from '../client/connection.ts';
import { withKeyLookUp } from '../client/key-look-up.ts';
import { PositionFile } from '../client/position-file.ts';
import { openClient, readEvidence } from '../client/readers.ts';
import { findLogReceipt } from '../client/receipts.ts';
import { flushOutput } from '../terminal/flush.ts';
import {
  defineCommand,
  formatJson,
  integerParser,
  parseWholeNumber,
  printData,
  printJson,
} from '../terminal/output.ts';
import { getAnchor, getPass } from './anchors.ts';
import { getCheckpoint, getPolicy, getProof } from './proofs.ts';

const blockNames =
  'number, hash, latest, oldest, or a time such as 2026-01-05T10:00:00Z: the first block from then on';

const getBlock = defineCommand(
  'block',
  'print a block as JSON, or in stored form',
  'verbatim get block 1',
  'verbatim get block 2026-01-05T10:00:00Z',
  'verbatim get block 1 --raw > 1.block',
)
  .argument('[name]', blockNames, 'latest')
  .option('--raw', 'print the bytes of common.Block')
  .action(async (name, { raw }) => {
    const client = await openClient();
    if (raw) printData(await client.blockBytes(name));
    else printJson(await client.block(name));
  });

const getHeader = defineCommand(
  'header',
  'print the header and the certificate of a block',
  'verbatim get header 1',
)
  .argument('[name]', blockNames, 'latest')
  .action(async (name) => printJson(await (await openClient()).header(name)));

const getTransactions = defineCommand(
  'transactions',
  'print certified transactions as JSON',
  'verbatim get transactions --creator OrdererMSP --decode text',
  'verbatim get transactions --order desc --until 2026-01-05T10:00:00Z',
)
  .option('--creator <name>', 'only those of this fingerprint or MSP id')
  .option('--type <type>', 'only those of this type, such as MESSAGE')
  .option(
    '--from <block>',
    'first block, by number or time (default: the oldest, or newest for desc)',
  )
  .option('--until <block>', 'last block, by number or time')
  .addOption(
    new Option('--order <order>', 'desc begins with the newest (default: asc)').choices([
      'asc',
      'desc',
    ]),
  )
  .addOption(new Option('--decode <form>', 'include the data').choices(['base64', 'text', 'json']))
  .action(async (query) => {
    const isJson = query.decode === 'json';
    const client = await openClient();
    for await (const transaction of client.transactions(
      isJson ? { ...query, decode: 'base64' } : query,
    )) {
      printData(`${isJson ? formatWithJsonData(transaction) : formatJson(transaction)}\n`);
      await flushOutput();
    }
  });

/** Has the data as it was submitted. A parser would round long numbers, and drop or reorder members. */
function formatWithJsonData({ data, ...members }: ListedTransactionJson): string {
  if (typeof data !== 'string') return formatJson(members);
  const decoded = decodeData(Buffer.from(data, 'base64'), 'json');
  if (decoded.kind === 'undecodable') return formatJson({ ...members, dataError: decoded.why });
  return formatJson({ ...members, data: 0 }).replace(/0(?=\s*\}$)/, () => decoded.json);
}

const getTransaction = defineCommand(
  'tx',
  'print the status of a transaction, its data, or its envelope',
  'verbatim get tx 5f0c…',
  'verbatim get tx --idempotency-key order-17 --data > order.json',
)
  .argument('<id>')
  .addOption(
    new Option(
      '--data',
      'print the submitted bytes; a terminal gets control characters escaped',
    ).conflicts('raw'),
  )
  .option('--raw', 'print the bytes of common.Envelope')
  .action(async (id, { raw, data }) => {
    const client = await openClient();
    if (raw) printData(await client.envelope(id));
    else if (data) printData(dataOf(await client.envelope(id)));
    else printJson(await client.transaction(id));
  });

const dataOf = (envelope: Uint8Array): Uint8Array =>
  getBytes(getBytes(envelope, proto.Envelope.payload), proto.Payload.data);

const getReceipt = defineCommand(
  'receipt',
  'print a file that proves a transaction and its place to anyone who has block 0',
  'verbatim get receipt 5f0c… | verbatim verify receipt',
)
  .argument('<id>')
  .option('--whole-block', 'prove it by its block, which discloses the other transactions there')
  .action(async (id, { wholeBlock }) => {
    const client = await openClient();
    const logged = wholeBlock ? undefined : await findLogReceipt(client, id);
    if (logged) return printJson(logged);
    const receipt = await client.receipt(id);
    printJson(receipt);
    const others = receipt.inclusion.envelopes.length - 1;
    if (wholeBlock || others === 0) return;
    console.error(
      `No log covers this transaction, so the receipt holds its whole block. It discloses ${others} other transaction${others === 1 ? '' : 's'}.`,
    );
  });

const getEvidence = defineCommand(
  'evidence',
  'print proof of orderers that signed contradictory messages; usually none',
  'verbatim get evidence | verbatim verify evidence',
).action(async () => printJson(await readEvidence()));

const getGenesis = defineCommand(
  'genesis',
  'print the hash of block 0 from its file, for the verification in the dashboard',
  'verbatim get genesis',
).action(() => console.log(toHex(readAnchor(nodeCrypto, readTrustedGenesis()).genesis.hash)));

const get = defineCommand(
  'get',
  'print a block, a header, transactions, a proof, a log checkpoint, the policy, a receipt, evidence against orderers, a trust anchor, or the genesis hash',
)
  .addCommand(getBlock)
  .addCommand(getHeader)
  .addCommand(withKeyLookUp(getTransaction))
  .addCommand(getTransactions)
  .addCommand(withKeyLookUp(getProof))
  .addCommand(getCheckpoint)
  .addCommand(getPolicy)
  .addCommand(withKeyLookUp(getReceipt))
  .addCommand(getEvidence)
  .addCommand(getAnchor)
  .addCommand(getPass)
  .addCommand(getGenesis);

const tail = defineCommand(
  'tail',
  'list the newest blocks, one per line',
  'verbatim tail --follow',
  'verbatim tail --follow --json --position tail.position',
)
  .option('-n, --number <blocks>', 'number of blocks', integerParser(0, 1_000_000), 10)
  .option('--from <block>', 'first block', parseWholeNumber)
  .option(
    '--position <file>',
    'keep the last block in this file; if it exists, continue after that block, and fail if the chain has lost it',
  )
  .option('-f, --follow', 'continue with new blocks')
  .option('--json', 'print JSON')
  .action(async ({ number, from, position, follow, json }) => {
    const client = await openClient();
    const file = position === undefined ? undefined : new PositionFile(position);
    let last = file?.read();
    const height = 1 + Number((await client.header('latest')).number);
    const first = last ? last.number + 1 : (from ?? Math.max(0, height - number));
    if (first > height && !last)
      console.error(
        `The chain ends with block ${height - 1}. If it had later ones, the orderers were restored from a backup, and new blocks get their numbers.`,
      );
    if (file && !last && first === height) {
      // Even if no block is printed now, the next run must continue from here.
      last = { number: first - 1, hash: (await client.header(first - 1)).hash };
      file.store(last);
      await file.flush();
    }
    const start = { from: first, ...(last && { previousHash: last.hash }) };
    const until = follow ? {} : { until: height - 1, retryMs: 30_000 };
    try {
      for await (const block of client.blocks({ ...start, ...until, transactions: 'none' })) {
        if (json) printJson(block);
        else console.log(formatBlock(block));
        file?.store({ number: Number(block.number), hash: block.hash });
      }
    } finally {
      await file?.flush();
    }
  });

function formatBlock({ number, time, kind, count, hash }: BlockJson): string {
  const content = kind === 'config' ? 'config' : `${count} transaction${count === 1 ? '' : 's'}`;
  return `${number.padStart(8)}  ${(time ?? '').padEnd(24)}  ${content.padEnd(18)}  ${hash.slice(0, 16)}`;
}

export const commands = [get, tail].map(withChainOptions);
