/**
 * Measures the limits of this machine during the same bench, so that the results can be compared
 * with them.
 */
import { createHash, generateKeyPairSync, randomBytes, sign, verify } from 'node:crypto';
import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { medianOf } from '../harness/contest.ts';

export type HardwareBaseline = ReturnType<typeof measureBaseline>;

/** Envelopes that are hashed, copied and written at once, as in a block. */
const envelopesPerRound = 2_000;
/** Maximum size of the files. They are overwritten from the start then. */
const fileBytesMax = 64 << 20;
const durableWrites = 50;
/** Long enough for an exact measurement of compiled code, short enough not to delay the bench. */
const measurementMicrosMin = 250_000;

/** Takes about a second. `folder` must be on the disk that the orderers write to. */
export function measureBaseline(folder: string, envelopeBytes: number, orderers: number) {
  const files = ['floor1', 'floor2'].map((name) => join(folder, name));
  const fileDescriptors = files.map((file) => openSync(file, 'w', 0o600));
  try {
    const microsPerRound = measureCpuMicros(
      createBlockWork(fileDescriptors, envelopesPerRound * envelopeBytes),
    );
    for (const file of fileDescriptors) fdatasyncSync(file);
    return {
      /**
       * CPU µs for the minimum work on one envelope, over all orderers: one SHA-256, two copies, two
       * appends to files.
       */
      floorMicrosPerTransaction: (microsPerRound / envelopesPerRound) * orderers,
      durableWriteMs: medianOf(timeDurableWrites(fileDescriptors[0]!, 4096, durableWrites)),
      verifyMicros: measureVerification(envelopeBytes),
    };
  } finally {
    for (const file of fileDescriptors) closeSync(file);
    for (const file of files) rmSync(file);
  }
}

/** Mean CPU time of one call in µs, including other threads of this process. */
function measureCpuMicros(operation: () => void): number {
  operation();
  const cpuBefore = process.cpuUsage();
  for (let calls = 1; ; calls++) {
    operation();
    const { user, system } = process.cpuUsage(cpuBefore);
    if (user + system >= measurementMicrosMin) return (user + system) / calls;
  }
}

function createBlockWork(files: readonly number[], bytes: number): () => void {
  const source = randomBytes(bytes);
  const ring = Buffer.alloc(bytes);
  const copy = Buffer.alloc(bytes);
  let offset = 0;
  return () => {
    source.copy(ring);
    ring.copy(copy);
    createHash('sha256').update(copy).digest();
    for (const file of files) writeSync(file, copy, 0, bytes, offset);
    offset = offset + 2 * bytes > fileBytesMax ? 0 : offset + bytes;
  };
}

/** CPU µs of one Ed25519 verification with `node:crypto`. */
function measureVerification(messageBytes: number): number {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const message = randomBytes(messageBytes);
  const signature = sign(null, message, privateKey);
  return measureCpuMicros(() => void verify(null, message, publicKey, signature));
}

/** Writes chunks one after another from the start of a file. Returns the ms until each was durable. */
export function timeDurableWrites(file: number, chunkBytes: number, count: number): number[] {
  const chunk = randomBytes(chunkBytes);
  return Array.from({ length: count }, (_, index) => {
    const startMs = performance.now();
    writeSync(file, chunk, 0, chunkBytes, index * chunkBytes);
    fdatasyncSync(file);
    return performance.now() - startMs;
  });
}
