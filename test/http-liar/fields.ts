/** Takes the routes, their fields, and false values for each field from an orderer's OpenAPI document. */

import { digest, digestOrEmpty, uint64 } from '../../api/formats/json-schema.ts';
import type { OpenApiDocument, Schema } from '../../api/pages/reference/document.ts';
import { eventSchemas } from '../support/openapi-check.ts';
import { type Answer, eventsType, mapItems, type Question, typeOf } from './lying-server.ts';

/** `path`: the names that lead to it, with `*` for all items of a list or a record. */
export type Field = { readonly path: readonly string[]; readonly schema: Schema };
export type Change = (value: unknown) => unknown;

export type Route = {
  /** Such as `GET /v1/blocks/{block}`. */
  readonly name: string;
  readonly fields: readonly Field[];
  readonly headers: readonly string[];
};

/** Returns the function that finds the route of a question. A route is the same in all channels. */
export function readRoutes({ paths, components }: OpenApiDocument) {
  function* fieldsOf(given: Schema, path: readonly string[]): Generator<Field> {
    const schema = given.$ref ? components.schemas[given.$ref.split('/').at(-1)!]! : given;
    const { properties = {}, oneOf = [], anyOf = [] } = schema;
    const item = schema.items ?? schema.additionalProperties;
    yield { path, schema };
    for (const choice of [...oneOf, ...anyOf]) yield* fieldsOf(choice, path);
    for (const [name, member] of Object.entries(properties))
      yield* fieldsOf(member, [...path, name]);
    if (typeof item === 'object') yield* fieldsOf(item, [...path, '*']);
  }
  const events = Object.values(eventSchemas).map(($ref) => ({ $ref }));
  const routes = Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, { responses }]) => {
      const { content = {}, headers = {} } = Object.values(responses)[0]!;
      const schemas =
        eventsType in content ? events : [content['application/json']?.schema ?? []].flat();
      const name = `${method.toUpperCase()} ${path}`;
      const pattern = new RegExp(
        `^${name.replace(/\{\*\}|\*/, '.+').replaceAll(/\{\w+\}/g, '[^/]+')}$`,
      );
      const fields = schemas.flatMap((schema) => [...fieldsOf(schema, [])]);
      return { name, pattern, fields, headers: Object.keys(headers) };
    }),
  );
  routes.sort((a, b) => a.name.split('{').length - b.name.split('{').length);
  return ({ method, url }: Question): Route | undefined => {
    const name = `${method} ${url.pathname.replace(/\/channels\/[^/]+(?=\/)/, '')}`;
    return routes.find(({ pattern }) => pattern.test(name));
  };
}

export function flipBit(bytes: Uint8Array, at = bytes.length >> 1): Buffer {
  const flipped = Buffer.from(bytes);
  flipped[at]! ^= 1;
  return flipped;
}

/** Values that no schema allows, by their descriptions. */
export const malformedValues: Readonly<Record<string, Change>> = {
  missing: () => undefined,
  null: () => null,
  'an object that is no text': () => ({ toString: 0 }),
};

/** Values that the schema allows. The only address among them is `ownUrl`. */
export function falseValues(schema: Schema, ownUrl: string): Readonly<Record<string, Change>> {
  const [type] = [schema.type].flat();
  const choices = type === 'boolean' ? [true, false] : schema.enum;
  if (choices) return Object.fromEntries(choices.map((choice) => [choice, () => choice]));
  if (type === 'integer' || type === 'number') return falseNumbers(Number);
  if (schema.pattern === uint64['pattern']) return falseNumbers(String);
  if ([digest['pattern'], digestOrEmpty['pattern']].includes(schema.pattern))
    return { 'another digest': () => 'ab'.repeat(32) };
  if (schema.contentEncoding === 'base64')
    return { damaged: (text) => flipBit(Buffer.from(`${text}`, 'base64')).toString('base64') };
  if (type === 'string')
    return { empty: () => '', 'its second port': () => ownUrl, 'an escape code': () => '\x1b[2J' };
  if (type !== 'array') return { empty: () => ({}) };
  const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);
  return {
    empty: () => [],
    shorter: (list) => listOf(list).slice(0, -1),
    doubled: (list) => [...listOf(list), ...listOf(list)],
    reversed: (list) => listOf(list).toReversed(),
  };
}

function falseNumbers(format: (number: number) => unknown): Record<string, Change> {
  let count = 0;
  return {
    zero: () => format(0),
    'one less': (value = 1) => format(Math.max(0, Number(value) - 1)),
    'one more': (value = 0) => format(Number(value) + 1),
    huge: () => format(2 ** 40),
    // This keeps a reader waiting that takes each change for progress.
    growing: (value = 0) => format(Number(value) + ++count),
  };
}

export function changeAt(value: unknown, [name, ...rest]: Field['path'], change: Change): unknown {
  if (name === undefined) return change(value);
  if (!(value instanceof Object)) return value;
  const members = value as Record<string, unknown>;
  for (const each of name === '*' ? Object.keys(value) : [name])
    members[each] = changeAt(members[each], rest, change);
  return value;
}

/** Changes a body in JSON, or each event of a stream. Other answers stay as they are. */
export function changeJson(answer: Answer, change: Change): Answer {
  const pattern = { 'application/json': /.+/s, [eventsType]: /(?<=^data: ).+/m }[typeOf(answer)];
  if (pattern === undefined) return answer;
  const replace = (json: string): string => JSON.stringify(change(JSON.parse(json))) ?? '';
  return mapItems(answer, (item) =>
    Buffer.from(String(Buffer.from(item)).replace(pattern, replace)),
  );
}
