/**
 * What an application gets from the main package, in Node: all of `client.ts`, and the client of the coordination
 * service. Nothing else is public. `index.d.ts` is generated from these two files.
 */
// biome-ignore-all lint/performance/noBarrelFile: the public interface of the package
// biome-ignore-all lint/performance/noReExportAll: the main package has all that the client's has

export { CoordinationClient } from '../coordination/client/client.ts';
export type {
  CoordinationOptions,
  CreateOptions,
  Lock,
  NodeChange,
  TransactionPart,
  WatchOptions,
} from '../coordination/client/types.ts';
export { CoordinationError } from '../coordination/client/types.ts';
export type { AclEntry, Stat } from '../coordination/wire/protocol.ts';
export * from './client.ts';
