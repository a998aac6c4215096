/** `verbatim keygen | sign | submit`: create keys, sign transactions, and submit them. */
import { Option } from 'commander';
import { attempt } from '../../base/attempt.ts';
import { exitCodes, Failure } from '../../base/failure.ts';
import { toBase64 } from '../../base/text.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { genesisOption } from '../client/connection.ts';
import {
  createSigner,
  describeInput,
  type Input,
  readInputs,
  writerCommand,
} from '../client/envelopes.ts';
import { parseIdempotencyKey } from '../client/key-look-up.ts';
import { openSubmittingClient } from '../client/readers.ts';
import { type FollowSettings, submitFollowed } from '../client/submit-followed.ts';
import { type Result, submitInputs } from '../client/submit-inputs.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { flushOutput } from '../terminal/flush.ts';
import {
  type CommandTexts,
  defineCommand,
  type FlagsOf,
  integerParser,
  printData,
  printJson,
} from '../terminal/output.ts';

const keygen = defineCommand(
  'keygen',
  'create a private key, and print the public key',
  'verbatim keygen client.pem',
)
  .argument('<file>', 'file for the private key, readable by its owner only')
  .addOption(
    new Option('--algorithm <name>', 'type of the key')
      .choices(['ed25519', 'p256'])
      .default('ed25519'),
  )
  .action(async (file, { algorithm }) => {
    const { signer, privateKeyPem } = generateSigner(algorithm);
    try {
      await writeDurably(file, privateKeyPem, { mode: 0o600, isNew: true });
    } catch (error) {
      if (errorCode(error) !== 'EEXIST') throw error;
      // The shell has emptied the file of the public key, if the command is repeated.
      const publicKey = attempt(() => loadIdentity(file).publicKeyPem) ?? '';
      printData(publicKey);
      const note = publicKey && ' Its public key was printed again.';
      throw new Failure('configuration', `${file} already exists and was not overwritten.${note}`);
    }
    printData(signer.publicKeyPem);
  });

const signingCommand = (...texts: CommandTexts) =>
  writerCommand(...texts).option(
    '--allow-empty',
    'create transactions without data from empty files and lines',
  );

const sign = signingCommand(
  'sign',
  'create a signed transaction, as JSON for curl',
  'echo hello | verbatim sign | curl -s --json @- localhost:8001/v1/transactions',
)
  .argument('[file]', 'file with the data (default: standard input)')
  .action(async (file, options) => {
    const signEnvelope = await createSigner(options);
    for await (const { data } of readInputs(file === undefined ? [] : [file], options)) {
      console.log(JSON.stringify({ envelope: toBase64(signEnvelope(data)) }));
    }
  });

const followExample =
  'verbatim submit --follow -f app.log --idempotency-key app --position app.position';

const submit = signingCommand(
  'submit',
  'sign data and submit it; prints the transaction id and its position',
  'echo hello | verbatim submit',
  followExample,
  'verbatim submit --lines -f orders.txt --idempotency-key orders-2026-01-05',
  'verbatim submit --msp-folder users/User1/msp --msp Org1MSP -f order.json',
)
  .option(
    '-f, --file <files...>',
    'files to submit, one transaction each (default: standard input)',
  )
  .option(
    '--lines',
    'submit each line as a transaction, as soon as it arrives; blank lines are skipped',
  )
  .option(
    '--idempotency-key <name>',
    'a name for this input: a repeat with the same name and signer submits only the lines or files that the chain lacks, and `get tx` finds them by it',
    parseIdempotencyKey,
  )
  .option(
    '--position <file>',
    'submit the whole lines of a log that grows and is rotated; keep in this file how far it was read, and continue there',
  )
  .option('--follow', 'with --position: wait for new lines')
  .addOption(
    new Option('--wait <state>', 'stage to wait for')
      .choices(['admitted', 'decided', 'certified'])
      .default('certified'),
  )
  .option('--timeout <seconds>', 'maximum time to wait, up to 120', integerParser(0, 120), 30)
  .option('--json', 'print JSON')
  .action(async (flags) => {
    const followed = followSettingsOf(flags);
    const signEnvelope = await createSigner(flags);
    const client = await openSubmittingClient();
    let repeated = 0;
    const onResult = async (input: Input, result: Result): Promise<void> => {
      printResult(input, result, flags);
      if (result.duplicate && flags.idempotencyKey !== undefined) repeated++;
      await flushOutput();
    };
    if (followed !== undefined) await submitFollowed(client, signEnvelope, followed, onResult);
    else {
      const inputs = readInputs(flags.file ?? [], flags);
      for await (const [input, result] of submitInputs(client, inputs, signEnvelope, flags))
        await onResult(input, result);
    }
    if (repeated > 0) console.error(`Submitted before, and not doubled: ${repeated}.`);
  });

/** Undefined without `--position` and `--follow`. */
function followSettingsOf(flags: FlagsOf<typeof submit>): FollowSettings | undefined {
  const { position, idempotencyKey, timeout, follow = false, allowEmpty = false } = flags;
  if (position === undefined && !follow) return undefined;
  const [file, ...others] = flags.file ?? [];
  if (!file || others.length > 0 || !position || idempotencyKey === undefined)
    throw new Failure(
      'usage',
      `Following a log needs one file, a key and a file for the position: ${followExample}`,
    );
  if (flags.wait !== 'certified')
    throw new Failure('usage', 'The position moves only past certified lines: leave out --wait.');
  return { file, position, idempotencyKey, timeout, follow, allowEmpty };
}

function printResult(
  input: Input,
  { id, status, duplicate, block, problem }: Result,
  { wait, json, position }: FlagsOf<typeof submit>,
): void {
  const isUnknown = problem?.outcome === 'unknown';
  const where = describeInput(input);
  const rotations = position === undefined ? undefined : input.fileIndex;
  if (json) printJson({ id, duplicate, block, problem, line: input.line, rotations });
  else if (isUnknown) console.error(`${id}  ${problem?.detail} (${where})`);
  else if (problem) console.error(`Rejected: ${problem.detail} (${problem.code}) in ${where}`);
  else console.log(`${id}  ${block ? `block ${block.number}, index ${block.index}` : 'admitted'}`);
  if (problem && !isUnknown) process.exitCode = exitCodes.rejected;
  else if (isUnknown || (status === 202 && wait !== 'admitted'))
    process.exitCode ??= exitCodes.timeout;
}

export const commands = [keygen, sign, submit.addOption(genesisOption())];
