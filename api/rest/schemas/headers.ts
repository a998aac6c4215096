/** The headers of requests and responses that clients must know, for the OpenAPI document. */
import { text, uint, uint64 } from './values.ts';

export const requestHeaders = {
  'Idempotency-Key': {
    description: 'Makes it safe to repeat data that the orderer signs',
    schema: { type: 'string', minLength: 1, maxLength: 256 },
  },
  'Last-Event-ID': {
    description: 'The last `id` that the client received. The stream continues after it',
    schema: text,
  },
};

export const responseHeaders = {
  'Verbatim-Height': { description: 'The number of blocks on this orderer', schema: uint64 },
  'Verbatim-Accepted': { description: 'Accepted items of a list', schema: uint },
  'Verbatim-Rejected': { description: 'Rejected items of a list', schema: uint },
  Location: { description: 'The path of a single transaction', schema: text },
  Link: {
    description: 'The next page (`rel="next"`), or the receipt (`rel="receipt"`)',
    schema: text,
  },
  'Retry-After': {
    description: 'Seconds after which the same request may succeed',
    schema: uint,
  },
};
