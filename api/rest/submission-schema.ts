/** The parameters, bodies and responses of a submission. An orderer and the sidecar take the same, but promise different things. */
import { arrayOf, binary, described, text } from '../formats/json-schema.ts';
import {
  envelopesType,
  jsonlType,
  jsonType,
  ndjsonType,
  octetStreamType,
  textType,
} from '../http/media-types.ts';
import {
  bodyOf,
  enumParameter,
  named,
  parameter,
  query,
  responses,
  timeoutParameter,
} from './route-schemas.ts';
import { schemaRef } from './schemas.ts';

export type SubmissionTexts = {
  /** Completes "data that …". */
  readonly signing: string;
  /** The meaning of the parameter `wait`. */
  readonly wait: string;
  /** The meaning of the status 200. */
  readonly success: string;
};

export function createSubmissionSchema({ signing, wait, success }: SubmissionTexts) {
  const jsonLines = described(
    text,
    `Each line that is not blank is JSON, and data that ${signing}`,
  );
  return {
    operationId: 'submitTransactions',
    summary: 'Submit one transaction or a list; an idempotency key makes it safe to repeat data',
    querystring: query({
      wait: enumParameter(wait, ['admitted', 'decided', 'certified'], 'certified'),
      timeout: timeoutParameter,
      keyField: parameter(
        'The field in which each line, or each element of a JSON array, has its own idempotency key',
        { ...text, minLength: 1 },
      ),
      sign: enumParameter(
        `The whole octet-stream or JSON document, even an array or an item, is data that ${signing}`,
        ['orderer'],
      ),
      results: enumParameter(
        'Items of a list to include in the response',
        ['all', 'refused'],
        'all',
      ),
    }),
    headers: named({
      'Idempotency-Key': described(
        { ...text, minLength: 1, maxLength: 256 },
        `Makes it safe to repeat data that ${signing}, and lets \`/transactions/by-key\` find it`,
      ),
    }),
    body: bodyOf({
      [jsonType]: {
        description: `An item, or any JSON document as data that ${signing}, byte for byte. An array is a list of either. \`decode=json\` reads a document back`,
        anyOf: [schemaRef('Submission'), arrayOf(schemaRef('Submission')), {}],
      },
      [octetStreamType]: binary,
      [envelopesType]: binary,
      [textType]: text,
      [ndjsonType]: jsonLines,
      [jsonlType]: jsonLines,
    }),
    response: responses(
      { [jsonType]: { oneOf: [schemaRef('Transaction'), arrayOf(schemaRef('Item'))] } },
      {
        headers: ['Location', 'Link', 'Verbatim-Accepted', 'Verbatim-Rejected'],
        statuses: {
          200: success,
          202: 'Only with `wait=admitted`: all is admitted, and can still be lost',
        },
      },
    ),
  };
}
