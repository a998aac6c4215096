/** The settings that both sides of an HTTP/2 connection send (RFC 9113, section 6.5). */
import {
  encodeFrameHeader,
  errorCodes,
  type Fault,
  frameTypes,
  protocolFault,
  windowBytesMax,
} from './frames.ts';

export const settingNumbers = {
  headerTableBytes: 1,
  enablePush: 2,
  concurrentStreamsMax: 3,
  initialWindow: 4,
  frameBytesMax: 5,
  headerListBytesMax: 6,
} as const;

const settingBytes = 6;
const frameBytesRange = { min: 16_384, max: 16_777_215 };

export function encodeSettings(settings: readonly (readonly [number, number])[]): Buffer {
  const payload = Buffer.alloc(settings.length * settingBytes);
  settings.forEach(([number, value], index) => {
    payload.writeUInt16BE(number, index * settingBytes);
    payload.writeUInt32BE(value, index * settingBytes + 2);
  });
  return Buffer.concat([encodeFrameHeader(frameTypes.settings, 0, 0, payload.length), payload]);
}

/** The last value of a repeated setting counts, and each must be valid. */
export function readSettings(payload: Buffer): ReadonlyMap<number, number> | Fault {
  if (payload.length % settingBytes !== 0)
    return { code: errorCodes.frameSize, why: `the settings have ${payload.length} bytes` };
  const settings = new Map<number, number>();
  for (let at = 0; at < payload.length; at += settingBytes) {
    const [number, value] = [payload.readUInt16BE(at), payload.readUInt32BE(at + 2)];
    const fault = checkSetting(number, value);
    if (fault !== undefined) return fault;
    settings.set(number, value);
  }
  return settings;
}

function checkSetting(number: number, value: number): Fault | undefined {
  if (number === settingNumbers.enablePush && value > 1)
    return protocolFault(`the setting for push is ${value}`);
  if (number === settingNumbers.initialWindow && value > windowBytesMax)
    return { code: errorCodes.flowControl, why: `the initial window has ${value} bytes` };
  const { min, max } = frameBytesRange;
  if (number === settingNumbers.frameBytesMax && (value < min || value > max))
    return protocolFault(`the largest frame has ${value} bytes`);
  return undefined;
}
