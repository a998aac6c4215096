/**
 * Makes a whole config from an agreed part. No check here may depend on an own part, or its member would have a veto.
 *
 * So addresses may repeat, an orderer's key signs the name of its member, and size limits assume the largest own
 * parts.
 */

import type { NextConfig } from '../config/config.ts';
import { hashBytes, listedChannelsMax, ordererMspOf } from '../config/consortium.ts';
import type { ConfigContent } from '../config/encode-config.ts';
import { findSettingsHazard } from '../config/transition.ts';
import { parseSerializedIdentity } from '../envelope.ts';
import { type Agreed, joinParts } from './agreed-part.ts';

/** `current` has the own parts of the seats without a card. Throws an Error if the agreed part cannot be used. */
export function agreedConfig(
  agreed: Agreed,
  revision: Uint8Array,
  current: NextConfig | undefined,
): Omit<ConfigContent, 'sequence'> {
  const { seats, settings, channels } = agreed;
  const hazard = findSettingsHazard(settings, current?.settings);
  if (hazard !== undefined) throw new Error(hazard);
  const bytesMin = updateBytesMax(agreed);
  if (settings.envelopeBytesMax < bytesMin)
    throw new Error(`envelopeBytesMax must be at least ${bytesMin} for the next config update`);
  const members = seats.flatMap(({ orderer, member }) =>
    member ? { ...member, orderer, ownChanges: 0 } : [],
  );
  if (members.length === 0) {
    if (current === undefined || current.consortium !== undefined || channels.length > 0)
      throw new Error('each orderer of a consortium needs a member');
    return { ...current, ...joinParts(agreed, current), settings };
  }
  // Such a writer would stay when the orderer has left or has changed its key.
  if (
    agreed.writers.some((writer) =>
      parseSerializedIdentity(writer)?.mspId.endsWith(ordererMspOf('')),
    )
  )
    throw new Error(`only orderers may write under a name that ends with ${ordererMspOf('')}`);
  return {
    ...joinParts(agreed, current),
    settings,
    administrators: [],
    consortium: { members, channels, revision },
  };
}

/** A seat with the longest card, its entries in the config, and its approvals, with room for further seats. */
const seatBytesMax = 8 * 1024;
/** Tags and lengths around an entry of a list. */
const framingBytes = 16;

/** The size of an update with this agreed part, whatever the own parts are. An entry occurs up to four times in it. */
function updateBytesMax({ seats, writers, channels }: Agreed): number {
  const entries = [
    ...writers.map(({ length }) => length),
    ...channels.map(({ name }) => name.length + hashBytes),
  ];
  const entryBytes = entries.reduce((sum, bytes) => sum + bytes + framingBytes, 0);
  const hiddenPartsBytes = listedChannelsMax * (hashBytes + framingBytes);
  return seats.length * seatBytesMax + 4 * entryBytes + hiddenPartsBytes;
}
