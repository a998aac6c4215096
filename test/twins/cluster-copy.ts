/** Copies and hashes clusters. Copies share immutable objects: messages and configurations. */
import { createHash } from 'node:crypto';
import type { Cluster } from './cluster.ts';

const sharedProperties = new Set(['config', 'identities', 'protocol']);

/** An object that is referenced twice is copied once. */
export function deepCopy<T extends object>(value: T): T {
  return copy(value, new Map()) as T;
}

function copy(value: unknown, copies: Map<object, unknown>): unknown {
  if (typeof value !== 'object' || value === null || 'kind' in value) return value;
  if (Array.isArray(value)) return value.map((item) => copy(item, copies));
  if (value instanceof Set) return new Set(value);
  const previous = copies.get(value);
  if (previous !== undefined) return previous;
  if (value instanceof Map) {
    const map = new Map();
    for (const [key, item] of value) map.set(key, copy(item, copies));
    return map;
  }
  const record: Record<string, unknown> = {};
  copies.set(value, record);
  for (const key in value) {
    const item = (value as Record<string, unknown>)[key];
    record[key] = sharedProperties.has(key) ? item : copy(item, copies);
  }
  return record;
}

/** Numbers messages by content, so that equal ones have the same number. */
const numberByText = new Map<string, number>();
const numberByMessage = new WeakMap<object, number>();

function messageNumber(message: object): number {
  const previous = numberByMessage.get(message);
  if (previous !== undefined) return previous;
  const text = JSON.stringify(message);
  const number = numberByText.get(text) ?? numberByText.size;
  numberByText.set(text, number);
  numberByMessage.set(message, number);
  return number;
}

/** Equal clusters have equal hashes. */
export function clusterHash(cluster: Cluster): string {
  return createHash('md5').update(serialize(cluster)).digest('base64');
}

function serialize(value: unknown): string {
  if (typeof value !== 'object' || value === null) return `${value}`;
  if ('kind' in value) return `#${messageNumber(value)}`;
  let text = '';
  if (Array.isArray(value)) for (const item of value) text += `${serialize(item)},`;
  else if (value instanceof Map || value instanceof Set)
    for (const item of value) text += `${serialize(item)},`;
  else
    for (const key in value)
      if (!sharedProperties.has(key))
        text += `${serialize((value as Record<string, unknown>)[key])};`;
  return `(${text})`;
}
