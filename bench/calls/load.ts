/** The load of one interface: each caller makes its next call when the last one has ended. */
import { randomInt, randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import type { Load, LoadPlans, Results } from '../harness/load.ts';
import type { Readable } from './chain.ts';
import { type Call, makeCall, type Place } from './interfaces/calls.ts';
import { type Event, eventAt } from './interfaces/events.ts';
import { openCalls } from './interfaces/open.ts';
import { runNode } from './interfaces/run-node.ts';
import { type Row, readsRange } from './rows.ts';

export type Turn = {
  readonly row: Row;
  /** No call begins after this time. Each caller makes at least one. */
  readonly seconds: number;
  readonly readable?: Readable | undefined;
};

/** A turn fails if its calls have not ended this long after its time. */
const overtimeSecondsMax = 120;

const oneCallProgram = fileURLToPath(new URL('interfaces/one-call.js', import.meta.url));

export const planCalls = (place: Place): LoadPlans => ({ module: import.meta.url, plans: [place] });

/** `start` resolves when the whole turn has ended, and `stop` then returns how many seconds it took. */
export async function openLoad(place: Place, results: Results): Promise<Load> {
  const calls = await openCalls(place);
  let takenSeconds = 0;
  return {
    async start(turn: Turn) {
      const { row, seconds, readable } = turn;
      // A command pays for the start of Node, so its references do, too.
      const isInNewProcess = row.group === 'commands' && place.kind !== 'command';
      const perform = (call: Call) =>
        isInNewProcess
          ? runNode([oneCallProgram], JSON.stringify([place, call]))
          : makeCall(calls, call);
      const eventCount = readsRange(row) ? readable!.range.count : (row.listLength ?? 1);
      const startMs = performance.now();
      const callAgainAndAgain = async (): Promise<void> => {
        do {
          await results.latencies.time(() => perform(createCall(turn)));
          results.transactions += eventCount;
        } while (performance.now() - startMs < 1000 * seconds);
      };
      const onOvertime = (): never => {
        throw new Error(`a call has not ended after ${overtimeSecondsMax} s`);
      };
      const timer = setTimeout(onOvertime, 1000 * (seconds + overtimeSecondsMax));
      await Promise.all(Array.from({ length: row.callers }, callAgainAndAgain));
      takenSeconds = (performance.now() - startMs) / 1000;
      clearTimeout(timer);
    },
    stop: async () => takenSeconds,
  };
}

/** Each write has a new key, and each read is for an event of the range, chosen at random. */
function createCall({ row, readable }: Turn): Call {
  const { call: name, bytes = 0, listLength: length = 0 } = row;
  const createEvent = (): Event => ({ key: randomUUID(), bytes });
  if (name === 'write') return { name, input: createEvent() };
  if (name === 'writeList') return { name, input: Array.from({ length }, createEvent) };
  if (name === 'status' || name === 'tail') return { name, input: undefined };
  const { range, ids } = readable!;
  if (name === 'follow' || name === 'readPages') return { name, input: range };
  const index = randomInt(range.count);
  const event = eventAt(range.first + index, range.bytes);
  return name === 'lookUp'
    ? { name, input: event }
    : { name, input: { ...event, id: ids[index]! } };
}
