/** The options of the commands that follow the chain and write to it. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Command, type OptionValues } from 'commander';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import type { FollowerOptions } from '../../coordination/chain/follower.ts';
import type { Log } from '../../coordination/chain/log.ts';
import { connectToNode } from '../../coordination/connection/node-connection.ts';
import { isOrdererIdentity } from '../../coordination/state/apply.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import {
  channelOption,
  genesisOption,
  networkUrls,
  readTrustedGenesis,
} from '../client/connection.ts';
import { credentialsAt } from '../client/credentials.ts';
import { findGatewayOrderers } from '../client/readers.ts';
import { defaultMsp } from '../network/card-file.ts';
import {
  channelUrl,
  clientMsp,
  findNetwork,
  keyFile,
  localSnapshotFolder,
  networkHome,
} from '../network/home.ts';
import {
  type CommandTexts,
  defineCommand,
  type FlagsOf,
  printRestart,
} from '../terminal/output.ts';

export type ChainFlags = FlagsOf<typeof chainCommand>;

/**
 * Adds the options of `flags`. Each can be given as a variable, too, such as VERBATIM_GATEWAY_TLS_CERT.
 * Templates leave variables empty, and set those of switches to false: both count as not set.
 */
export function withVariables<Own extends OptionValues, Added extends OptionValues>(
  command: Command<[], Own>,
  flags: Command<[], Added>,
) {
  // Commander reads only the variable that an option has when it is added to the command.
  for (const option of flags.options) {
    const name = `VERBATIM_GATEWAY_${option.name().toUpperCase().replaceAll('-', '_')}`;
    const value = process.env[name];
    const isOff = value === '' || (option.isBoolean() && /^(false|0)$/i.test(value ?? ''));
    command.addOption(isOff ? option : option.env(name));
  }
  return command as unknown as Command<[], Own & Added>;
}

export const chainCommand = (...texts: CommandTexts) =>
  withVariables(defineCommand(...texts), chainFlags());

const chainFlags = () =>
  new Command()
    .addOption(channelOption())
    .addOption(genesisOption())
    .option(
      '--key <file>',
      'the private key of a writer of the channel (default: the local client)',
    )
    .option(
      '--msp <id>',
      `the organisation of that key (default: "${clientMsp}", or the member's name)`,
    )
    .option(
      '--snapshots <folder>',
      'folder for snapshots (default: in that of the local network, or in ~/.cache)',
    );

/** A home folder without a network stays empty, because a network is created only in an empty one. */
function defaultSnapshotFolder(genesis: string): string {
  if (findNetwork() !== undefined) return localSnapshotFolder(networkHome(), genesis);
  const cache = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  return join(cache, 'verbatim-coordination', genesis.slice(0, 16));
}

/** Without a log, as for a command that ends, only the restarts under the tree are printed. */
export async function followerOptions(flags: ChainFlags, log?: Log) {
  const given = [...new Set(networkUrls())];
  const genesis = readTrustedGenesis(flags.genesis);
  const { config, genesis: first } = readAnchor(fastestCrypto, genesis);
  if (config.fabricConfig !== undefined)
    throw new Failure(
      'configuration',
      "The coordination service needs a channel under Verbatim's own rules, not Fabric's.",
    );
  const signer = loadIdentity(flags.key ?? keyFile(networkHome(), 'client'));
  const msp = flags.msp ?? defaultMsp(flags.key);
  const creator = serializedIdentity(msp, signer.publicKeyPem);
  if (isOrdererIdentity(config, creator))
    throw new Failure(
      'configuration',
      `${msp} runs orderers: a gateway needs the key of a client.`,
    );
  const path = channelUrl('', config.channel);
  const found = await findGatewayOrderers(
    given.map((url) => url + path),
    genesis,
  );
  const urls = found.map((url) => url.slice(0, -path.length));
  return {
    credentials: { crypto: fastestCrypto, genesis, signer, creator },
    orderers: urls.map((url) => connectToNode(url, config.channel, () => credentialsAt(url)[0]!)),
    snapshotFolder: flags.snapshots ?? defaultSnapshotFolder(toHex(first.hash)),
    ...(log ? { log } : { log: () => {}, onRestart: printRestart }),
  } satisfies FollowerOptions;
}
