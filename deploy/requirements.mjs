/**
 * What Verbatim needs of a machine, and the one sentence for each lack. Every executable runs this file first,
 * and imports all else later. So that an old Node gets as far as its sentence, this file imports only `node:os`,
 * and it and the executables have no syntax that Node 12 lacks.
 */
import { endianness } from 'node:os';

/** An error that the user can fix. Printed without a stack trace. */
export class SetupError extends Error {}

/** Runs `work` if this Node is new enough. A SetupError ends the process with this exit code. */
export async function runChecked(exitCode, work) {
  try {
    const [major, minor] = process.versions.node.split('.').map(Number);
    // Before 26.6, a request over TLS can wait behind a stream of the same client.
    if (major < 26 || (major === 26 && minor < 6))
      throw new SetupError(
        `Verbatim needs Node.js 26.6 or later, and this is ${process.versions.node}.`,
      );
    // Node has this exit code for a module that waits for what can no longer happen. It sets it only in the first one.
    const onStuck = () => process.exit(process.exitCode || 13);
    process.once('beforeExit', onStuck);
    await work();
    process.off('beforeExit', onStuck);
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    console.error(error.message);
    process.exit(exitCode);
  }
}

/** The addons use system calls of Linux, products of 128 bits, and little-endian memory that peers share. */
export const isSuitablePlatform = () =>
  process.platform === 'linux' && process.arch.endsWith('64') && endianness() === 'LE';

export function requirePlatform() {
  if (isSuitablePlatform()) return;
  throw new SetupError(
    `Orderers need Linux on a 64-bit little-endian processor, such as x64 or arm64, and this is ${process.platform} on ${process.arch}.`,
  );
}

/** A package has addons only for x64 and arm64 with glibc 2.34 or later, so the sentence names the C library. */
export function noCompilerError() {
  const { glibcVersionRuntime } = process.report.getReport().header;
  const library = glibcVersionRuntime === undefined ? 'musl' : `glibc ${glibcVersionRuntime}`;
  return new SetupError(
    `The addons that orderers need must be compiled for this machine (${process.arch}, ${library}), so install a C++ compiler (Debian, Ubuntu: apt-get install g++; Fedora, RHEL: dnf install gcc-c++; Alpine: apk add g++).`,
  );
}
