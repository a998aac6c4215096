/** The schemas of simple values, and the functions that combine them. Each has the type of its values. */

/** JSON Schema 2020-12, as OpenAPI 3.1 uses it. */
export type Schema = { readonly [keyword: string]: unknown };

/** A schema whose valid values have the type `T`. The member `valueType` exists only as a type. */
export type Typed<T> = Schema & { readonly valueType?: [T] };
export type ValueOf<S> = S extends { readonly valueType?: [infer T] } ? T : unknown;

export type Members = Readonly<Record<string, Schema>>;
export type ValuesOf<M> = { readonly [Name in keyof M]: ValueOf<M[Name]> };

/** Schema of an object with exactly these members. Those in `optional` may be absent. */
export function object<M extends Members, Optional extends keyof M = never>(
  properties: M,
  optional: readonly Optional[] = [],
): Typed<ValuesOf<Omit<M, NoInfer<Optional>>> & Partial<ValuesOf<Pick<M, NoInfer<Optional>>>>> {
  const required = Object.keys(properties).filter((name) => !optional.includes(name as Optional));
  return { type: 'object', properties, required, additionalProperties: false };
}

export const recordOf = <T>(values: Typed<T>): Typed<Readonly<Record<string, T>>> => ({
  type: 'object',
  additionalProperties: values,
});
export const arrayOf = <T>(items: Typed<T>): Typed<readonly T[]> => ({ type: 'array', items });
export const enumOf = <T extends string>(...values: readonly T[]): Typed<T> => ({
  type: 'string',
  enum: values,
});
export const described = <T>(schema: Typed<T>, description: string): Typed<T> => ({
  ...schema,
  description,
});
export const nullable = <T>(schema: Typed<T>): Typed<T | null> => ({
  ...schema,
  type: [schema['type'], 'null'],
});
export const matching = (pattern: string): Typed<string> => ({ type: 'string', pattern });

export const text: Typed<string> = { type: 'string' };
export const bool: Typed<boolean> = { type: 'boolean' };
export const real: Typed<number> = { type: 'number' };
export const uint: Typed<number> = { type: 'integer', minimum: 0 };
export const uint64 = matching('^(0|[1-9][0-9]{0,19})$');
export const digest = matching('^[0-9a-f]{64}$');
/** Block 0 has no previous hash. */
export const digestOrEmpty = matching('^([0-9a-f]{64})?$');
export const base64 = { ...text, contentEncoding: 'base64' };
export const time = { ...text, format: 'date-time' };

/** Content that is neither JSON nor text. */
export const binary = { ...text, contentMediaType: 'application/octet-stream' };

/**
 * True if each member that the value has is of the type that the schema says. Other versions may omit members, add
 * some, or know further names, so nothing else is checked.
 */
export function hasTypesOf(schema: Schema, value: unknown): boolean {
  const { type, items, properties = {}, additionalProperties } = schema as Record<string, Members>;
  const actual = value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value;
  const allowed: unknown[] = [type ?? actual].flat();
  if (!allowed.includes(actual) && !(allowed.includes('integer') && Number.isInteger(value)))
    return false;
  if (actual !== 'array' && actual !== 'object') return true;
  return Object.entries(value as object).every(([name, member]) => {
    const inner =
      items ?? (Object.hasOwn(properties, name) ? properties[name] : additionalProperties);
    return !inner || hasTypesOf(inner, member);
  });
}
