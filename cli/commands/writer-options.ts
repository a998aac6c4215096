/** The options of the commands that sign transactions. */
import { Command } from 'commander';
import { Failure } from '../../base/failure.ts';
import { channelOption } from '../client/connection.ts';
import { createEnvelopeSigner, loadMspIdentity, type WriterSigner } from '../client/envelopes.ts';
import { clientMsp } from '../network/home.ts';
import type { FlagsOf } from '../terminal/output.ts';

/** Creates a command with the options that select the signing identity. */
export function writerCommand(name: string) {
  return new Command(name)
    .option('--key <file>', "private key in PEM (default: that of the network's client)")
    .option(
      '--msp-folder <folder>',
      'MSP folder with the certificate and the key of an identity of Hyperledger Fabric',
    )
    .option(
      '--msp <name>',
      `MSP id, the organisation of the key (default: "${clientMsp}", or the member's name)`,
    )
    .addOption(channelOption());
}

export async function createSigner(flags: FlagsOf<typeof writerCommand>): Promise<WriterSigner> {
  const { mspFolder, key, msp } = flags;
  if (mspFolder === undefined) return createEnvelopeSigner(flags);
  if (key !== undefined)
    throw new Failure('usage', 'Use either --key or --msp-folder, which contains a key.');
  return createEnvelopeSigner({ ...flags, identity: await loadMspIdentity(mspFolder, msp) });
}
