/**
 * The file with which an application reads from the orderers of all members of a consortium. It has a private key, the
 * signature with which one member lets that key read, and an anchor, which names the orderers and their keys. The
 * application only proves the key, so no orderer gets anything that it could use at another one.
 */
import { AddressGuard } from '../base/address-guard.ts';
import { armor, unarmor } from '../base/armor.ts';
import { nodeCrypto } from '../ledger/crypto/node.ts';
import { encodeList, splitList } from '../ledger/envelope.ts';
import { fromUtf8, toUtf8 } from '../ledger/protobuf.ts';
import { publicKeyId } from '../ledger/public-key.ts';
import { anchorBytesMax } from '../ledger/verify/anchor.ts';
import { rootOf } from './light/configs.ts';
import type { ClientOptions } from './options.ts';
import { createKeyFetch, createKeyIdentity } from './transport/key-connection.ts';

export type PassContent = {
  /** The name of the member that has signed. */
  readonly member: string;
  /** In RFC 3339. It is only for the error message, because the orderers go by `signed`. */
  readonly expires: string;
  /** PEM. */
  readonly privateKey: string;
  /** What the orderers are shown: the terms that the member has signed for the key, and that signature. */
  readonly signed: Uint8Array;
  readonly anchor: Uint8Array;
};

export const passBytesMax = anchorBytesMax + (1 << 16);

export const formatPass = ({ member, expires, privateKey, signed, anchor }: PassContent): string =>
  armor('PASS', encodeList([...[member, expires, privateKey].map(toUtf8), signed, anchor]));

/** `orderers` has the credentials by URL, and begins with the member's own. Throws if the pass is damaged or has expired. */
export function parsePass(file: string | Uint8Array, nowMs = Date.now()) {
  const blocks = unarmor(file, 'PASS', passBytesMax);
  if (typeof blocks === 'string') throw new TypeError(blocks);
  const parts = blocks.length === 1 ? splitList(blocks[0]!) : undefined;
  if (parts?.length !== 5) throw new TypeError('the file must have one pass of this version');
  const [member, expires = '', privateKey = ''] = parts.slice(0, 3).map(fromUtf8);
  const [signed, anchor] = parts.slice(3) as [Uint8Array, Uint8Array];
  if (Date.parse(expires) < nowMs)
    throw new TypeError(`the pass has expired at ${expires}, so ask ${member} for a new one`);
  const config = rootOf(nodeCrypto, anchor);
  const ownId = config.consortium?.members.find(({ name }) => name === member)?.orderer;
  const listed = config.consenters
    .flatMap(({ id, identity, addresses }) =>
      addresses ? { id, identity, url: addresses.api } : [],
    )
    .sort((a, b) => Number(b.id === ownId) - Number(a.id === ownId));
  if (listed[0] === undefined) throw new TypeError('the trust anchor of the pass has no addresses');
  const guard = new AddressGuard(new URL(listed[0].url).hostname.replace(/^\[|\]$/g, ''));
  const credentials = { identity: createKeyIdentity(privateKey, signed), guard };
  const orderers = new Map(
    listed.map(({ url, identity }) => [url, { ...credentials, serverKey: publicKeyId(identity) }]),
  );
  return { anchor, config, credentials, orderers, member };
}

/** The options of a `Client` that verifies, from the content of a file of `verbatim get pass`. Throws a TypeError if that has expired. */
export function readPass(file: string | Uint8Array): ClientOptions {
  const { anchor, config, orderers, member } = parsePass(file);
  const fetches = [...orderers].map(([url, each]) => [url, { fetch: createKeyFetch(each) }]);
  return {
    orderers: [...orderers.keys()],
    channel: config.channel,
    msp: member,
    trust: { crypto: nodeCrypto, genesis: anchor },
    credentials: Object.fromEntries(fetches),
  };
}
