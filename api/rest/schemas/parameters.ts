/**
 * Builds the schemas of parameters. `validation.ts` checks requests against them, and the OpenAPI
 * document is made from them.
 */
import {
  enumOf,
  type Members,
  matching,
  type Schema,
  type Typed,
  text,
  uint64,
  type ValuesOf,
} from '../../formats/json-schema.ts';

export type Parameters<M extends Members> = Typed<ValuesOf<M>> & { readonly properties: M };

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
