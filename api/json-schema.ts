/** The schemas of simple values, and the functions that combine them. */

/** JSON Schema 2020-12, as OpenAPI 3.1 uses it. */
export type Schema = { readonly [keyword: string]: unknown };

type OptionalKeys<T> = { [K in keyof T]-?: undefined extends T[K] ? K : never }[keyof T];

/** Schema of an object with exactly these members. Those in `optional` may be absent. */
export function object<T>(
  members: { readonly [K in keyof T]-?: Schema },
  optional: readonly OptionalKeys<T>[] = [],
): Schema {
  const required = Object.keys(members).filter(
    (name) => !optional.includes(name as OptionalKeys<T>),
  );
  return { type: 'object', properties: members, required, additionalProperties: false };
}

export const arrayOf = (items: Schema): Schema => ({ type: 'array', items });
export const enumOf = (...values: readonly string[]): Schema => ({ type: 'string', enum: values });
export const described = (schema: Schema, description: string): Schema => ({
  ...schema,
  description,
});
export const nullable = (schema: { readonly type: string }): Schema => ({
  ...schema,
  type: [schema.type, 'null'],
});

export const text = { type: 'string' };
export const bool = { type: 'boolean' };
export const uint = { type: 'integer', minimum: 0 };
export const uint64 = { type: 'string', pattern: '^(0|[1-9][0-9]{0,19})$' };
export const digest = { type: 'string', pattern: '^[0-9a-f]{64}$' };
/** Block 0 has no previous hash. */
export const digestOrEmpty = { type: 'string', pattern: '^([0-9a-f]{64})?$' };
export const base64 = { type: 'string', contentEncoding: 'base64' };
export const time = { type: 'string', format: 'date-time' };

/** Schemas of content that is not JSON. */
export const binary = { type: 'string', contentMediaType: 'application/octet-stream' };
export const plainText = text;
