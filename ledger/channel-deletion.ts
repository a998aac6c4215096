/**
 * What the administrator signs to have an orderer delete a channel at once. It names the network and the
 * orderer, because a faulty orderer can pass off the challenge of another one as its own.
 */
import { toUtf8 } from './protobuf.ts';

export type Deletion = {
  /** The hash of block 0 of the first channel, in hex. */
  readonly network: string;
  readonly orderer: number;
  readonly channel: string;
  /** The orderer draws a new one at each start, and whenever it joins or leaves a channel. */
  readonly challenge: string;
};

export const deletionMessage = ({ network, orderer, channel, challenge }: Deletion): Uint8Array =>
  toUtf8(`verbatim/channel-deletion/1 ${network} ${orderer} ${channel} ${challenge}`);
