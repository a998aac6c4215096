/**
 * Query parameters. Each definition has the description, the schema for OpenAPI and the parser.
 * Unknown, repeated and invalid parameters are rejected, so that a typo is never ignored.
 */
import { parse } from 'node:querystring';
import type { BlockNumber } from '../../../ledger/types.ts';
import { type Problem, schemaProblem } from '../../http/errors.ts';
import type { Schema } from '../schemas.ts';

export type QueryParameter<T> = {
  readonly description: string;
  readonly schema: Schema;
  /** Undefined if the text is not a valid value. */
  readonly parse: (text: string) => T | undefined;
  /** The value if the parameter is absent. */
  readonly defaultValue: T;
};

// biome-ignore lint/suspicious/noExplicitAny: a table of parameters of any type; `ParameterValues` has the types
export type QueryParameters = Readonly<Record<string, QueryParameter<any>>>;
export type ParameterValues<P extends QueryParameters> = {
  readonly [Name in keyof P]: P[Name] extends QueryParameter<infer T> ? T : never;
};

/** One of several fixed strings. */
export function enumParameter<const T extends string, A extends T | undefined>(
  description: string,
  values: readonly T[],
  defaultValue: A,
): QueryParameter<T | A> {
  const schema = { type: 'string', enum: values, ...(defaultValue && { default: defaultValue }) };
  return {
    description,
    schema,
    parse: (text) => values.find((value) => value === text),
    defaultValue,
  };
}

/** An integer within a range. */
export function integerParameter(
  description: string,
  min: number,
  max: number,
  defaultValue: number,
): QueryParameter<number> {
  const parse = (text: string): number | undefined => {
    const value = parseUint64(text);
    return value !== undefined && value >= min && value <= max ? value : undefined;
  };
  const schema = { type: 'integer', minimum: min, maximum: max, default: defaultValue };
  return { description, schema, parse, defaultValue };
}

const uint64Schema = { type: 'string', pattern: '^(0|[1-9][0-9]{0,19})$' };

/** A block number or a height. */
export function uint64Parameter<A extends number | undefined>(
  description: string,
  defaultValue: A,
): QueryParameter<number | A> {
  return { description, schema: uint64Schema, parse: parseUint64, defaultValue };
}

/** The first block of a range or stream. */
export type BlockStart = BlockNumber | 'oldest' | 'latest';

export function blockStartParameter<A extends BlockStart | undefined>(
  description: string,
  defaultValue: A,
): QueryParameter<BlockStart | A> {
  const parse = (text: string): BlockStart | undefined =>
    text === 'oldest' || text === 'latest' ? text : parseUint64(text);
  const schema = { type: 'string', pattern: '^(oldest|latest|0|[1-9][0-9]{0,19})$' };
  return { description, schema, parse, defaultValue };
}

/**
 * Parses a uint64 in canonical decimal form; undefined for anything else. Values above 2^53 are
 * rounded, but stay above every possible height.
 */
export function parseUint64(text: string): number | undefined {
  if (!/^(0|[1-9]\d{0,19})$/.test(text)) return undefined;
  return text.length === 20 && text > '18446744073709551615' ? undefined : Number(text);
}

/** A block number or height for a message. Above 2^53 only its order of magnitude is known. */
export const formatNumber = (value: number): string =>
  Number.isSafeInteger(value) ? String(value) : `above ${Number.MAX_SAFE_INTEGER}`;

/** `search`: what follows the question mark in the URL. */
export function readQuery<P extends QueryParameters>(
  search: string,
  parameters: P,
): ParameterValues<P> | Problem {
  const query = parse(search);
  const values: Record<string, unknown> = {};
  for (const name in parameters) values[name] = parameters[name]?.defaultValue;
  for (const name in query) {
    const text = query[name];
    const parameter = Object.hasOwn(parameters, name) ? parameters[name] : undefined;
    if (parameter === undefined) {
      const known = Object.keys(parameters).join(', ') || 'none';
      return schemaProblem(name, `unknown parameter; this path supports: ${known}`);
    }
    if (typeof text !== 'string') return schemaProblem(name, 'given more than once');
    const value = parameter.parse(text);
    if (value === undefined) {
      return schemaProblem(
        name,
        `invalid value; it must match ${JSON.stringify(parameter.schema)}`,
      );
    }
    values[name] = value;
  }
  return values as ParameterValues<P>;
}
