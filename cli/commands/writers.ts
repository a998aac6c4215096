/** `verbatim network writers [add | remove]` and `allow`: the keys that may submit transactions. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { removeUnfinished } from '../../base/io/durable-write.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { canonicalPem, parsePublicKey } from '../../ledger/public-key.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { readPemFile } from '../../orderer/files/text-file.ts';
import { fetchConfig } from '../channel/administration.ts';
import { changeConfig, checkChange } from '../channel/config-change.ts';
import {
  describeWriters,
  findFingerprint,
  fingerprintOf,
  requireOwnRules,
  withoutKey,
  withWriter,
} from '../channel/writers.ts';
import { channelOption } from '../client/connection.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { runRepeatably } from '../machine/unfinished-command.ts';
import { clientMsp, networkHome } from '../network/home.ts';
import {
  type CommandTexts,
  defineCommand,
  type FlagsOf,
  printJson,
  printTable,
} from '../terminal/output.ts';
import { channelCommand, readConfig, withAccess } from './change-command.ts';

export const anyoneWarning = `With writers=anyone, signatures of transactions are not verified:
- Any program that may submit to an orderer can do so in any name, and so can a faulty orderer.
- A receipt proves that a transaction was ordered, but not who sent it.
- A forged transaction can take the id of a real one, which is then rejected.
- No writer can be removed.
\`verbatim network settings writers=listed\` returns to the last list of writers.`;

export function printWriters(config: ChannelConfig): void {
  const rows = describeWriters(config).map(({ fingerprint, mspId, orderer, identity }) => ({
    fingerprint,
    msp: mspId.replace(/\s/g, ' '),
    form: isCertificate(identity) ? 'certificate' : 'key',
    owner: orderer === null ? 'client' : `orderer ${orderer}`,
  }));
  if (rows.length > 0) printTable(rows);
  else console.log('The channel has no writers.');
}

const isCertificate = (pem: string): boolean => pem.includes('BEGIN CERTIFICATE');

/** A certificate as it is, or the public key in the form that clients send it. */
export function readPublicKey(file: string): string {
  const text = readPemFile(file);
  if (parsePublicKey(text) !== undefined) {
    return isCertificate(text) ? text : canonicalPem(text);
  }
  if (text !== '' && !text.includes('PRIVATE KEY')) {
    throw new Failure(
      'configuration',
      `${file} has no key and no certificate in PEM format. It must have exactly one, of Ed25519 or P-256.`,
    );
  }
  const { publicKeyPem } = loadIdentity(file);
  console.error(`${file} is a private key: only its public key is used, which would suffice.`);
  return publicKeyPem;
}

/** `name`: a file with a key, or the beginning of its fingerprint. */
export function readFingerprint(name: string): string {
  if (existsSync(name)) return fingerprintOf(readPublicKey(name));
  if (/^[0-9a-f]{8,64}$/i.test(name)) return name.toLowerCase();
  throw new Failure(
    'configuration',
    `${name} is neither a file nor 8 to 64 hex digits of a fingerprint.`,
  );
}

function parseMsp(text: string): string {
  if (/^[^\p{C}]{1,256}$/u.test(text)) return text;
  throw new InvalidArgumentError('It must have 1 to 256 characters, and no control characters.');
}

export const mspOption = () =>
  new Option('--msp <name>', 'MSP id, the organisation of the key')
    .argParser(parseMsp)
    .default(clientMsp);

const addingCommand = (...texts: CommandTexts) => channelCommand(...texts).addOption(mspOption());

type AddFlags = FlagsOf<typeof addingCommand> & { readonly new?: true };

