/**
 * Interrupts a journal at every write and sync of a simulated disk: by killing its process, by a
 * power failure, and by a disk error (D1 D3 D5 D10 D22 P1).
 */
import t from 'tap';
import { createJournal, openJournal } from '../../orderer/journal/disk-journal.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { VirtualDisk } from '../support/virtual-disk.ts';

/** Small segments, so that a few records need several. */
const location = { orderer: 2, genesis: new Uint8Array(32).fill(7), segmentBytes: 16_384 };
const unlimited = Number.POSITIVE_INFINITY;
const crashKinds = ['killed process', 'power failure', 'disk error'] as const;

/** The mark of the journal is never earlier than this. */
function atOnce(action: () => void): () => void {
  queueMicrotask(action);
  return () => {};
}

class Machine {
  readonly #disk: VirtualDisk;
  /** Writes and syncs until the interruption. */
  #stepsLeft = unlimited;
  #onInterrupt: (end: () => void) => void = () => {};
  /** Sequences of records that were reported durable or replayed, and not trimmed. */
  readonly #expected = new Set<number>();

  constructor(seed: number) {
    this.#disk = new VirtualDisk({
      random: new SeededRandom(BigInt(seed), 'disk'),
      scheduleCompletion: (end) => {
        if (this.#stepsLeft-- > 0) queueMicrotask(end);
        else this.#onInterrupt(end);
      },
    });
  }

  create(): Promise<void> {
    return createJournal({ ...location, folder: this.#disk.mount().folder('journal') });
  }

  /** Opens the journal, appends records and closes it. Returns false if it was interrupted. */
  async run(
    records: number,
    steps = unlimited,
    crashKind: (typeof crashKinds)[number] = 'killed process',
  ) {
    this.#stepsLeft = steps;
    let isComplete = true;
    const interrupted = new Promise<void>((resolve) => {
      this.#onInterrupt = (step) => {
        isComplete = false;
        setImmediate(resolve);
        if (crashKind !== 'disk error') return;
        // The disk fails once: a journal that wrongly repeats the write would succeed.
        this.#stepsLeft = unlimited;
        this.#disk.faults.add('failing');
        queueMicrotask(step);
      };
    });
    const running = this.#appendRecords(records).catch((error) => {
      if (error.code !== 'EIO') throw error;
    });
    await Promise.race([running, interrupted]);
    if (crashKind === 'power failure') this.#disk.cutPower();
    else this.#disk.detach();
    return isComplete;
  }

  async #appendRecords(records: number): Promise<void> {
    const found: number[] = [];
    const home = this.#disk.mount();
    const { journal, state } = await openJournal(
      {
        ...location,
        folder: home.folder('journal'),
        mark: { folder: home.folder('mark'), setTimer: atOnce, onError: () => {} },
        mode: 'sync',
        onFatal: () => {},
      },
      ({ sequence }) => found.push(sequence),
    );
    if (state.kind === 'amnesia') throw new Error(`amnesia: ${state.why}`);
    const missing = [...this.#expected].filter((sequence) => !found.includes(sequence));
    if (missing.length > 0) throw new Error(`lost ${missing}`);
    for (const sequence of found) this.#expected.add(sequence);
    const first = (found.at(-1) ?? 0) + 1;
    for (let sequence = first; sequence < first + records; sequence++) {
      journal.append(1, sequence, 0, [new Uint8Array(1500 * (sequence % 4)).fill(sequence)]);
      await new Promise<void>((resolve) => journal.whenDurable(resolve));
      this.#expected.add(sequence);
      for (const kept of this.#expected) if (kept <= sequence - 4) this.#expected.delete(kept);
      journal.trim(sequence - 4);
    }
    await journal.close();
  }
}

for (const crashKind of crashKinds) {
  t.test(
    `journal: a ${crashKind} at any step loses no record that was reported durable or replayed`,
    async (t) => {
      let crashes = 0;
      for (let seed = 0; seed < 6; seed++) {
        for (let steps = 0, isComplete = false; !isComplete; steps++, crashes++) {
          const machine = new Machine(seed);
          await machine.create();
          await machine.run(seed);
          try {
            isComplete = await machine.run(6, steps, crashKind);
            // Records that this start replays must survive a power failure directly after it.
            await machine.run(0, unlimited, 'power failure');
            await machine.run(0);
          } catch (error) {
            t.fail(`seed ${seed}, after ${steps} steps: ${(error as Error).message}`);
          }
        }
      }
      t.ok(crashes > 60, `${crashes} crashes`);
    },
  );
}
