/** The fields of a decoded message, at any depth, without knowledge of their meaning. */

export type Fields = Record<string, unknown>;

/** One value in a message. */
export type Field = {
  /** Such as `proposal.references[].number`. All items of a list have the same path. */
  readonly path: string;
  /** Values with one key can stand in for each other, also in messages of different kinds. */
  readonly key: string;
  readonly value: unknown;
  readonly set: (value: unknown) => void;
};

const isRecord = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !isBytes(value);

export const isBytes = (value: unknown): value is Uint8Array => value instanceof Uint8Array;

/** The key of an object is its shape, and that of any other value is its name, without a plural. */
export function keyOf(name: string, value: unknown): string {
  if (isRecord(value)) return `{${Object.keys(value).sort().join()}}`;
  return Array.isArray(value) ? `${name}[]` : singularOf(name);
}

export const singularOf = (name: string): string => name.replace(/s$/, '');

/** The outer fields come first. `kind` is none of them. */
export function fieldsOf(message: Fields): Field[] {
  const fields: Field[] = [];
  const parents: { parent: object; path: string; name: string }[] = [
    { parent: message, path: '', name: '' },
  ];
  for (const { parent, path: parentPath, name: parentName } of parents) {
    const isList = Array.isArray(parent);
    for (const [index, value] of Object.entries(parent)) {
      if (index === 'kind' || value === undefined) continue;
      const name = isList ? parentName : index;
      const path = isList ? `${parentPath}[]` : `${parentPath}${parentPath && '.'}${index}`;
      const set = (changed: unknown): void => {
        (parent as Fields)[index] = changed;
      };
      fields.push({ path, key: keyOf(name, value), value, set });
      if (Array.isArray(value) || isRecord(value)) parents.push({ parent: value, path, name });
    }
  }
  return fields;
}

/** Equal values have equal texts. */
export function textOf(value: unknown): string {
  if (isBytes(value)) return Buffer.from(value).toString('hex');
  if (Array.isArray(value)) return `[${value.map(textOf).join(', ')}]`;
  if (!isRecord(value)) return String(value);
  const fields = Object.entries(value).map(([name, field]) => `${name} ${textOf(field)}`);
  return `{${fields.join(', ')}}`;
}

/** Copies objects and lists. Bytes are shared, and never changed in place. */
export function copyOf<T>(value: T): T {
  if (Array.isArray(value)) return value.map(copyOf) as T;
  if (!isRecord(value)) return value;
  const copy: Fields = {};
  for (const [name, field] of Object.entries(value)) copy[name] = copyOf(field);
  return copy as T;
}

/** Gives each field of `target` the value with its key in `source`, the outermost one, if there is any. */
export function fillFrom(target: Fields, source: Fields): Fields {
  const values = new Map(
    fieldsOf(source)
      .reverse()
      .map(({ key, value }) => [key, value]),
  );
  const filled = copyOf(target);
  // A field within a replaced one belongs to the old value, so that setting it has no effect.
  for (const { key, set } of fieldsOf(filled)) if (values.has(key)) set(copyOf(values.get(key)));
  return filled;
}