const addWriter = (file: string, flags: AddFlags): Promise<void> =>
  runRepeatably(networkHome(), `writers add ${resolve(file)}`, async (wasInterrupted, begin) => {
    // If an earlier run with `--new` has begun, a key in the file is the one that it created.
    if (wasInterrupted) await removeUnfinished(file);
    else if (flags.new && existsSync(file)) {
      throw new Failure(
        'configuration',
        `${file} already exists and was not overwritten. Without --new, its key is added.`,
      );
    }
    const created = flags.new && !existsSync(file) ? generateSigner('ed25519') : undefined;
    const pem = flags.new
      ? (created?.signer ?? loadIdentity(file)).publicKeyPem
      : readPublicKey(file);
    const writer = serializedIdentity(flags.msp, pem);
    let isAdded = false;
    const createChange = (config: ChannelConfig) => {
      const change = withWriter(config, writer);
      isAdded ||= change !== undefined;
      return change;
    };
    await withAccess(flags, async (access) => {
      if (created !== undefined) {
        // The order matters: a new key is created only if the change can succeed, and is on disk before a config lists it.
        await checkChange(access, createChange);
        await begin(true);
        await writeDurably(file, created.privateKeyPem, { mode: 0o600, isNew: true });
      }
      if (flags.new) console.log(`The new private key is in ${file}.`);
      await changeConfig(access, createChange);
    });
    console.log(`Writer ${fingerprintOf(pem)} ${isAdded ? 'was added' : 'is listed already'}.`);
    const mspFlag = flags.msp === clientMsp ? '' : ` --msp ${flags.msp}`;
    const channelFlag = flags.channel === undefined ? '' : ` --channel ${flags.channel}`;
    const keyName = flags.new ? file : '<its private key>';
    console.log(
      isCertificate(pem)
        ? `The client can submit transactions whose creator is ${flags.msp} with exactly this certificate.`
        : `The client can submit transactions: \`verbatim submit --key ${keyName}${mspFlag}${channelFlag}\`.`,
    );
  });

const add = addingCommand(
  'add',
  'let another client submit transactions, signed with its own key',
  'verbatim network writers add partner.pub',
  'verbatim network writers add --new shop.pem',
)
  .argument('<file>', "the client's public key or certificate in PEM")
  .option('--new', 'create a private key in this file first')
  // `--channel` may stand before the subcommand, too.
  .action((file, _, command) => addWriter(file, command.optsWithGlobals()));

const remove = channelCommand(
  'remove',
  'reject further transactions of a key; those in the chain remain',
  'verbatim network writers remove partner.pub',
  'verbatim network writers remove 4de8ac95',
)
  .argument('<writer>', 'file with its key or certificate, or 8 to 64 digits of its fingerprint')
  .option('--force', 'also remove the key of an orderer, or the last client')
  .action(async (name, _, command) => {
    const flags = command.optsWithGlobals();
    const prefix = readFingerprint(name);
    const words = `writers remove ${prefix} --channel ${flags.channel ?? ''}`;
    await runRepeatably<string>(networkHome(), words, (earlier, begin) =>
      withAccess(flags, async (access) => {
        const fingerprint = earlier ?? findFingerprint(await fetchConfig(access.urls), prefix);
        await begin(fingerprint);
        await changeConfig(access, (config) =>
          withoutKey(config, fingerprint, flags.force === true),
        );
        console.log(
          `Writer ${fingerprint} was removed: its transactions are rejected from now on.`,
        );
      }),
    );
  });

export const writersCommand = defineCommand(
  'writers',
  'list, add or remove the keys that may submit transactions',
  'verbatim network writers',
)
  .option('--json', 'print the list as JSON')
  .addOption(channelOption())
  .allowExcessArguments(false)
  .addCommand(add)
  .addCommand(remove)
  .action(async ({ json, ...flags }) => {
    const config = await readConfig(flags);
    requireOwnRules(config);
    const policy = config.settings.writers;
    if (json) printJson({ policy, writers: describeWriters(config) });
    else if (policy === 'anyone') console.log(anyoneWarning);
    else printWriters(config);
  });

export const allowCommand = addingCommand(
  'allow',
  'the same as `writers add`',
  'verbatim network allow partner.pem',
)
  .argument('<file>', "the client's public key, certificate or private key in PEM")
  .action(addWriter);
