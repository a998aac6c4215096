/**
 * Builds the schema of a route: its parameters, its body and its responses. `validation.ts` checks the parameters of
 * requests against it, and the OpenAPI document is made from it.
 */
import {
  arrayOf,
  binary,
  described,
  enumOf,
  type Members,
  matching,
  type Schema,
  type Typed,
  text,
  uint,
  uint64,
  type ValuesOf,
} from '../formats/json-schema.ts';
import { jsonType, octetStreamType, problemType } from '../http/media-types.ts';
import { type SchemaName, schemaRef } from './schemas.ts';

type Parameters<M extends Members> = Typed<ValuesOf<M>> & { readonly properties: M };

/** The parameters of a query. Others are rejected, so that a typo is never ignored. */
export function query<M extends Members>(properties: M): Parameters<M> {
  return { type: 'object', properties, additionalProperties: false };
}

/** The parameters in a path, or the headers that a handler reads. */
export function named<M extends Members>(properties: M): Parameters<M> {
  return { type: 'object', properties };
}

/** Without a default, the value of an absent parameter is undefined. */
export function parameter<T, D extends T | undefined = undefined>(
  description: string,
  schema: Typed<T>,
  defaultValue?: D,
): Typed<T | NoInfer<D>> {
  return {
    description,
    ...(schema as Schema),
    ...(defaultValue !== undefined && { default: defaultValue }),
  };
}

/** One of several fixed strings. */
export const enumParameter = <const T extends string, D extends T | undefined = undefined>(
  description: string,
  values: readonly T[],
  defaultValue?: D,
) => parameter(description, enumOf(...values), defaultValue);

export const integerParameter = (
  description: string,
  minimum: number,
  maximum: number,
  defaultValue: number,
): Typed<number> => parameter(description, { type: 'integer', minimum, maximum }, defaultValue);

/** JSON's numbers cannot hold 64 bits, so such values are strings, and `x-maximum` limits them. */
const uint64Limit = { 'x-maximum': '18446744073709551615' };

/** A block number or a height. `Number` rounds it above 2^53, far above every possible height. */
export const uint64Text = { ...uint64, ...uint64Limit };

/** RFC 3339. */
const time =
  '[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?(Z|[+-][0-9]{2}:[0-9]{2})';
const numberOrTime = `0|[1-9][0-9]{0,19}|${time}`;
const starts = `oldest|latest|${numberOrTime}`;

/** The first block of a range or stream. */
export const blockStart = {
  title: 'block number, time in RFC 3339, `oldest` or `latest`',
  ...matching(`^(${starts})$`),
  ...uint64Limit,
};

/** The last block of a list. */
export const blockEnd = {
  title: 'block number or time in RFC 3339',
  ...matching(`^(${numberOrTime})$`),
  ...uint64Limit,
};

export const channelParams = named({
  channel: { description: 'The name of the channel', ...text },
});

export const blockParams = named({
  block: {
    description: 'The block. A time names the first block of that time or a later one',
    title: 'number, hash, time in RFC 3339, `latest` or `oldest`',
    ...matching(`^(${starts}|[0-9a-f]{64})$`),
    ...uint64Limit,
  },
});

export const timeoutParameter = integerParameter('Maximum time to wait, in seconds', 0, 120, 30);

/** Schemas by media type. The first is the default. */
type Content = Readonly<Record<string, Schema>>;
type MediaTypes = { readonly content: Readonly<Record<string, { readonly schema: Schema }>> };

const mediaTypes = (content: Content): MediaTypes => ({
  content: Object.fromEntries(Object.entries(content).map(([type, schema]) => [type, { schema }])),
});

/** A request body in one of these media types. The handler gets its bytes. */
export const bodyOf = (content: Content): Typed<Uint8Array> => mediaTypes(content);

export const binaryBody = bodyOf({ [octetStreamType]: binary });

export const responseHeaders = {
  'Verbatim-Height': described(uint64, 'The number of certified blocks that this orderer serves'),
  'Verbatim-Accepted': described(uint, 'Accepted items of a list'),
  'Verbatim-Rejected': described(uint, 'Rejected items of a list'),
  Location: described(text, 'The path of a single transaction, or the base URL of a channel'),
  Link: described(text, 'The next page (`rel="next"`), or the receipt (`rel="receipt"`)'),
};

const problemResponse = {
  description: 'A problem document; `code` identifies the problem',
  headers: { 'Retry-After': described(uint, 'Seconds after which the same request may succeed') },
  ...mediaTypes({ [problemType]: schemaRef('Problem') }),
};

type ResponseOptions = {
  /** Headers that the handler may add. */
  readonly headers?: readonly (keyof typeof responseHeaders)[];
  /** The meaning of each status code that is no problem. */
  readonly statuses?: Readonly<Record<number, string>>;
};

export function responses(
  content: Content,
  { headers: names = [], statuses = { 200: 'Success' } }: ResponseOptions = {},
): Readonly<Record<string, Schema>> {
  const headers = Object.fromEntries(names.map((name) => [name, responseHeaders[name]]));
  const entries = Object.entries(statuses).map(([status, description]) => [
    status,
    { description, headers, ...(status === '204' ? { type: 'null' } : mediaTypes(content)) },
  ]);
  return { ...Object.fromEntries(entries), default: problemResponse };
}

/** The name of a schema stands for JSON of that schema, and a media type for any text or any bytes. */
type Form = SchemaName | `${string}/${string}`;

export function contentOf(...forms: readonly Form[]): Content {
  const entries = forms.map((form) =>
    form.includes('/')
      ? [form, form.startsWith('text/') ? text : binary]
      : [jsonType, schemaRef(form as SchemaName)],
  );
  return Object.fromEntries(entries);
}

/** The responses of a route that answers 200 in one of these forms. */
export const returns = (...forms: readonly Form[]) => responses(contentOf(...forms));

/** The responses of a route that returns a page of items, with a link to the next one. */
export const returnsPage = (item: SchemaName) =>
  responses({ [jsonType]: arrayOf(schemaRef(item)) }, { headers: ['Link'] });

/** The media types in a result of `bodyOf`. */
export const bodyTypesOf = (body: unknown): string[] => Object.keys((body as MediaTypes).content);

/** The media types of status 200 in a result of `responses`; none if the route has no such status. */
export function responseTypesOf(response: unknown): string[] {
  const success = (response as Record<number, MediaTypes> | undefined)?.[200];
  return success === undefined ? [] : bodyTypesOf(success);
}
