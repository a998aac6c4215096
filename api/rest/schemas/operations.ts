/** Builds the schemas of bodies, responses and headers, which describe a route in `/openapi.json`. */

import {
  arrayOf,
  binary,
  described,
  type Schema,
  type Typed,
  text,
  uint,
  uint64,
} from '../../formats/json-schema.ts';
import { jsonType, octetStreamType, problemType } from '../../http/media-types.ts';
import { type SchemaName, schemaRef } from '../schemas.ts';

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
