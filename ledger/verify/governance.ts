/** Who governs a channel, and how it came to that, in the words of `verbatim status` and of the dashboard. */
import { parseBlock } from '../block.ts';
import { timeOfBlock } from '../config/config.ts';
import { describeChange, describeKey } from '../consortium/describe-change.ts';
import { type Approvers, approversOf } from '../consortium/history.ts';
import type { Crypto } from '../crypto-interface.ts';
import { configsUpTo, type VerifiedConfig } from './anchor.ts';

export type HistoryEntry = Approvers & {
  readonly block: number;
  /** The agreed time, in ms since 1970. It is 0 for block 0 and for restarts. */
  readonly timeMs: number;
  /** Says what kind of change it is, and who has approved it. */
  readonly summary: string;
  readonly changes: readonly string[];
};

export const listMembers = ({ consortium, consenters }: VerifiedConfig) =>
  (consortium?.members ?? []).map(({ name, key, orderer }, row) => ({
    name,
    key: describeKey(key),
    orderer,
    address: consenters[row]!.addresses!.api,
  }));

const events: Readonly<Record<Approvers['kind'], string>> = {
  founding: 'Founded',
  agreed: 'Approved',
  own: 'Own change',
  administrators: 'Approved',
  'new-epoch': 'New epoch, requested',
  restart: 'Chain restart, signed',
};

/** The newest changes, oldest first. A mere new epoch is no change. */
export function listHistory(
  crypto: Crypto,
  newest: VerifiedConfig,
  countMax = Number.POSITIVE_INFINITY,
): HistoryEntry[] {
  const entries: HistoryEntry[] = [];
  for (const config of configsUpTo(newest).reverse()) {
    if (entries.length === countMax) break;
    const { previous, bytes, block, isRestart } = config;
    const approvers = approversOf(crypto, previous, bytes);
    const { kind, names, proposal } = approvers;
    const changes = describeChange(previous, config);
    if (kind === 'new-epoch' && changes.length === 0) continue;
    const timeMs = isRestart ? 0 : timeOfBlock(parseBlock(bytes)!);
    const by = names.length > 0 ? ` by ${names.join(', ')}` : '';
    const summary = `${events[kind]}${by}${proposal ? ` (proposal ${proposal})` : ''}.`;
    entries.push({ block, timeMs, ...approvers, summary, changes });
  }
  return entries.reverse();
}
