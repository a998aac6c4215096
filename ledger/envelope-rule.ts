/** What an envelope is validated against, and the results. `envelope.ts` specifies the checks. */
import type { ChannelId } from './types.ts';

/** The result of validating an envelope, in the order of the checks. */
export const validationCodes = {
  valid: 0,
  /**
   * Not a canonical common.Envelope: unknown field, non-minimal varint, trailing bytes, empty
   * payload or signature.
   */
  badEnvelope: 1,
  /** Malformed payload, header, channel header or signature header. */
  badPayload: 2,
  /** The envelope is for another channel. */
  wrongChannel: 3,
  /** Larger than the channel's `envelopeBytesMax`. */
  tooLarge: 4,
  /** A type that clients may not submit (CONFIG, CONFIG_UPDATE, DELIVER_SEEK_INFO …). */
  wrongType: 5,
  /** The creator is not among the writers. */
  notAWriter: 6,
} as const;
export type ValidationCode = (typeof validationCodes)[keyof typeof validationCodes];

/** The channel's parameters for validating envelopes. Signatures are verified separately. */
export type EnvelopeRule = {
  readonly channel: ChannelId;
  readonly envelopeBytesMax: number;
  /** msp.SerializedIdentity of each writer; `'anyone'` if creators are not checked. */
  readonly writers: 'anyone' | readonly Uint8Array[];
  /**
   * common.Config of a channel under Fabric's rules. Its policies decide which creators may write;
   * they are evaluated with the signatures, and `writers` is `anyone`.
   */
  readonly fabricConfig?: Uint8Array | undefined;
};
