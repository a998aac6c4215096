/**
 * Remembers on disk that the token has refused the PIN. A supervisor starts a failed orderer again and again, and an HSM
 * locks its partition after a few wrong PINs, in some models for good.
 *
 * The file has nothing of the PIN, because a wrong one is often close to the right one. So the orderer cannot see that the
 * PIN was corrected. The operator says so with another `PinAttempt`, which needs no access to the volume.
 */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileDurably } from '../../base/io/durable-write.ts';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';

export const adviseOnPin = (pinAttempt: number): string =>
  `correct it, set General.BCCSP.PKCS11.PinAttempt to ${pinAttempt + 1}, and start the orderer again`;

/** Throws a `SettingsError` if the token has refused this attempt. Returns the function that records a refusal. */
export async function beginPinAttempt(folder: string, pinAttempt: number) {
  const path = join(folder, 'refused-pin-attempt');
  if (existsSync(path) && readFileSync(path, 'utf8') === `${pinAttempt}\n`)
    throw new SettingsError(
      `the HSM has refused General.BCCSP.PKCS11.Pin, which is not tried again: ${adviseOnPin(pinAttempt)}`,
    );
  // An orderer that could not record the refusal, because its disk is full, must not try the PIN.
  mkdirSync(folder, { recursive: true });
  await writeFileDurably(path, 'none\n');
  return () => writeFileDurably(path, `${pinAttempt}\n`);
}
