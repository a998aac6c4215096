/**
 * Divides the cores and the memory of the process (`machine.ts`) among its threads and buffers. The shares are the
 * defaults of settings, and bounds that hold for any number of channels. `docs/settings.md` has them as a table.
 */
import { type Machine, machine } from './machine.ts';

const mebibyte = 2 ** 20;
/** The heap and the compiled code of a thread that runs JavaScript. */
const threadBytes = 40 * mebibyte;
/** Measured: 2 MiB in a REST network and 3 MiB with Fabric. The rest is for the process itself. */
const idleChannelBytes = 4 * mebibyte;

export type Budget = Readonly<ReturnType<typeof divideMachine>>;

export const budget: Budget = divideMachine(machine);

export function divideMachine({ cores, memoryBytes, lockableBytes }: Omit<Machine, 'descriptors'>) {
  const quarter = Math.floor(memoryBytes / 4);
  const sixteenth = Math.floor(memoryBytes / 16);
  // Channel threads and verifiers each get a twelfth of the memory.
  const threadsOfKind = Math.max(1, Math.floor(quarter / 3 / threadBytes));
  // Half of the cores is left to the main thread, to signatures and to the disk.
  const channelThreads = Math.min(8, Math.ceil(cores / 2), threadsOfKind);
  return {
    /** The default of the setting `workers`: the threads that verify the signatures of one channel. */
    // A channel, its first verifier, the disk and V8 have threads anyway, so further verifiers need further cores.
    workers: cores < 8 ? 0 : Math.floor(Math.min(4, cores / 4, threadsOfKind / 2)),
    /** The default of the setting `channelThreads`. */
    channelThreads,
    /** Threads that verify signatures and blocks, for all channels together. */
    verifierThreads: Math.min(16, cores, threadsOfKind),
    /** Released buffers that each thread with channels keeps for their next use. */
    idleBufferBytes: Math.floor(sixteenth / (channelThreads + 1)),
    /** What all clients of a server can make it hold in each kind of buffer, such as unread responses. */
    // The minimum has room for the largest request of REST, and for the JSON of the largest block.
    clientBufferBytes: Math.max(64 * mebibyte, Math.min(256 * mebibyte, sixteenth)),
    /** The transactions, caches and duplicate windows of all channels (`orderer/host/channels/channel-memory.ts`). */
    channelBytes: quarter,
    /** An orderer joins no further channel, because even idle ones would not fit. */
    channelsMax: Math.floor(memoryBytes / idleChannelBytes),
    /** The rings of all connections to other orderers. */
    ringBytes: quarter,
    /** Of these, what NICs may pin. */
    pinnedBytes: Math.min(quarter, lockableBytes),
  };
}
