/** Creates X.509 certificates and revocation lists with real keys, valid ones and others. */
import { createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { toBase64 } from '../../../base/text.ts';
import { isHighS, toLowSignature } from '../../../ledger/crypto/strict-ecdsa.ts';
import type { Curve } from '../../../ledger/crypto-interface.ts';
import { constructedTag, contextTag, encodeElement, tags } from '../../../ledger/der.ts';
import { toUtf8 } from '../../../ledger/protobuf.ts';

export type KeyKind = 'ed25519' | 'rsa' | 'secp256k1' | Curve;

const curveNames = {
  secp256k1: 'secp256k1',
  p224: 'secp224r1',
  p256: 'prime256v1',
  p384: 'secp384r1',
  p521: 'secp521r1',
} as const;

export function generateKey(kind: KeyKind = 'p256'): KeyObject {
  if (kind === 'ed25519') return generateKeyPairSync('ed25519').privateKey;
  if (kind === 'rsa') return generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
  return generateKeyPairSync('ec', { namedCurve: curveNames[kind] }).privateKey;
}

const sequence = (...parts: readonly Uint8Array[]) => encodeElement(tags.sequence, ...parts);
const octets = (...parts: readonly Uint8Array[]) => encodeElement(tags.octetString, ...parts);
const bits = (bytes: Uint8Array) => encodeElement(tags.bitString, Uint8Array.of(0), bytes);

/** A non-negative integer. */
export function integer(value: bigint | number): Uint8Array {
  const hex = value.toString(16);
  const bytes = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
  return encodeElement(
    tags.integer,
    Uint8Array.of(...((bytes[0] as number) > 127 ? [0] : [])),
    bytes,
  );
}

export function objectIdentifier(id: string): Uint8Array {
  const [first = 0, second = 0, ...others] = id.split('.').map(Number);
  const base128 = (value: number): number[] =>
    value < 128
      ? [value]
      : [...base128(Math.floor(value / 128)).map((digit) => digit | 128), value % 128];
  return encodeElement(
    tags.objectIdentifier,
    Uint8Array.from([first * 40 + second, ...others].flatMap(base128)),
  );
}

/** Attributes by their object identifiers: 2.5.4.3 is the common name, 2.5.4.11 a unit. */
export type Attribute = readonly [id: string, value: string];

export function name(attributes: readonly Attribute[], tag: number = tags.utf8String): Uint8Array {
  const sets = attributes.map(([id, value]) =>
    encodeElement(tags.set, sequence(objectIdentifier(id), encodeElement(tag, toUtf8(value)))),
  );
  return sequence(...sets);
}

export function extension(id: string, value: Uint8Array, isCritical = false): Uint8Array {
  const critical = isCritical ? [encodeElement(tags.boolean, Uint8Array.of(0xff))] : [];
  return sequence(objectIdentifier(id), ...critical, octets(value));
}

export const extensions = {
  basicConstraints: (isCa: boolean, pathLength?: number) =>
    extension(
      '2.5.29.19',
      sequence(
        ...(isCa ? [encodeElement(tags.boolean, Uint8Array.of(0xff))] : []),
        ...(pathLength === undefined ? [] : [integer(pathLength)]),
      ),
      true,
    ),
  /** Bits by their number: 0 digitalSignature, 5 keyCertSign, 6 cRLSign. */
  keyUsage: (...usages: readonly number[]) => {
    const byte = usages.reduce((sum, bit) => sum | (0x80 >> bit), 0);
    const unused = usages.length === 0 ? 0 : 7 - Math.max(...usages);
    return extension('2.5.29.15', encodeElement(tags.bitString, Uint8Array.of(unused, byte)), true);
  },
  extendedKeyUsage: (...ids: readonly string[]) =>
    extension('2.5.29.37', sequence(...ids.map(objectIdentifier))),
  subjectKeyId: (id: Uint8Array) => extension('2.5.29.14', octets(id)),
  authorityKeyId: (id: Uint8Array) =>
    extension('2.5.29.35', sequence(encodeElement(contextTag(0), id))),
  /** General names by their tag: 1 mail address, 2 host, 6 URI, 7 IP address. */
  alternativeNames: (...names: readonly (readonly [tag: number, value: string | Uint8Array])[]) =>
    extension(
      '2.5.29.17',
      sequence(
        ...names.map(([tag, value]) =>
          encodeElement(contextTag(tag), typeof value === 'string' ? toUtf8(value) : value),
        ),
      ),
    ),
  nameConstraints: (
    permitted: readonly (readonly [tag: number, value: string | Uint8Array])[],
    excluded: readonly (readonly [tag: number, value: string | Uint8Array])[] = [],
  ) => {
    const trees = [permitted, excluded].map((names, number) =>
      names.length === 0
        ? new Uint8Array(0)
        : encodeElement(
            constructedTag(number),
            ...names.map(([tag, value]) =>
              sequence(
                encodeElement(contextTag(tag), typeof value === 'string' ? toUtf8(value) : value),
              ),
            ),
          ),
    );
    return extension('2.5.29.30', sequence(...trees), true);
  },
};

/** A certificate with its private key, which can issue others. */
export type Issued = {
  readonly der: Uint8Array;
  readonly pem: string;
  readonly key: KeyObject;
  readonly subject: Uint8Array;
  readonly keyId: Uint8Array;
};

export type CertificateOptions = {
  readonly commonName?: string;
  readonly units?: readonly string[];
  /** Instead of `commonName` and `units`. */
  readonly subject?: Uint8Array;
  /** Without one, the certificate signs itself. */
  readonly issuer?: Issued;
  readonly key?: KeyObject;
  readonly serial?: bigint | number;
  /** UTCTime, `YYMMDDhhmmssZ`. */
  readonly notBefore?: string;
  readonly notAfter?: string;
  readonly isCa?: boolean;
  readonly pathLength?: number;
  /** Added to those of an authority, or of another certificate. */
  readonly extensions?: readonly Uint8Array[];
  /** Instead of all others. */
  readonly onlyExtensions?: readonly Uint8Array[];
  readonly version?: number;
  readonly hash?: Hash;
  /** True for a high s in the signature, false for a low one. */
  readonly hasHighS?: boolean;
};

export type Hash = 'sha1' | 'sha256' | 'sha384' | 'sha512';

const ecdsaIds = {
  sha1: '1.2.840.10045.4.1',
  sha256: '1.2.840.10045.4.3.2',
  sha384: '1.2.840.10045.4.3.3',
  sha512: '1.2.840.10045.4.3.4',
};
const rsaIds = {
  sha1: '1.2.840.113549.1.1.5',
  sha256: '1.2.840.113549.1.1.11',
  sha384: '1.2.840.113549.1.1.12',
  sha512: '1.2.840.113549.1.1.13',
};
const curvesByName: Readonly<Record<string, Curve>> = {
  secp224r1: 'p224',
  prime256v1: 'p256',
  secp384r1: 'p384',
  secp521r1: 'p521',
};

let serials = 1000;
/** Authorities have keys of their own. */
const memberKey = generateKey();

export function issue(options: CertificateOptions = {}): Issued {
  const { issuer, hash = 'sha256', isCa = false } = options;
  const key = options.key ?? (isCa ? generateKey() : memberKey);
  const publicKey = createPublicKey(key).export({ format: 'der', type: 'spki' });
  const subject =
    options.subject ??
    name([
      ...(options.units ?? []).map((unit) => ['2.5.4.11', unit] as const),
      ['2.5.4.3', options.commonName ?? (isCa ? 'ca' : 'member')],
    ]);
  const keyId = publicKey.subarray(-20);
  const signingKey = issuer?.key ?? key;
  const usual = [
    extensions.basicConstraints(isCa, options.pathLength),
    extensions.keyUsage(isCa ? 5 : 0),
    ...(isCa ? [extensions.subjectKeyId(keyId)] : []),
    ...(issuer ? [extensions.authorityKeyId(issuer.keyId)] : []),
  ];
  const all = options.onlyExtensions ?? [...usual, ...(options.extensions ?? [])];
  const algorithm = signatureAlgorithm(signingKey, hash);
  const version = options.version ?? 3;
  const time = (text: string) => encodeElement(tags.utcTime, toUtf8(text));
  const signedPart = sequence(
    ...(version === 1 ? [] : [encodeElement(constructedTag(0), integer(version - 1))]),
    integer(options.serial ?? serials++),
    algorithm,
    issuer?.subject ?? subject,
    sequence(time(options.notBefore ?? '250101000000Z'), time(options.notAfter ?? '450101000000Z')),
    subject,
    publicKey,
    ...(all.length > 0 ? [encodeElement(constructedTag(3), sequence(...all))] : []),
  );
  const signature = signWith(signingKey, hash, signedPart, options.hasHighS ?? false);
  const der = sequence(signedPart, algorithm, bits(signature));
  return { der, pem: toPem(der), key, subject, keyId };
}

export function toPem(der: Uint8Array, type = 'CERTIFICATE'): string {
  const lines = toBase64(der).match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${type}-----\n${lines.join('\n')}\n-----END ${type}-----\n`;
}

function signatureAlgorithm({ asymmetricKeyType }: KeyObject, hash: Hash): Uint8Array {
  if (asymmetricKeyType === 'ed25519') return sequence(objectIdentifier('1.3.101.112'));
  if (asymmetricKeyType === 'ec') return sequence(objectIdentifier(ecdsaIds[hash]));
  return sequence(objectIdentifier(rsaIds[hash]), encodeElement(0x05));
}

function signWith(key: KeyObject, hash: Hash, message: Uint8Array, hasHighS: boolean): Uint8Array {
  if (key.asymmetricKeyType !== 'ec')
    return sign(key.asymmetricKeyType === 'ed25519' ? null : hash, message, key);
  const curve = curvesByName[key.asymmetricKeyDetails?.namedCurve ?? ''];
  if (curve === undefined) return sign(hash, message, key);
  for (;;) {
    const compact = sign(hash, message, { key, dsaEncoding: 'ieee-p1363' });
    if (!hasHighS) return toLowSignature(curve, compact);
    if (!isHighS(curve, compact)) continue;
    const half = compact.length / 2;
    const [r, s] = [compact.subarray(0, half), compact.subarray(half)];
    return sequence(...[r, s].map((part) => integer(BigInt(`0x${part.toString('hex')}`))));
  }
}

export type RevocationOptions = {
  readonly issuer: Issued;
  readonly serials: readonly (bigint | number)[];
  /** Signs instead of the issuer. */
  readonly signer?: Issued;
  readonly hasKeyId?: boolean;
  readonly hash?: Hash;
  readonly hasHighS?: boolean;
};

/** A certificate revocation list in DER. */
export function revoke(options: RevocationOptions): Uint8Array {
  const { issuer, hash = 'sha256', hasKeyId = true, hasHighS = false } = options;
  const { key } = options.signer ?? issuer;
  const time = encodeElement(tags.utcTime, toUtf8('260101000000Z'));
  const algorithm = signatureAlgorithm(key, hash);
  const revoked = options.serials.map((serial) => sequence(integer(serial), time));
  const signedPart = sequence(
    integer(1),
    algorithm,
    issuer.subject,
    time,
    time,
    ...(revoked.length > 0 ? [sequence(...revoked)] : []),
    encodeElement(
      constructedTag(0),
      sequence(...(hasKeyId ? [extensions.authorityKeyId(issuer.keyId)] : [])),
    ),
  );
  return sequence(signedPart, algorithm, bits(signWith(key, hash, signedPart, hasHighS)));
}
