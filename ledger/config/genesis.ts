/**
 * Creates block 0, which contains the channel config in the form that Fabric's tools produce. Equal
 * options give equal bytes.
 */

import { portableCrypto } from '../crypto/portable.ts';
import type { EnvelopeOptions } from './approval.ts';
import { channelConfig } from './config.ts';
import { type ConfigContent, encodeConfig } from './encode-config.ts';
import { encodeFirstBlock } from './first-block.ts';
import { type ChannelSettings, completeSettings } from './settings.ts';

/** The `nonce` gives two channels with the same name different chains. */
export type GenesisOptions = EnvelopeOptions &
  Pick<ConfigContent, 'consenters' | 'administrators' | 'spares'> & {
    /** msp.SerializedIdentity of each writer. */
    readonly writers: 'anyone' | readonly Uint8Array[];
    readonly settings?: Partial<Omit<ChannelSettings, 'writers'>>;
  };

/** Creates the bytes of block 0. Throws an Error if the options do not make a valid config. */
export function makeGenesis(options: GenesisOptions): Uint8Array {
  const { writers, settings, ...others } = options;
  const config = encodeConfig({
    ...others,
    sequence: 0,
    writers: writers === 'anyone' ? [] : writers,
    settings: {
      ...completeSettings(settings ?? {}),
      writers: writers === 'anyone' ? 'anyone' : 'listed',
    },
  });
  const block = encodeFirstBlock(options, config);
  channelConfig(portableCrypto, block);
  return block;
}
