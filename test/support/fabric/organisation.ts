/** Organisations, their identities, and channel configs with policies that name them. */
import { X509Certificate } from 'node:crypto';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { parseSerializedIdentity, serializedIdentity } from '../../../ledger/envelope.ts';
import type { FabricConfig } from '../../../ledger/fabric/config.ts';
import type { Identity, SignedData } from '../../../ledger/fabric/msp/msp.ts';
import { fromUtf8, toUtf8 } from '../../../ledger/protobuf.ts';
import { type CertificateRequest, TestAuthority, type TestCertificate } from './certificates.ts';
import { mspConfig, usualNodeOus } from './msp-config.ts';

export type TestIdentity = TestCertificate & {
  readonly mspId: string;
  /** msp.SerializedIdentity */
  readonly serialized: Uint8Array;
};

export class TestOrganisation {
  readonly mspId: string;
  readonly isOrderer: boolean;
  readonly authority: TestAuthority;
  readonly tlsAuthority: TestAuthority;

  constructor(mspId: string, isOrderer = false) {
    this.mspId = mspId;
    this.isOrderer = isOrderer;
    this.authority = new TestAuthority(`ca.${mspId}`);
    this.tlsAuthority = new TestAuthority(`tlsca.${mspId}`);
  }

  /** msp.MSPConfig, with NodeOUs. */
  get msp(): Uint8Array {
    return mspConfig({
      name: this.mspId,
      roots: [this.authority.certificate],
      tlsRoots: [this.tlsAuthority.certificate],
      nodeOus: usualNodeOus,
    });
  }

  identity(name: string, request: Omit<CertificateRequest, 'name'> = {}): TestIdentity {
    const issued = this.authority.issue({ name, ...request });
    const serialized = serializedIdentity(this.mspId, issued.certificate);
    return { ...issued, mspId: this.mspId, serialized };
  }
}

/**
 * A config without an encoding. The policies `Readers` and `Writers` are satisfied by one valid
 * signature of any organisation, those of `/Channel/Orderer` by one of an orderer organisation.
 */
export function memoryConfig(
  organisations: readonly TestOrganisation[],
  changes: Partial<FabricConfig> = {},
): FabricConfig {
  const identities = new Map<string, Identity | undefined>();
  const identify = (bytes: Uint8Array): Identity | undefined => {
    const key = Buffer.from(bytes).toString('base64');
    if (!identities.has(key)) identities.set(key, readIdentity(organisations, bytes));
    return identities.get(key);
  };
  const msps = organisations.map(({ mspId, tlsAuthority }) => ({
    id: mspId,
    tlsRoots: [toUtf8(tlsAuthority.certificate)],
    tlsIntermediates: [],
  }));
  return {
    channel: 'mychannel',
    sequence: 0,
    bytes: new Uint8Array(0),
    msps: { msps, identity: identify } as unknown as FabricConfig['msps'],
    capabilities: { channel: new Set(['V3_0']), orderer: new Set(['V2_0']) },
    consensus: { type: 'BFT', state: 'normal', metadata: new Uint8Array(0) },
    batchSize: { maxMessageCount: 500, absoluteMaxBytes: 10 << 20, preferredMaxBytes: 2 << 20 },
    batchTimeoutMs: 2000,
    consenters: [],
    ordererEndpoints: [],
    tlsRoots: msps.flatMap(({ tlsRoots }) => tlsRoots),
    policies: { find: () => ({}) } as unknown as FabricConfig['policies'],
    evaluate(policy: string, signed: readonly SignedData[]) {
      const name = policy.split('/').at(-1);
      const isSatisfied = signed.some(({ data, identity: bytes, signature }) => {
        const signer = identify(bytes);
        const isMember = organisations.some(
          ({ mspId, isOrderer }) =>
            mspId === signer?.mspId && (isOrderer || !policy.startsWith('/Channel/Orderer/')),
        );
        return isMember && signer?.key.verify(data, signature);
      });
      return isSatisfied
        ? undefined
        : `implicit policy evaluation failed - 0 sub-policies were satisfied, but this policy requires 1 of the '${name}' sub-policies to be satisfied`;
    },
    ...changes,
  } as FabricConfig;
}

function readIdentity(
  organisations: readonly TestOrganisation[],
  bytes: Uint8Array,
): Identity | undefined {
  const { mspId = '', idBytes = new Uint8Array(0) } = parseSerializedIdentity(bytes) ?? {};
  const organisation = organisations.find((each) => each.mspId === mspId);
  const key = nodeCrypto.publicKey(idBytes);
  if (organisation === undefined || key === undefined) return undefined;
  const certificate = new X509Certificate(fromUtf8(idBytes));
  const issuer = new X509Certificate(organisation.authority.certificate);
  if (!certificate.verify(issuer.publicKey)) return undefined;
  return {
    mspId,
    certificate: certificate.raw,
    key,
    notAfterMs: Date.parse(certificate.validTo),
    validate: () => undefined,
    satisfies: () => true,
  };
}
