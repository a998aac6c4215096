/** The writers of a channel: their description, and the changes of their list. */
import { existsSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import { configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { type Creator, describeCreator } from '../../ledger/creator.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { parseSerializedIdentity, serializedIdentity } from '../../ledger/envelope.ts';
import { empty, equalBytes, fromUtf8 } from '../../ledger/protobuf.ts';
import type { ConfigChange } from '../../ledger/updates/update.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { identityOf, listedWriters } from '../network/create-network.ts';
import { keyFile, networkHome } from '../network/home.ts';

export type Writer = Creator & {
  /** The consenter that has this key; null for a client. */
  readonly orderer: number | null;
  /** Its public key or certificate in PEM. Envelopes must name exactly this text. */
  readonly identity: string;
};

export const fingerprintOf = (pem: string): string =>
  describeCreator(nodeCrypto.sha256, serializedIdentity('', pem)).fingerprint;

/** In the order of `config.writers`. */
export function describeWriters({ writers, consenters }: ChannelConfig): Writer[] {
  const orderers = new Map(consenters.map(({ id, identity }) => [fingerprintOf(identity), id]));
  return writers.map((writer) => {
    const creator = describeCreator(nodeCrypto.sha256, writer);
    const identity = fromUtf8(parseSerializedIdentity(writer)?.idBytes ?? empty);
    return { ...creator, orderer: orderers.get(creator.fingerprint) ?? null, identity };
  });
}

/** Throws a Failure if Fabric's policies decide which clients may write. */
export function requireOwnRules({ fabricConfig }: ChannelConfig): void {
  if (fabricConfig === undefined) return;
  throw new Failure(
    'failed',
    "The channel has Fabric's rules: its policy Writers decides which clients may submit, not a list of keys.",
  );
}

function requireList(config: ChannelConfig): void {
  requireOwnRules(config);
  if (config.settings.writers === 'listed') return;
  throw new Failure(
    'failed',
    `The channel accepts transactions of anyone already, and has no list of writers. \`verbatim ${config.consortium ? 'consortium propose' : 'network'} settings writers=listed\` starts one.`,
  );
}

/** Undefined if the writer is listed. `writer`: msp.SerializedIdentity. */
export function withWriter(config: ChannelConfig, writer: Uint8Array): ConfigChange | undefined {
  requireList(config);
  return includes(config.writers, writer) ? undefined : { writers: [...config.writers, writer] };
}

const includes = (list: readonly Uint8Array[], writer: Uint8Array): boolean =>
  list.some((listed) => equalBytes(listed, writer));

/** The one listed key whose fingerprint begins with `prefix`. Throws a Failure otherwise. */
export function findFingerprint(config: ChannelConfig, prefix: string): string {
  requireList(config);
  const fingerprints = new Set(describeWriters(config).map(({ fingerprint }) => fingerprint));
  const [found, other] = [...fingerprints].filter((fingerprint) => fingerprint.startsWith(prefix));
  if (other !== undefined) {
    throw new Failure('usage', `Several fingerprints begin with ${prefix}: give more digits.`);
  }
  if (found !== undefined) return found;
  throw new Failure(
    'failed',
    `No writer has the key ${prefix}. \`verbatim network writers\` lists them.`,
  );
}

/**
 * Removes every entry with this key: under another MSP id, or in a certificate, it could still write.
 * Undefined if there is none. Throws a Failure for an orderer or the last client, unless `isForced`.
 */
export function withoutKey(
  config: ChannelConfig,
  fingerprint: string,
  isForced: boolean,
): ConfigChange | undefined {
  requireList(config);
  const writers = describeWriters(config);
  const removed = writers.find((writer) => writer.fingerprint === fingerprint);
  if (removed === undefined) return undefined;
  const isKept = writers.map((writer) => writer.fingerprint !== fingerprint);
  const hasClient = writers.some(({ orderer }, index) => orderer === null && isKept[index]);
  if (!isForced && removed.orderer !== null) {
    throw new Failure(
      'failed',
      `This is the key of orderer ${removed.orderer}, which could not sign data for clients any more, and would remain a consenter. --force removes it from the writers; \`verbatim network remove ${removed.orderer}\` removes the orderer.`,
    );
  }
  if (!isForced && !hasClient) {
    throw new Failure(
      'failed',
      'This is the last writer that is not an orderer: no client could submit with a key of its own. Add another one first, or use --force.',
    );
  }
  return { writers: config.writers.filter((_, index) => isKept[index]) };
}

/**
 * The writers when `anyone` ends, and a sentence about their source: the last list, in which the
 * orderers that joined or left since are added or removed. Without one, those of a new network.
 */
export function writersAfterAnyone(config: VerifiedConfig): {
  readonly writers: readonly Uint8Array[];
  readonly note: string;
} {
  const { consenters } = config;
  const last = configsUpTo(config).findLast(({ settings }) => settings.writers === 'listed');
  const present = consenters.map(identityOf);
  if (last !== undefined) {
    const former = last.consenters.map(identityOf);
    const kept = last.writers.filter((each) => includes(present, each) || !includes(former, each));
    const joined = present.filter((each) => !includes(former, each) && !includes(kept, each));
    const note = `The writers are those of the last list (block ${last.block}), with the present orderers:`;
    return { writers: [...kept, ...joined], note };
  }
  const note =
    'The channel had no list of writers before. `verbatim network writers add` extends this one:';
  const clientKey = findClientKey(networkHome());
  return { writers: listedWriters(clientKey, consenters), note };
}

/** The public key of the network's client; undefined if this machine does not have it. */
export function findClientKey(home: string): string | undefined {
  const file = keyFile(home, 'client');
  return existsSync(file) ? loadIdentity(file).publicKeyPem : undefined;
}
