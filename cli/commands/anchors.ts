/** `verbatim get anchor`, `verbatim get pass` and `verbatim verify anchor`. */
import { armoredBytesMax } from '../../base/armor.ts';
import { configAt, configsUpTo, rootOf, type VerifiedConfig } from '../../client/light/configs.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { anchorBytesMax, anchorId, encodeAnchor, readAnchor } from '../../ledger/verify/anchor.ts';
import { requireConfigs } from '../../ledger/verify/block-rejection.ts';
import { Rejection, toRejected } from '../../ledger/verify/rejection.ts';
import { findOwnAnchor, readAnchorFile, trustedBytes } from '../client/anchors.ts';
import { confirmChain } from '../client/chain-survey.ts';
import { genesisOption, ordererUrls, readTrustedGenesis } from '../client/connection.ts';
import { reportingRejection } from '../client/saved-files.ts';
import { openSigner, signingCommand } from '../consortium/signer.ts';
import {
  defineCommand,
  integerParser,
  parseWholeNumber,
  printData,
  printRestarts,
} from '../terminal/output.ts';

function describeAnchor(config: VerifiedConfig): string {
  const members = config.consortium?.members.map(({ name }) => name).join(', ');
  return `Anchor ${anchorId(config)}: block ${config.block} of the channel ${config.channel}${members ? `, with the members ${members}` : ''}.`;
}

export const getAnchor = defineCommand(
  'anchor',
  'print the config in force as a trust anchor, which takes the place of block 0',
  'verbatim get anchor > main.anchor',
)
  .option('--block <number>', 'the config after this block', parseWholeNumber)
  .action(async ({ block = Number.POSITIVE_INFINITY }) => {
    const survey = await confirmChain(ordererUrls(), { genesis: readTrustedGenesis() });
    const config = configAt(survey.config, block + 1);
    printData(encodeAnchor(config));
    console.error(describeAnchor(config));
    printRestarts(config, console.error);
  });

export const getPass = signingCommand(
  'pass',
  "print a file with which an application reads from all members' orderers",
  'verbatim get pass > shop.pass',
)
  .option('--days <n>', 'days until it expires', integerParser(1, 365), 90)
  .action(async (flags) => {
    const { config } = await confirmChain(ordererUrls(), { genesis: readTrustedGenesis() });
    const { printPass } = await import('../consortium/own-change.ts');
    await printPass(config, flags.days, openSigner(flags));
  });

export const verifyAnchor = defineCommand(
  'anchor',
  'print the id of a trust anchor, and verify that it descends from the trusted one',
  'verbatim verify anchor main.anchor --genesis genesis.block',
)
  .argument('<file>')
  .addOption(genesisOption())
  .action((file, { genesis }) =>
    reportingRejection(async (saved) => {
      const bytes = await saved.readBytes(
        ['anchor', 'block'],
        file,
        armoredBytesMax(anchorBytesMax),
      );
      const anchor = parseGivenAnchor(file, bytes);
      const root = genesis === undefined ? findOwnAnchor(anchor.channel) : readAnchorFile(genesis);
      const blocks = configsUpTo(anchor).map(({ bytes }) => bytes);
      const trusted = readAnchor(nodeCrypto, root ? trustedBytes(root) : blocks[0]!);
      const config = requireConfigs(nodeCrypto, trusted, blocks);
      if (root !== undefined && config.block < root.block)
        throw new Rejection(
          'other-members',
          `the anchor is outdated: the trusted one has block ${root.block}`,
        );
      console.log(describeAnchor(config));
      printRestarts(config);
      console.log(
        root === undefined
          ? 'This machine trusts no block of that chain. Compare the id with a source that you trust.'
          : `It descends from the trusted block ${root.block}. Former keys could forge that, so compare the id, too.`,
      );
    }),
  );

function parseGivenAnchor(file: string, bytes: Uint8Array): VerifiedConfig {
  if (bytes.length === 0) throw new Rejection('damaged', `${file} is empty`);
  try {
    return rootOf(nodeCrypto, bytes);
  } catch (error) {
    const { reason, why } = toRejected(error);
    throw new Rejection(reason, `${file} cannot be used: ${why}`);
  }
}
