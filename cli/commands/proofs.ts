/** `verbatim get proof | checkpoint | policy`. `verify-log.ts` has their counterparts under `verbatim verify`. */
import { Command, Option } from 'commander';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { Rejection } from '../../ledger/verify/rejection.ts';
import { parsePolicy } from '../../proofs/policy.ts';
import { proofBytesMax } from '../../proofs/proof.ts';
import { verificationFailure } from '../client/block-source.ts';
import { genesisOption, readTrustedGenesis } from '../client/connection.ts';
import { openClient, openProvingClient } from '../client/readers.ts';
import { reportingRejection } from '../client/saved-files.ts';
import { exampleHelp, integerParser, printData, printRestarts } from '../terminal/output.ts';

const getCommand = (name: string) => new Command(name).addOption(genesisOption());

const clientFor = async (file: string | undefined) =>
  file === undefined ? openProvingClient() : openClient(readTrustedGenesis(file));

export const getProof = getCommand('proof')
  .description('print the proof of one transaction, which discloses no other one')
  .argument('<id>')
  .option('--without-envelope', 'include only its hash, for parsers whose lines end at 64 KiB')
  .addHelpText('after', exampleHelp('verbatim get proof 5f0c… > event.tlog-proof'))
  .action(async (id, { genesis, withoutEnvelope }) => {
    const client = await clientFor(genesis);
    printData(await client.proof(id, { envelope: !withoutEnvelope }));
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
    if (forWitness === undefined) return printData(await (await clientFor(genesis)).checkpoint());
    // A witness keeps a false checkpoint for ever, so the orderers must not choose block 0.
    const client = await openClient(readTrustedGenesis(genesis));
    const request = await client.witnessRequest(forWitness).catch((error) => {
      throw error instanceof RangeError ? verificationFailure(error.message) : error;
    });
    printData(request);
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
  .addOption(
    new Option(
      '--for <file>',
      'the policy under which this proof or checkpoint is valid',
    ).conflicts('block'),
  )
  .addHelpText('after', exampleHelp('verbatim get policy > policy'))
  .action(({ genesis, block, for: file }) =>
    reportingRejection(async (saved) => {
      const text =
        file === undefined
          ? undefined
          : await saved.readText(['proof', 'checkpoint'], file, proofBytesMax);
      const client = await openClient(readTrustedGenesis(genesis));
      const reading = text === undefined ? client.policy(block) : client.policyFor(text);
      const policy = await reading.catch((error) => {
        throw error instanceof RangeError ? new Rejection('unproven', error.message) : error;
      });
      printData(policy);
      printRestarts(parsePolicy(nodeCrypto.sha256, policy), console.error);
    }),
  );
