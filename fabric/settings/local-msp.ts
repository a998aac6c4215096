/** Loads an identity from its MSP folder: the certificate in `signcerts`, and the key that belongs to it. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { identitySignerFromKey, nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { readMsp } from '../../ledger/fabric/msp/msp.ts';
import { inSetting, SettingsError } from '../../orderer/settings/settings-reader.ts';
import type { OrdererSigner } from '../../orderer/signing/orderer-signer.ts';
import { type KeyDevice, signerInDevice } from '../hsm/key-device.ts';
import { readMspFolder, readPemFiles } from './msp-folder.ts';

/** An identity whose key is in a file. */
export type LocalIdentity = {
  readonly mspId: string;
  /** PEM */
  readonly certificate: string;
  readonly signer: Signer;
  /** The key of `signer`, for the threads of the channels. */
  readonly privateKey: KeyObject;
};

/** The identity with which this orderer signs configs and blocks. It has no `privateKey` if that is in an HSM. */
export type OrdererIdentity = Pick<LocalIdentity, 'mspId' | 'certificate'> & {
  readonly signer: OrdererSigner;
  readonly privateKey?: KeyObject | undefined;
};

export type LocalMspSettings = {
  readonly id: string;
  readonly folder: string;
  /** Default: `keystore` in the folder. */
  readonly keystore?: string;
};

/**
 * Throws a `SettingsError` if the folder has no usable identity. `warnings`: why channels may refuse
 * the identity.
 */
export function loadLocalMsp({
  id,
  folder,
  keystore = join(folder, 'keystore'),
}: LocalMspSettings): { readonly identity: LocalIdentity; readonly warnings: readonly string[] } {
  const { certificate, warnings } = readOwnCertificate(id, folder);
  const privateKey = findPrivateKey(keystore, certificate);
  const signer = inSetting(`the key in ${keystore} cannot sign`, () =>
    identitySignerFromKey(privateKey),
  );
  const identity = { mspId: id, certificate: certificate.toString(), signer, privateKey };
  return { identity, warnings };
}

/** As `loadLocalMsp`, for a key in an HSM. It does not ask the HSM for that key. */
export function loadMspOfDevice(
  { id, folder }: LocalMspSettings,
  device: KeyDevice | undefined,
): { readonly identity: OrdererIdentity; readonly warnings: readonly string[] } {
  const { certificate, warnings } = readOwnCertificate(id, folder);
  const signer = inSetting(`the certificate in ${join(folder, 'signcerts')} cannot be used`, () =>
    signerInDevice(certificate, device),
  );
  return { identity: { mspId: id, certificate: certificate.toString(), signer }, warnings };
}

function readOwnCertificate(id: string, folder: string) {
  const config = readMspFolder(folder, id);
  const msp = inSetting(`MSP folder ${folder} is invalid`, () =>
    readMsp(nodeCrypto, config, 'v3.0'),
  );
  const signcerts = join(folder, 'signcerts');
  const [pem] = readPemFiles(signcerts);
  if (pem === undefined)
    throw new SettingsError(`no certificate found in ${signcerts}, or this user may not read it`);
  const member = msp.member(pem);
  if (member === undefined) {
    throw new SettingsError(
      `the certificate in ${signcerts} is malformed, or not issued by a certificate in cacerts or intermediatecerts`,
    );
  }
  const invalid = member.validate();
  const warnings = invalid === undefined ? [] : [`identity of this orderer is invalid: ${invalid}`];
  return { certificate: new X509Certificate(member.certificate), warnings };
}

/** The key may have any file name. PKCS #8 and SEC 1 are accepted. */
function findPrivateKey(keystore: string, certificate: X509Certificate): KeyObject {
  const found = readPemFiles(keystore)
    // A file may hold no key, or an encrypted one.
    .map((pem) => attempt(() => createPrivateKey(pem)))
    .find((key) => key !== undefined && certificate.checkPrivateKey(key));
  if (found !== undefined) return found;
  throw new SettingsError(
    `no private key in ${keystore} belongs to the certificate in signcerts, or this user may not read it`,
  );
}
