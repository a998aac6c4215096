/**
 * ACL entries of the scheme `sasl`, and those with IPv6 addresses. The rules of the state machine refuse
 * them, and released gateways follow these rules. So a gateway translates at its edge: the chain and the
 * tree have `sasl:kafka` as the ID `=sasl:kafka` of the scheme `x509`, and `ip:::1` as `=ip:::1`. No
 * certificate has such a subject, because a subject begins with the name of an attribute.
 */
import { JuteReader, JuteWriter, toBuffer } from '../../ledger/coordination/jute.ts';
import {
  type AclEntry,
  type Identity,
  opcodes,
  readAcl,
  readPartHeader,
  writeAcl,
} from '../wire/protocol.ts';
import { parseIpv6Range } from './ipv6.ts';
import { readOpcode, readWriteRequest, type WriteRequest } from './write-requests.ts';

const isTranslated = ({ scheme, id }: Identity): boolean =>
  scheme === 'sasl' || (scheme === 'ip' && parseIpv6Range(id) !== undefined);

const toStored = ({ scheme, id }: Identity): Identity => ({
  scheme: 'x509',
  id: `=${scheme}:${id}`,
});

/** What a stored identity stands for; undefined if it stands for itself. */
export function fromStored(stored: Identity): Identity | undefined {
  const [prefix = '', scheme] = (stored.scheme === 'x509' && /^=(sasl|ip):/.exec(stored.id)) || [];
  return scheme === undefined ? undefined : { scheme, id: stored.id.slice(prefix.length) };
}

/**
 * The identities of a client that has proved this name. The first one matches the ACLs that an import
 * of version 0.2 has stored without a translation.
 */
export const saslIdentities = (name: string): Identity[] => [
  { scheme: 'sasl', id: name },
  toStored({ scheme: 'sasl', id: name }),
];

export const toStoredAcl = (acl: readonly AclEntry[]): AclEntry[] =>
  acl.map((entry) => (isTranslated(entry) ? { ...entry, ...toStored(entry) } : entry));

export const toClientAcl = (acl: readonly AclEntry[]): AclEntry[] =>
  acl.map((entry) => ({ ...entry, ...fromStored(entry) }));

const encodedSchemes = ['sasl', 'ip'].map((scheme) => new JuteWriter().text(scheme).finish());

/** `request`: opcode and body. One that is malformed stays malformed. */
export function toStoredRequest(request: Uint8Array): Uint8Array {
  // The most frequent write has no ACL, and its data need not be searched.
  if (new JuteReader(request).int() === opcodes.setData) return request;
  if (!encodedSchemes.some((scheme) => toBuffer(request).includes(scheme))) return request;
  return replaceAcls(request, toStoredAcl);
}

/** A result above `bytesMax` is cut off after its opcode, which makes it malformed. */
export function replaceAcls(
  request: Uint8Array,
  replace: (acl: readonly AclEntry[]) => readonly AclEntry[],
  bytesMax = Number.POSITIVE_INFINITY,
): Uint8Array {
  const writer = new JuteWriter(request.length + 64);
  let copied = 0;
  for (const { aclAt } of readWrites(request)) {
    if (aclAt === undefined) continue;
    const reader = new JuteReader(request.subarray(aclAt));
    writeAcl(writer.raw(request.subarray(copied, aclAt)), replace(readAcl(reader)));
    copied = request.length - reader.remaining;
    if (writer.length > bytesMax) return request.subarray(0, readOpcode(request).bodyAt);
  }
  return writer.raw(request.subarray(copied)).finish();
}

/** `aclAt`: where its ACL begins in the request, if it has one. */
type LocatedWrite = { readonly write: WriteRequest; readonly aclAt: number | undefined };

/** The writes of a request, up to its first malformed part. */
export function* readWrites(request: Uint8Array): Generator<LocatedWrite> {
  const { opcode, bodyAt } = readOpcode(request);
  const reader = new JuteReader(request.subarray(bodyAt));
  const nextPart = () => (opcode === opcodes.multi ? readPartHeader(reader) : undefined);
  let part = opcode === opcodes.multi ? nextPart() : opcode;
  for (; part !== undefined; part = nextPart()) {
    const fields = new JuteReader(request.subarray(request.length - reader.remaining));
    const write = readWriteRequest(part, reader);
    if (write === undefined || !reader.isValid) return;
    fields.buffer(); // the path
    if (write.kind === 'create') fields.buffer(); // the data
    yield { write, aclAt: 'acl' in write ? request.length - fields.remaining : undefined };
  }
}
