/** Schemas of the responses to the administrator's commands. */

import {
  arrayOf,
  base64,
  bool,
  described,
  enumOf,
  object,
  text,
  uint,
  uint64,
} from '../../json-schema.ts';
import type { ChannelJson, InstallationJson, KeyProofJson, RestartJson } from '../../json-types.ts';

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

export const channel = object<ChannelJson>({
  name: text,
  default: described(bool, 'True if the paths that name no channel serve this one.'),
  status: enumOf('inactive', 'onboarding', 'active', 'failed'),
  height: uint64,
  ready: bool,
  notReady: described(arrayOf(text), 'The readiness checks that fail, each with its cause.'),
  url: described(text, 'The path below which the whole interface serves this channel.'),
});

export const restart = object<RestartJson>({ height: uint64 });
