/** What the log says about the signer of a refused request, so that an operator can find its certificate. */

import { nodeCertificates } from '../../ledger/crypto/node.ts';
import { parsePem } from '../../ledger/fabric/msp/certificate-authorities.ts';
import { parseDeferringKey } from '../../ledger/fabric/x509/certificate.ts';
import { describeCertificate } from '../../ledger/fabric/x509/description.ts';
import { fromUtf8, getBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';

export type SignerDetails = Readonly<Record<string, string>>;

/** Fabric allows 249 characters. */
const mspIdBytesMax = 256;

/** `creator`: msp.SerializedIdentity, as the client has sent it. */
export function signerDetails(creator: Uint8Array): SignerDetails {
  const msp = fromUtf8(
    getBytes(creator, proto.SerializedIdentity.mspid).subarray(0, mspIdBytesMax),
  );
  const certificate = parsePem(
    nodeCertificates,
    getBytes(creator, proto.SerializedIdentity.idBytes),
    parseDeferringKey,
  );
  if (typeof certificate === 'string') return { msp, certificate: 'missing or malformed' };
  const { subject, issuer, serialNumber } = describeCertificate(certificate);
  return { msp, subject, issuer, serialNumber };
}
