/** Reads files of test/vectors from the source tree, because the compiled tests are elsewhere. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

let directory = import.meta.dirname;
while (!existsSync(join(directory, 'package.json'))) directory = dirname(directory);

/** The folder with package.json. */
export const root = directory;

export function vector(path: string): Uint8Array {
  return new Uint8Array(readFileSync(join(root, 'test/vectors', path)));
}

export function jsonVector(path: string): unknown {
  return JSON.parse(new TextDecoder().decode(vector(path)));
}

/** Block 0 of both Fabric chains. */
export const fabricGenesis = vector('fabric/bft-nano/mychannel.block');

/** The blocks after block 0, as one of the four orderers stores them. */
export function fabricChain(orderer: number): Uint8Array[] {
  return [1, 2, 3, 4, 5, 6].map((n) => vector(`fabric/bft-nano/o${orderer}_block${n}.pb`));
}

export function fabricConfigBlocks(): Uint8Array[] {
  return [1, 2].map((n) => vector(`fabric/config-update/o1_block${n}.pb`));
}

export function fromHex(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, 'hex'));
}

/** A copy of the bytes with one bit flipped. */
export function flipped(bytes: Uint8Array, at: number, bit = at % 8): Uint8Array {
  const copy = Uint8Array.from(bytes);
  copy[at] = (copy[at] as number) ^ (1 << bit);
  return copy;
}
