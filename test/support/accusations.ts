/** The entries of an orderer's log that call an orderer faulty. The simulator and the history checker look for them. */

export const accusingMessages: readonly unknown[] = [
  'suspicion',
  'catch-up: a peer returned invalid blocks',
  'block repair: a peer returned an invalid block',
  'chain follower: invalid blocks',
  'history check: blocks of another chain',
  'invalid cosignature received',
];

/** Undefined for any other entry. An entry with `offence` reports a ban by the transport. */
export function readAccusation(entry: Readonly<Record<string, unknown>>): string | undefined {
  const { message, what, why, offence } = entry;
  if (!accusingMessages.includes(message) && offence !== true) return undefined;
  return String(what ?? `${message}: ${why}`);
}
