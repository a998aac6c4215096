/** The section `General.BCCSP`, which says whether the key of the orderer's identity is in a file or in an HSM. */
import type { TokenSettings } from '../hsm/sessions.ts';
import type { SettingsFile } from './settings-file.ts';

const section = 'General.BCCSP.PKCS11';

/**
 * Undefined if the key is a file. `Hash`, `Security`, `SoftwareVerify` and `Immutable` are not read: in Fabric they
 * concern new keys and verification, and this orderer uses the HSM for neither.
 */
export function readToken(file: SettingsFile): TokenSettings | undefined {
  const provider = file.text('General.BCCSP.Default', 'SW');
  if (provider === 'SW') return undefined;
  if (provider !== 'PKCS11')
    throw file.error(`General.BCCSP.Default must be SW or PKCS11, not "${provider}"`);
  const required = (name: string, value = file.text(`${section}.${name}`)): string => {
    if (value !== '') return value;
    throw file.error(`${section}.${name} must be set if General.BCCSP.Default is PKCS11`);
  };
  const keyIds = file.records(`${section}.KeyIds`, ['SKI', 'ID']);
  return {
    library: required('Library'),
    label: required('Label'),
    pin: required('Pin', file.secret(`${section}.Pin`)),
    keyIds: new Map(keyIds.map(({ SKI, ID }) => [SKI.toLowerCase(), ID])),
    altId: file.text(`${section}.AltID`),
  };
}
