/** `verbatim get proof | checkpoint | policy`, and their counterparts under `verbatim verify`. */
import { Command } from 'commander';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { empty } from '../../ledger/protobuf.ts';
import { ed25519Pem } from '../../ledger/public-key.ts';
import { restartsOf } from '../../ledger/verify/restarts.ts';
import { decodeText } from '../../orderer/files/text-file.ts';
import { parsePolicy, policyBytesMax } from '../../proofs/policy.ts';
import { formatProof, parseProof, proofBytesMax, verifyProof } from '../../proofs/proof.ts';
import { noteBytesMax } from '../../proofs/signed-note.ts';
import { verificationFailure } from '../client/block-source.ts';
import { warnUnconfirmed } from '../client/chain-survey.ts';
import {
  createClient,
  genesisOption,
  ordererUrls,
  parseUrl,
  readTrustedGenesis,
} from '../client/connection.ts';
import { openInput } from '../client/envelopes.ts';
import { provenTransactionJson, provenTransactionLines } from '../client/proven-transaction.ts';
import { openClient, openProvingClient } from '../client/readers.ts';
import { Failure } from '../terminal/failure.ts';
import { exampleHelp, integerParser, printJson, printRestarts } from '../terminal/output.ts';
import { escapeForTerminal } from '../terminal/terminal-text.ts';

const getCommand = (name: string) => new Command(name).addOption(genesisOption());

const clientFor = async (file: string | undefined) =>
  file === undefined ? openProvingClient() : openClient(readTrustedGenesis(file));

export const getProof = getCommand('proof')
  .description('print the proof of one transaction, which discloses no other one')
  .argument('<id>')
  .option('--without-envelope', 'include only its hash, for parsers whose lines end at 64 KiB')
  .addHelpText('after', exampleHelp('verbatim get proof 5f0c… > event.tlog-proof'))
  .action(async (id, { genesis, withoutEnvelope }) => {
    // Only the envelope shows that the proof is for this ID, so it is fetched in any case.
    const proof = await (await clientFor(genesis)).proof(id);
    process.stdout.write(withoutEnvelope ? formatProof(parseProof(proof), empty) : proof);
  });

export const getCheckpoint = getCommand('checkpoint')
  .description(
    'print the size and root of the log, cosigned by a quorum; later chains must extend it',
  )
  .option(
    '--for-witness <size>',
    'print it as a request to an outside witness, whose last checkpoint has this size',
    integerParser(0, Number.MAX_SAFE_INTEGER),
  )
  .addHelpText(
    'after',
    exampleHelp('verbatim get checkpoint > monday', 'verbatim verify chain --since monday'),
  )
  .action(async ({ genesis, forWitness }) => {
    if (forWitness === undefined)
      return void process.stdout.write(await (await clientFor(genesis)).checkpoint());
    // A witness keeps a false checkpoint for ever, so the orderers must not choose block 0.
    const client = await openClient(readTrustedGenesis(genesis));
    const request = await client.witnessRequest(forWitness).catch((error) => {
      throw error instanceof RangeError ? verificationFailure(error.message) : error;
    });
    process.stdout.write(request);
  });

export const getPolicy = getCommand('policy')
  .description(
    'print the keys and the quorum that verify proofs, derived from block 0 and the configs',
  )
  .option(
    '--block <number>',
    'the policy after this block, for a proof from before a change of members',
    integerParser(0, Number.MAX_SAFE_INTEGER),
  )
  .addHelpText('after', exampleHelp('verbatim get policy > policy'))
  .action(async ({ genesis, block }) => {
    const client = await openClient(readTrustedGenesis(genesis));
    const policy = await client.policy(block).catch((error) => {
      throw error instanceof RangeError ? verificationFailure(error.message) : error;
    });
    process.stdout.write(policy);
    printRestarts(parsePolicy(nodeCrypto.sha256, policy), console.error);
  });

export const verifyProofCommand = new Command('proof')
  .description('verify a proof offline, and print the transaction that it proves')
  .argument('[file]', 'the proof (default: standard input)')
  .requiredOption('--policy <file>', 'the trusted keys and quorum, from `verbatim get policy`')
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim verify proof event.tlog-proof --policy policy'))
  .action(async (file, flags) => {
    const policy = await readLines('policy', flags.policy, policyBytesMax);
    const verdict = verifyProof(nodeCrypto, await readLines('proof', file, proofBytesMax), policy);
    if (!verdict.ok) throw verificationFailure(verdict.why);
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
    console.log(`log:      ${escapeForTerminal(Buffer.from(origin))}`);
    console.log(provenTransactionLines(proven).join('\n'));
  });

/** `verbatim verify chain --since`. `from`: the address of the only orderer to ask. */
export async function verifySince(file: string, genesis: Uint8Array, from: string | undefined) {
  const checkpoint = await readLines('checkpoint', file, noteBytesMax);
  const client =
    from === undefined
      ? await openClient(genesis)
      : createClient(ordererUrls([parseUrl(from)]), genesis);
  const verdict = await client.verifySince(checkpoint);
  if (!verdict.ok) throw verificationFailure(verdict.why);
  if (from !== undefined) warnUnconfirmed('no other orderer was asked');
  const { earlierSize, size } = verdict;
  console.log(
    `The chain extends the checkpoint: it had ${earlierSize} transactions, and has ${size}.`,
  );
  printRestarts(verdict);
}

/**
 * Reads a text as it was before an editor, a mail program or a shell changed its encoding and its line ends. Those
 * changes cannot forge anything, because signatures are verified for the result.
 */
async function readLines(
  what: string,
  file: string | undefined,
  bytesMax: number,
): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of openInput(file)) {
    length += chunk.length;
    // UTF-16 takes twice the room.
    if (length > 2 * bytesMax)
      throw new Failure('unverified', `${file ?? 'The input'} is too large for a ${what}.`);
    chunks.push(chunk);
  }
  const text = decodeText(Buffer.concat(chunks)).replaceAll('\r\n', '\n').trimEnd();
  return text === '' ? '' : `${text}\n`;
}
