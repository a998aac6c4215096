/**
 * Taking over a channel from Fabric's own orderers. It is in maintenance mode meanwhile, and the last
 * block that they order is a config block: all consenters continue from it.
 */

import { parseBlock } from '../../ledger/block.ts';
import { parseCertificate, parseConsenterMetadata } from '../../ledger/certificate.ts';
import { isOwnBlock } from '../../ledger/config/config.ts';
import { consentersMax } from '../../ledger/config/membership.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import type { Store } from '../../ledger/store-interface.ts';
import type { Epoch } from '../../orderer/epoch/epoch.ts';

/** Earlier versions could give block 1 the time 0, with which it looks like a block of Fabric's. */
function hasTimeZero(bytes: Uint8Array): boolean {
  const certificate = parseCertificate(parseBlock(bytes)?.metadata ?? []);
  return (
    certificate !== undefined && parseConsenterMetadata(certificate.consenterMetadata)?.timeMs === 0
  );
}

/** Why this orderer only follows under a config; undefined if it may order. */
export async function findStandbyCause(
  { config, configBlock }: Pick<Epoch, 'config' | 'configBlock'>,
  store: Pick<Store, 'height' | 'block'>,
): Promise<string | undefined> {
  const { block: number, consenters } = config;
  if (consenters.length === 0) return `the config has more than ${consentersMax} consenters`;
  if (number === 0 || isOwnBlock(configBlock)) return undefined;
  const { consensus, faultModelError } = fabricConfigOfBlock(fastestCrypto, configBlock);
  if (faultModelError !== undefined) return faultModelError;
  const mayBeOwn = number === 1 && consensus.type === 'BFT' && hasTimeZero(configBlock);
  if (consensus.state !== 'maintenance' && !mayBeOwn)
    return `other orderers ordered config block ${number}, and the channel is not in maintenance mode`;
  if (store.height <= number + 1) return undefined;
  const next = await store.block(number + 1);
  if (next.kind !== 'block' || isOwnBlock(next.bytes)) return undefined;
  return `other orderers ordered block ${number + 1} after the config: they must order another config update`;
}
