/** The pass in `$VERBATIM_PASS`, which gives commands their orderers, their root of trust and their credentials. */
import { armoredBytesMax } from '../../base/armor.ts';
import { messageOf } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { parsePass, passBytesMax } from '../../client/pass.ts';
import { readBoundedFile } from '../../orderer/files/stored-file.ts';

let pass: ReturnType<typeof parsePass> | undefined;

export function findPass() {
  const file = process.env['VERBATIM_PASS'];
  if (!file) return undefined;
  try {
    pass ??= parsePass(readBoundedFile(file, armoredBytesMax(passBytesMax)));
    return pass;
  } catch (error) {
    throw new Failure('configuration', `VERBATIM_PASS cannot be used: ${messageOf(error)}.`);
  }
}
