/** The commands that are in no table. Each list has names, separated by commas. */

/** By the test that kills them. They need several machines, or run until they are stopped. */
export const killedElsewhere: Readonly<Record<string, string>> = {
  'cluster/consortium-interruptions': 'card, approve, join, apply, rekey, move',
  'cluster/consortium-interrupted-recovery': 'restart, stop',
  'cluster/manual-interruptions':
    'host, network move, network attach, network clients copy, network publish',
  'cluster/coordination-faults': 'coordination start',
  'cluster/killed-commands': 'start, counter run',
};

/**
 * These change no file of their own. In a consortium, a command that reads the chain may move the machine's anchor,
 * and a command of the coordination service may fetch a snapshot. `cli/durable-files` tests how the anchor is written,
 * and `coordination/import` repeats an interrupted import.
 */
export const changingNoFiles = `
  network status, network kill, network logs, network channels list, network administrator list, network writers,
  network clients list, fabric network status, fabric network kill, fabric network logs, fabric network env,
  fabric network clients list, sign, status, probe, counter show, rdma devices, rdma check,
  get block, get header, get transactions, get tx, get receipt, get evidence, get genesis, get anchor, get proof,
  get pass, sidecar, get checkpoint, get policy, verify receipt, verify evidence, verify block, verify chain, verify anchor, verify proof,
  propose network, propose add, propose remove, propose replace, propose key, propose members, propose channel,
  propose writers add, propose writers remove, propose settings, propose restart,
  coordination ls, coordination get, coordination set, coordination create, coordination rm, coordination stat,
  coordination watch, coordination lock, coordination elect, coordination sessions, coordination locks,
  coordination probe, coordination limits, coordination import`;
