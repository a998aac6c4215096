/** A chain that Fabric's Raft orderers wrote, up to the change of its consensus type to BFT. */
import { vector } from './vectors.ts';

export const raftChain: readonly Uint8Array[] = Array.from({ length: 9 }, (_, number) =>
  vector(`fabric/raft/block${number}.pb`),
);
