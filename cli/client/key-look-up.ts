/** Lets a command that reads a transaction take its idempotency key in place of its ID. */
import { Command, type CommandUnknownOpts, InvalidArgumentError, Option } from 'commander';
import { normalisePem } from '../../api/formats/idempotency-keys.ts';
import { Failure } from '../../base/failure.ts';
import type { KeyQuery } from '../../client/read/prover.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { readPemFile } from '../../orderer/files/text-file.ts';
import { defaultMsp } from '../network/card-file.ts';
import { keyFile, networkHome } from '../network/home.ts';
import { type FlagsOf, integerParser } from '../terminal/output.ts';
import { findProblem } from './connection.ts';
import { loadMspIdentity } from './envelopes.ts';
import { openClient } from './readers.ts';

/** An empty name mostly comes from a variable that is not set, and would be shared by unrelated inputs. */
export function parseIdempotencyKey(text: string): string {
  if (text === '') throw new InvalidArgumentError('It must not be empty.');
  return text;
}

const keyOptions = () =>
  new Command()
    .option(
      '--idempotency-key <name>',
      'in place of the ID: the key of the submission',
      parseIdempotencyKey,
    )
    .option('--line <number>', 'the line, after `submit --lines`', integerParser(1, 1e15 - 1))
    .option(
      '--index <number>',
      'which file, rotation or item of a list, from 0 (default: 0)',
      integerParser(0, 1e15 - 1),
    )
    .option(
      '--key <file>',
      "the signer's public or private key, or its certificate (default: that of the network's client)",
    )
    .addOption(new Option('--msp-folder <folder>', "the signer's MSP folder").conflicts('key'))
    .option('--msp <name>', "the signer's MSP id")
    .addOption(
      new Option(
        '--client [name]',
        'an orderer has signed for this client (default: the one of this command)',
      ).conflicts(['key', 'mspFolder', 'msp', 'line']),
    );

type KeyFlags = FlagsOf<typeof keyOptions>;

/** `command` has the ID as its first argument. Its action then gets the ID that is proved to belong to the key. */
export function withKeyLookUp(command: CommandUnknownOpts): CommandUnknownOpts {
  command.registeredArguments[0]!.argOptional();
  const { options } = keyOptions();
  for (const option of options) command.addOption(option.helpGroup('To find it by its key:'));
  return command.hook('preAction', async () => {
    const flags = command.opts() as KeyFlags;
    const { idempotencyKey } = flags;
    const hasId = command.processedArgs[0] !== undefined;
    const hasKeyOptions = options.some((option) => option.attributeName() in flags);
    if (hasId ? hasKeyOptions : idempotencyKey === undefined)
      throw new Failure('usage', 'Name the transaction either by its ID or by --idempotency-key.');
    if (idempotencyKey !== undefined)
      command.processedArgs[0] = await findId(idempotencyKey, flags);
  });
}

async function findId(idempotencyKey: string, flags: KeyFlags): Promise<string> {
  const { line, index, client: name } = flags;
  const signer = await chooseSigner(flags);
  const client = await openClient();
  try {
    return (await client.findByKey({ idempotencyKey, line, index, ...signer })).id;
  } catch (error) {
    const problem = findProblem(error);
    if (problem?.code !== 'no-such-transaction') throw error;
    const { oldest } = problem.problem;
    const range = oldest === undefined ? '' : ` from block ${oldest} on; earlier blocks are pruned`;
    const advice =
      name === undefined
        ? 'Name another signer with --key, a line of `submit --lines` with --line, and data that an orderer has signed with --client.'
        : "A key belongs to the name of its client, which is '' without credentials.";
    throw new Failure('failed', `No certified transaction has this key${range}. ${advice}`);
  }
}

async function chooseSigner({ key, mspFolder, msp, client }: KeyFlags): Promise<Partial<KeyQuery>> {
  if (client !== undefined) return client === true ? {} : { client };
  if (mspFolder !== undefined) return loadMspIdentity(mspFolder, msp);
  const file = key ?? keyFile(networkHome(), 'client');
  const text = readPemFile(file, 'name the public key of the signer with --key');
  const certificate = normalisePem(text) === undefined ? loadIdentity(file).publicKeyPem : text;
  return { certificate, msp: msp ?? defaultMsp(key) };
}
