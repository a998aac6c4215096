/** The npm package `node-zookeeper-client`, with promises. It has no types of its own. */
import { type EventEmitter, once } from 'node:events';
import { createRequire } from 'node:module';
import { promisify } from 'node:util';
import type { Test } from 'tap';

type Methods = Record<string, (...args: readonly unknown[]) => unknown>;

const library = createRequire(import.meta.url)('node-zookeeper-client');

/** Calls a method that takes a callback as its last argument. */
export const call = (target: object, method: string, ...args: readonly unknown[]) =>
  promisify((target as Methods)[method]!).call(target, ...(args as [])) as Promise<unknown>;

type Transaction = {
  create(path: string): Transaction;
  check(path: string, version: number): Transaction;
};

export type NodeClient = EventEmitter & {
  connect(): void;
  close(): void;
  addAuthInfo(scheme: string, credentials: Buffer): void;
  transaction(): Transaction;
};

/** All permissions for the identities of the client that sets it. */
export const creatorAcl: unknown = library.ACL.CREATOR_ALL_ACL;

/** It is closed after the test. */
export async function connectNodeClient(t: Test, address: string): Promise<NodeClient> {
  const client: NodeClient = library.createClient(address);
  t.teardown(() => client.close());
  client.connect();
  await once(client, 'connected');
  return client;
}
