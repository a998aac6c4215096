/** Chooses the small files of a backup: never a member's key, and on request no secret at all. */
import { createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { parseBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import type { LedgerReader } from '../../ledger/store/ledger-reader.ts';
import { findOwnCard } from '../network/card-file.ts';
import { listKeptKeys } from './kept-keys.ts';
import { type LocalNetwork, type OrdererLocation, readLedgerFolder } from './location.ts';
import { basesOf, listSmallFiles } from './small-files.ts';

type SmallFile = { readonly path: string; readonly bytes: Buffer };

const publicNames =
  /(^|\/)(format|card|(orderer|clients|introduction|network|fabric-network)\.json|(orderer|config|core)\.yaml)$/;
const publicPem = /-----BEGIN (CERTIFICATE|PUBLIC KEY|X509 CRL)-----/;
/** The keys of the orderer, of its client and of TLS, and the tokens. */
const serverSecrets =
  /^((client\/|orderer\d+\/)?key\.pem(\.next|\.earlier)?|client\/token|orderers\.token|tls\/(ca|tls)\.key)$/;

/** `withheld`: the paths of the files that are left out only because they may be a member's key. */
export function chooseFiles(
  source: OrdererLocation & { readonly network?: LocalNetwork },
  listedKeys: readonly string[],
  withoutKeys: boolean,
) {
  const { kind, home, network } = source;
  const bases = basesOf(source, network);
  const folders = { ...bases, ...(kind === 'fabric' && { parent: readLedgerFolder(home) }) };
  const files = [...listSmallFiles(kind, bases), ...listKeptKeys(source, network)]
    .map((entry) => ({ ...entry, file: join(folders[entry.base]!, entry.path) }))
    .map((entry) => ({ ...entry, bytes: readFileSync(entry.file) }))
    .filter((entry) => !(withoutKeys && isSecret(entry)));
  const memberKeys = listedKeys.concat(attempt(() => findOwnCard(dirname(home)))?.memberKey ?? []);
  const withheld = files.filter((entry) => mayBeMemberKey(entry, memberKeys));
  return {
    taken: files.filter((entry) => !withheld.includes(entry)),
    withheld: [...new Set(withheld.map(({ file }) => file))],
  };
}

/** A file counts as secret unless it is known not to be, because keys and tokens have many forms. */
function isSecret({ path, bytes }: SmallFile): boolean {
  if (/\.(block|anchor)$/.test(path)) return false;
  const text = bytes.toString('latin1');
  return text.includes('PRIVATE KEY') || !(publicNames.test(path) || publicPem.test(text));
}

/** Any secret that a member's server does not need may be a former or future key of the member. */
function mayBeMemberKey(file: SmallFile, memberKeys: readonly string[]): boolean {
  if (!isSecret(file)) return false;
  if (memberKeys.length === 0) return /(^|\/)member\.pem$/.test(file.path);
  const pem = attempt(() => createPublicKey(file.bytes).export({ format: 'pem', type: 'spki' }));
  const isListed = memberKeys.some((key) => publicKeyId(key) === publicKeyId(String(pem)));
  return isListed || !serverSecrets.test(file.path);
}

/** The public keys of the members in the newest config of this ledger. */
export async function readMemberKeys({ block, height }: LedgerReader): Promise<string[]> {
  const { metadata = [] } = parseBlock(await block(height - 1)) ?? {};
  const configBlock = await block(parseCertificate(metadata)?.lastConfig ?? 0);
  return channelConfig(nodeCrypto, configBlock).consortium?.members.map(({ key }) => key) ?? [];
}
