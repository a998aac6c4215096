/**
 * The time of one write alone, and behind a gateway that of one signed transaction sent directly to
 * an orderer. Both are measured in short turns, so that they see the same speed of the machine and
 * the same compiled code.
 */

import { Histogram } from '../harness/histogram.ts';
import { openSubmitter } from '../rest/load.ts';
import type { CoordinationService } from './gateways.ts';
import { openClients } from './loads.ts';

/** A client of one server, with one request at a time. */
type Writer = {
  readonly latencies: Histogram;
  /** Work before a request that is not part of its time. */
  renew?(): void;
  write(): Promise<unknown>;
  close(): Promise<void> | void;
};

const sliceMs = 50;
/** About what the envelope in which a gateway submits one setData adds to the data. */
const envelopeOverheadBytes = 330;

export async function measureLoneWrites(
  { ports, orderers }: CoordinationService,
  warmupSeconds: number,
  seconds: number,
  dataBytes: number,
) {
  const network = orderers?.network;
  const request = { operation: 'setData', dataBytes } as const;
  const clients = (await openClients(ports, ports.length, 'lone', request)).map(
    ({ connection, frame }): Writer => ({
      latencies: new Histogram(),
      write: () => connection.request(frame),
      close: () => connection.close(),
    }),
  );
  const submitters =
    network?.orderers.map(
      (id): Writer => ({
        latencies: new Histogram(),
        ...openSubmitter(network, id, dataBytes + envelopeOverheadBytes),
      }),
    ) ?? [];
  const groups = [clients, submitters].filter((group) => group.length > 0);
  await writeInTurns(groups, warmupSeconds);
  for (const { latencies } of groups.flat()) latencies.counts.fill(0);
  await writeInTurns(groups, seconds);
  await Promise.all(groups.flat().map((writer) => writer.close()));
  const figures = combineLatencies(clients).figures();
  const orderingP50Ms = combineLatencies(submitters).percentile(0.5);
  const mediansMs = submitters.map(({ latencies }) => latencies.percentile(0.5));
  const ofOrderers = network && {
    /** Until a transaction is certified, with all orderers in turn, as in `--one-in-flight`. */
    orderingP50Ms,
    /** The same at the orderer that is fastest, usually the primary. */
    fastestOrdererP50Ms: Math.min(...mediansMs.filter((ms) => ms > 0)),
    addedP50Ms: figures.p50Ms - orderingP50Ms,
  };
  return { ...figures, ...ofOrderers };
}

/** The groups alternate until each has had `seconds`. Its writers take turns in its slices. */
export async function writeInTurns(groups: readonly Writer[][], seconds: number): Promise<void> {
  const endMs = performance.now() + 1000 * seconds * groups.length;
  for (let turn = 0; performance.now() < endMs; turn++) {
    for (const group of groups) await writeSlice(group[turn % group.length]!);
  }
}

async function writeSlice(writer: Writer): Promise<void> {
  const endMs = performance.now() + sliceMs;
  while (performance.now() < endMs) {
    writer.renew?.();
    await writer.latencies.time(writer.write);
  }
}

function combineLatencies(writers: readonly Writer[]): Histogram {
  const all = new Histogram();
  for (const { latencies } of writers) all.add(latencies);
  return all;
}
