/** Loads an identity of Hyperledger Fabric, with which commands sign transactions. */
import { loadLocalMsp } from '../../fabric/settings/local-msp.ts';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';
import { Failure } from '../terminal/failure.ts';
import type { FabricIdentity } from './envelopes.ts';

/** `folder`: an MSP folder with `signcerts` and `keystore`. `msp`: the MSP id of its organisation. */
export function loadFabricIdentity(folder: string, msp: string): FabricIdentity {
  try {
    const { certificate, signer } = loadLocalMsp({ id: msp, folder }).identity;
    return { msp, certificate, signer };
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    throw new Failure('configuration', `--msp-folder: ${error.message}.`);
  }
}
