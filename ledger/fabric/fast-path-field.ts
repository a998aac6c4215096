/**
 * The channel setting `fastPath` as a field of ConsensusType.metadata. It follows Fabric's own
 * options there, and Fabric's programs ignore it.
 */
import { concat, FieldReader, getUint, uintField } from '../protobuf.ts';

const fastPathField = 1012;
const fastPathOn = 1;

export const hasFastPath = (metadata: Uint8Array): boolean =>
  getUint(metadata, fastPathField) === fastPathOn;

/** The metadata with this value of the setting. The other fields keep their bytes. */
export function withFastPath(metadata: Uint8Array, fastPath: boolean): Uint8Array {
  const others: Uint8Array[] = [];
  const reader = new FieldReader(metadata);
  for (let start = 0; reader.number !== 0; reader.next()) {
    if (reader.number !== fastPathField) others.push(metadata.subarray(start, reader.at));
    start = reader.at;
  }
  return concat([...others, uintField(fastPathField, fastPath ? fastPathOn : 0)]);
}
