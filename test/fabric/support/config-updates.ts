/** Config updates for the channel `mychannel`. */

import { signConfigUpdate } from '../../../cli/fabric/config-update.ts';
import type { LocalIdentity } from '../../../fabric/settings/local-msp.ts';
import type { FabricConfig } from '../../../ledger/fabric/config.ts';
import { encodeGroup, parseConfig } from '../../../ledger/fabric/config-tree.ts';
import { concat, messageField, textField } from '../../../ledger/protobuf.ts';
import { changed, value } from '../../ledger/fabric/test-channel.ts';
import { computeUpdate } from '../../ledger/fabric/test-update.ts';

/** A signed update that sets one value of the config. */
export function createUpdate(
  config: FabricConfig,
  administrator: LocalIdentity,
  path: string,
  bytes: Uint8Array,
): Uint8Array {
  const { channelGroup } = parseConfig(config.bytes);
  const sets = computeUpdate(channelGroup, changed(channelGroup, path, value(bytes)));
  const update = concat([
    textField(1, 'mychannel'),
    messageField(2, encodeGroup(sets.readSet)),
    messageField(3, encodeGroup(sets.writeSet)),
  ]);
  return signConfigUpdate('mychannel', update, [administrator]);
}
