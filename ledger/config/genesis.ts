/**
 * Creates block 0, which contains the channel config in the form that Fabric's tools produce. Equal
 * options give equal bytes.
 */

import { toHex } from '../../base/text.ts';
import { encodeBlock } from '../block.ts';
import { certificateMetadata, metadataValue } from '../certificate.ts';
import { portableCrypto } from '../crypto/portable.ts';
import { encodePayload, headerTypes } from '../envelope.ts';
import { bytesField, empty, messageField } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import type { EnvelopeOptions } from './approval.ts';
import { channelConfig } from './config.ts';
import { type ConfigContent, encodeConfig } from './encode-config.ts';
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

/** Block 0 with this common.Config. Fabric's tools give its channel header the `version` 1. */
export function encodeFirstBlock(
  { channel, timestampMs, nonce }: EnvelopeOptions,
  config: Uint8Array,
  version = 0,
): Uint8Array {
  const payload = encodePayload({
    type: headerTypes.config,
    version,
    channel,
    txId: toHex(portableCrypto.sha256(nonce)),
    timestampMs,
    creator: empty,
    nonce,
    data: messageField(proto.ConfigEnvelope.config, config),
  });
  // The envelope has no signature, because block 0 is trusted by its hash.
  const envelope = bytesField(proto.Envelope.payload, payload);
  const header = { number: 0, previousHash: empty, dataHash: portableCrypto.sha256(envelope) };
  const metadata = certificateMetadata(metadataValue(0, empty), [], 0);
  return encodeBlock({ header, data: [envelope], metadata });
}
