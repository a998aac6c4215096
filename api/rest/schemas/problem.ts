/** The schema of problem documents, with the extension members that problems have. */

import {
  arrayOf,
  described,
  digest,
  enumOf,
  object,
  text,
  uint,
  uint64,
} from '../../formats/json-schema.ts';
import { outcome, place } from '../../formats/json-types.ts';
import { problems } from '../../http/errors.ts';

const standardMembers = {
  type: described(text, 'The path of the page with meaning and remedy.'),
  title: text,
  status: uint,
  code: enumOf(...Object.keys(problems)),
  detail: described(text, 'Describes this occurrence.'),
  instance: described(text, 'The request id.'),
};

const extensionMembers = {
  id: described(digest, 'The transaction, or the earlier one that it conflicts with.'),
  block: described(place, 'The position of the earlier transaction.'),
  outcome,
  errors: described(
    arrayOf(object({ pointer: text, detail: text })),
    '`pointer` is a JSON pointer into the body, or the name of a parameter or header.',
  ),
  line: described(uint, 'The number of the line of JSON that is rejected, from 1.'),
  limit: described(uint, 'The limit that the request exceeds.'),
  size: described(uint, 'The size that exceeds it.'),
  height: described(uint64, 'The number of blocks on this orderer.'),
  oldest: described(uint64, 'The oldest block that it stores.'),
  role: described(text, 'The role that the request needs.'),
  allow: described(arrayOf(text), 'The methods of the path.'),
  available: described(arrayOf(text), 'The media types of the response.'),
  supported: described(arrayOf(text), 'The media types of the request body.'),
  retryAfter: described(uint, 'The seconds in `Retry-After`.'),
};

export const problem = {
  description: 'RFC 9457. Extension members hold the details.',
  type: 'object',
  properties: { ...standardMembers, ...extensionMembers },
  required: Object.keys(standardMembers),
  additionalProperties: true,
};
