/** Counters with cheap signatures, which only a test that calls `sign` can make. */
import { strict as assert } from 'node:assert';
import { fromHex } from '../../base/text.ts';
import { Counter, type CounterPlatform } from '../../counter/counter.ts';
import { toHex } from '../../counter/fields.ts';
import type {
  CounterAnswer,
  CounterEpoch,
  CounterMember,
  Report,
} from '../../counter/interface.ts';
import { sha256 } from '../../counter/process/platform.ts';

export const channel = 'main';

/** 32 equal bytes in hex. */
export const digestOf = (byte: number): string => toHex(new Uint8Array(32).fill(byte));

export const sign = (key: string, bytes: Uint8Array): string =>
  toHex(sha256(fromHex(key)!, bytes)).repeat(2);

let instancesDrawn = 0;

export function platformWith(key: string): CounterPlatform {
  return {
    key,
    sha256,
    sign: (bytes) => sign(key, bytes),
    verify: (signer, bytes, signature) => signature === sign(signer, bytes),
    drawInstance: () => (++instancesDrawn).toString(16).padStart(48, '0'),
  };
}

export function epochWith(members: readonly CounterMember[]): CounterEpoch {
  const listed = members.map(({ key, instance }) => ({ key, instance }));
  return { channel, number: 7, id: digestOf(0xee), sequence: 100, members: listed };
}

/** n counters that have opened the same epoch. */
export function openCounters(n: number): { epoch: CounterEpoch; counters: Counter[] } {
  const platforms = Array.from({ length: n }, (_, replica) => platformWith(digestOf(replica + 1)));
  const epoch = epochWith(
    platforms.map(({ key, drawInstance }) => ({ key, instance: drawInstance() })),
  );
  const counters = platforms.map(
    (platform, replica) =>
      new Counter(platform, channel, { instance: epoch.members[replica]!.instance }),
  );
  for (const counter of counters) reportOf(counter.call({ kind: 'open', epoch }));
  return { epoch, counters };
}

export function reportOf(answer: CounterAnswer): Report {
  assert(answer.kind === 'report', `expected a report: ${JSON.stringify(answer)}`);
  return answer.report;
}
