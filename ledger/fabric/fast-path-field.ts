/**
 * The channel setting `fastPath` as a field of ConsensusType.metadata. It follows Fabric's own
 * options there, and Fabric's programs ignore it.
 */
import { getUint, withUintField } from '../protobuf.ts';

export const fastPathField = 1012;
const fastPathOn = 1;

export const hasFastPath = (metadata: Uint8Array): boolean =>
  getUint(metadata, fastPathField) === fastPathOn;

/** The metadata with this value of the setting. The other fields keep their bytes. */
export function withFastPath(metadata: Uint8Array, fastPath: boolean): Uint8Array {
  return withUintField(metadata, fastPathField, fastPath ? fastPathOn : 0);
}
