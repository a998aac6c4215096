/** Schemas of the responses to the administrator's commands. */
import type { InstallationJson, KeyProofJson, RestartJson } from '../../json-types.ts';
import { arrayOf, base64, described, enumOf, object, text, uint, uint64 } from './values.ts';

const addressById = { type: 'object', additionalProperties: text };

export const installation = object<InstallationJson>({
  id: uint,
  folder: text,
  access: enumOf('owner', 'clients', 'anyone'),
  addresses: addressById,
  fallback: addressById,
  keys: arrayOf(
    object<KeyProofJson>({
      publicKey: text,
      proof: described(
        base64,
        'Signature of `verbatim/key-proof/1 <hash of block 0> <id> <challenge>`.',
      ),
    }),
  ),
  keyErrors: arrayOf(text),
  restartChallenge: text,
});

export const restart = object<RestartJson>({ height: uint64 });
