/** `verbatim keygen | sign | submit`: create keys, sign transactions, and submit them. */
import { Command, Option } from 'commander';
import type { Client } from '../../api/client/client.ts';
import { hasUnknownOutcome } from '../../api/client/request.ts';
import type { ItemJson } from '../../api/json-types.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { channelOption, createClient, findProblem, requestFailure } from '../client/connection.ts';
import { createEnvelopeSigner, groupEnvelopes, readInputs } from '../client/envelopes.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { clientMsp } from '../network/home.ts';
import { errorCode, exitCodes, Failure, readingSettings } from '../terminal/failure.ts';
import { exampleHelp, type FlagsOf, integerParser, printJson } from '../terminal/output.ts';

const keygen = new Command('keygen')
  .description('create a private key, and print the public key')
  .argument('<file>', 'file for the private key, readable by its owner only')
  .addOption(
    new Option('--algorithm <name>', 'type of the key')
      .choices(['ed25519', 'p256'])
      .default('ed25519'),
  )
  .addHelpText('after', exampleHelp('verbatim keygen client.pem'))
  .action(async (file, { algorithm }) => {
    const { signer, privateKeyPem } = generateSigner(algorithm);
    try {
      await writeDurably(file, privateKeyPem, { mode: 0o600, isNew: true });
    } catch (error) {
      if (errorCode(error) !== 'EEXIST') throw error;
      throw new Failure('configuration', `${file} already exists and was not overwritten.`);
    }
    process.stdout.write(signer.publicKeyPem);
  });

/** Creates a command with the options that select the signing identity. */
function signingCommand(name: string) {
  return new Command(name)
    .option('--key <file>', "private key in PEM (default: that of the network's client)")
    .option(
      '--msp-folder <folder>',
      'MSP folder with the certificate and the key of an identity of Hyperledger Fabric',
    )
    .option('--msp <name>', `MSP id, the organisation of the key (default: "${clientMsp}")`)
    .addOption(channelOption())
    .option('--allow-empty', 'create transactions without data from empty files and lines');
}

async function createSigner(
  flags: FlagsOf<typeof signingCommand>,
): Promise<(data: Uint8Array) => Uint8Array> {
  const { mspFolder, key, msp } = flags;
  if (mspFolder === undefined) return createEnvelopeSigner(flags);
  if (key !== undefined)
    throw new Failure('usage', 'Use either --key or --msp-folder, which contains a key.');
  if (msp === undefined)
    throw new Failure(
      'usage',
      'Name the organisation of --msp-folder: --msp Org1MSP, for example.',
    );
  // Loaded only here, so that other submissions start sooner.
  const { loadLocalMsp } = await import('../../fabric/settings/local-msp.ts');
  const { certificate, signer } = readingSettings(
    '--msp-folder: ',
    () => loadLocalMsp({ id: msp, folder: mspFolder }).identity,
  );
  return createEnvelopeSigner({ ...flags, identity: { msp, certificate, signer } });
}

const sign = signingCommand('sign')
  .description('create a signed transaction, as JSON for curl')
  .argument('[file]', 'file with the data (default: standard input)')
  .addHelpText(
    'after',
    exampleHelp('echo hello | verbatim sign | curl -s --json @- localhost:8001/v1/transactions'),
  )
  .action(async (file, options) => {
    const signEnvelope = await createSigner(options);
    for await (const data of readInputs(file === undefined ? [] : [file], options)) {
      console.log(JSON.stringify({ envelope: toBase64(signEnvelope(data)) }));
    }
  });

const submit = signingCommand('submit')
  .description('sign data and submit it; prints the transaction id and its position')
  .option(
    '-f, --file <files...>',
    'files to submit, one transaction each (default: standard input)',
  )
  .option('--lines', 'submit each line as a transaction; empty lines are skipped')
  .addOption(
    new Option('--wait <state>', 'stage to wait for')
      .choices(['admitted', 'decided', 'certified'])
      .default('certified'),
  )
  .option('--timeout <seconds>', 'maximum time to wait, up to 120', integerParser(0, 120), 30)
  .option('--json', 'print JSON')
  .addHelpText(
    'after',
    exampleHelp(
      'echo hello | verbatim submit',
      'verbatim submit --lines -f orders.txt',
      'verbatim submit --msp-folder users/User1/msp --msp Org1MSP -f order.json',
    ),
  )
  .action(async (flags) => {
    const signEnvelope = await createSigner(flags);
    const client = createClient();
    for await (const envelopes of groupEnvelopes(
      signAll(readInputs(flags.file ?? [], flags), signEnvelope),
    )) {
      const items = await submitGroup(client, envelopes, flags).catch((error) => {
        throw submissionFailure(error, envelopes);
      });
      for (const item of items) printResult(item, flags);
    }
  });

type SubmitFlags = FlagsOf<typeof submit>;

function submissionFailure(error: unknown, envelopes: readonly Uint8Array[]): unknown {
  const failure = requestFailure(error);
  if (!(failure instanceof Failure)) return failure;
  if (hasUnknownOutcome(error)) {
    // The same command would sign the data again, and so make another transaction.
    const ids = envelopes.map((envelope) => toHex(computeEnvelopeId(nodeCrypto.sha256, envelope)));
    const advice = 'Before you submit the data again, look for it with `verbatim get tx`:';
    return new Failure(failure.kind, [failure.message, advice, ...ids].join('\n'));
  }
  // Other commands report an unknown channel as not found. For a transaction it is a rejection.
  const isChannelUnknown = findProblem(error)?.code === 'no-such-channel';
  return isChannelUnknown ? new Failure('rejected', failure.message) : failure;
}

async function* signAll(
  data: AsyncIterable<Uint8Array>,
  signEnvelope: (data: Uint8Array) => Uint8Array,
): AsyncGenerator<Uint8Array> {
  for await (const item of data) yield signEnvelope(item);
}

/**
 * A single envelope is submitted on its own: if one orderer rejects it, the client tries others.
 */
async function submitGroup(
  client: Client,
  envelopes: readonly Uint8Array[],
  { wait, timeout: timeoutSeconds }: SubmitFlags,
): Promise<readonly Omit<ItemJson, 'index'>[]> {
  const [first] = envelopes;
  if (first === undefined || envelopes.length > 1) {
    return client.submitList(envelopes, { wait, timeoutSeconds });
  }
  const { status, ...answer } = await client.submit(first, { wait, timeoutSeconds });
  const isReached = status === 'certified' || status === wait;
  return [{ ...answer, status: isReached ? 200 : 202 }];
}

function printResult(
  { id, status, duplicate, block, problem }: Omit<ItemJson, 'index'>,
  { wait, json }: SubmitFlags,
): void {
  const isUnknown = problem?.outcome === 'unknown';
  if (json) printJson({ id, duplicate, block, problem });
  else if (isUnknown) console.error(`${id}  ${problem?.detail}`);
  else if (problem) console.error(`Rejected: ${problem.detail} (${problem.code})`);
  else console.log(`${id}  ${block ? `block ${block.number}, index ${block.index}` : 'admitted'}`);
  if (problem && !isUnknown) process.exitCode = exitCodes.rejected;
  else if (isUnknown || (status === 202 && wait !== 'admitted'))
    process.exitCode ??= exitCodes.timeout;
}

export const commands = [keygen, sign, submit];
