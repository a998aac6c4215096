/** Conformance tests for every implementation of `Journal`. */
import type { Test } from 'tap';
import type { Journal, JournalRecord, JournalState } from '../../orderer/journal/journal.ts';

/** A journal that a test can open several times. */
export type JournalUnderTest = {
  open(
    mode: 'sync' | 'memory',
    visit: (record: JournalRecord) => void,
  ): Promise<{ journal: Journal; state: JournalState }>;
  /** Simulates a power failure: the next `open` finds durable records only. */
  crash(): Promise<void>;
};

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const bytes = (words: string): Uint8Array => new TextEncoder().encode(words);
const untilDurable = (journal: Journal): Promise<void> =>
  new Promise((done) => journal.whenDurable(done));

/** Opens the journal and lists its records as `kind/sequence/view text`. */
async function openAndRead(
  subject: JournalUnderTest,
  mode: 'sync' | 'memory' = 'sync',
): Promise<{ journal: Journal; state: JournalState; records: string[] }> {
  const records: string[] = [];
  const { journal, state } = await subject.open(mode, (record) => {
    const { kind, sequence, view } = record;
    records.push(`${kind}/${sequence}/${view} ${text(record.bytes)}`);
  });
  return { journal, state, records };
}

export function journalSuite(t: Test, createSubject: (t: Test) => Promise<JournalUnderTest>): void {
  t.test('journal: a new journal is intact and empty', async (t) => {
    const { journal, state, records } = await openAndRead(await createSubject(t));
    t.strictSame(state, { kind: 'intact' });
    t.strictSame(records, []);
    await journal.close();
  });

  t.test(
    'journal: durable records are replayed after a crash, in order and unchanged',
    async (t) => {
      const subject = await createSubject(t);
      const { journal } = await openAndRead(subject);
      journal.append(1, 7, 3, [bytes('a '), bytes('vote')]);
      journal.append(255, 2 ** 40, 2 ** 32 - 1, []);
      await untilDurable(journal);
      journal.append(2, 8, 3, [bytes('another')]);
      await untilDurable(journal);
      await subject.crash();
      const after = await openAndRead(subject);
      t.strictSame(after.state, { kind: 'intact' });
      t.strictSame(after.records, [
        '1/7/3 a vote',
        `255/${2 ** 40}/${2 ** 32 - 1} `,
        '2/8/3 another',
      ]);
      await after.journal.close();
    },
  );

  t.test('journal: parts are copied before append returns', async (t) => {
    const subject = await createSubject(t);
    const { journal } = await openAndRead(subject);
    const part = bytes('first');
    journal.append(1, 1, 0, [part]);
    part.set(bytes('later'));
    await untilDurable(journal);
    await journal.close();
    const after = await openAndRead(subject);
    t.strictSame(after.records, ['1/1/0 first']);
    await after.journal.close();
  });

  t.test('journal: whenDurable callbacks are called in the order of the calls', async (t) => {
    const subject = await createSubject(t);
    const { journal } = await openAndRead(subject);
    const order: number[] = [];
    await new Promise<void>((resolve) => {
      for (let i = 0; i < 20; i += 1) {
        if (i % 3 === 0) journal.append(1, i, 0, [bytes('vote')]);
        journal.whenDurable(() => {
          order.push(i);
          if (i === 5) journal.whenDurable(() => order.push(100));
          if (i === 19) journal.whenDurable(resolve);
        });
      }
    });
    t.strictSame(
      order.filter((i) => i < 100),
      [...Array(20).keys()],
    );
    t.ok(order.indexOf(100) > order.indexOf(5));
    await journal.close();
  });

  t.test('journal: a record of several MiB is replayed completely', async (t) => {
    const subject = await createSubject(t);
    const { journal } = await openAndRead(subject);
    const large = new Uint8Array(3_000_001).map((_, i) => (i * 7) % 251);
    journal.append(1, 1, 0, [bytes('before')]);
    journal.append(2, 1, 0, [large]);
    journal.append(3, 1, 0, [bytes('behind')]);
    await untilDurable(journal);
    await subject.crash();
    const found: boolean[] = [];
    const after = await subject.open('sync', (record) => {
      found.push(record.kind !== 2 || Buffer.compare(record.bytes, large) === 0);
    });
    t.strictSame(found, [true, true, true]);
    await after.journal.close();
  });

  t.test('journal: trimming keeps every record of later sequences', async (t) => {
    const subject = await createSubject(t);
    const { journal } = await openAndRead(subject);
    for (let sequence = 1; sequence <= 50; sequence += 1) {
      journal.append(1, sequence, 0, [new Uint8Array(2000)]);
      if (sequence % 10 === 0) await untilDurable(journal);
      if (sequence > 20) journal.trim(sequence - 20);
    }
    await untilDurable(journal);
    await subject.crash();
    const remaining = new Set<number>();
    const after = await subject.open('sync', (record) => remaining.add(record.sequence));
    t.strictSame(after.state, { kind: 'intact' });
    for (let sequence = 31; sequence <= 50; sequence += 1) t.ok(remaining.has(sequence));
    await after.journal.close();
  });

  t.test('journal: a clean shutdown in memory mode loses no record', async (t) => {
    const subject = await createSubject(t);
    const first = await openAndRead(subject, 'sync');
    first.journal.append(1, 1, 0, [bytes('sync')]);
    await first.journal.close();
    const second = await openAndRead(subject, 'memory');
    t.equal(second.journal.mode, 'memory');
    second.journal.append(1, 2, 0, [bytes('memory')]);
    let isDurable = false;
    second.journal.whenDurable(() => {
      isDurable = true;
    });
    t.ok(isDurable, 'the callback is called synchronously');
    await second.journal.close();
    const third = await openAndRead(subject, 'memory');
    t.strictSame(third.state, { kind: 'intact' });
    t.strictSame(third.records, ['1/1/0 sync', '1/2/0 memory']);
    await third.journal.close();
  });

  t.test(
    'journal: a crash in memory mode loses all records, and the next start reports amnesia',
    async (t) => {
      const subject = await createSubject(t);
      const first = await openAndRead(subject, 'memory');
      first.journal.append(1, 1, 0, [bytes('vote')]);
      await subject.crash();
      const second = await openAndRead(subject);
      t.equal(second.state.kind, 'amnesia');
      t.strictSame(second.records, []);
      await second.journal.close();
    },
  );

  t.test(
    'journal: amnesia is reported at each start until the first record is durable',
    async (t) => {
      const subject = await createSubject(t);
      await openAndRead(subject, 'memory');
      await subject.crash();
      t.equal((await openAndRead(subject)).state.kind, 'amnesia');
      await subject.crash();
      const third = await openAndRead(subject);
      t.equal(third.state.kind, 'amnesia', 'after a crash before the first record');
      third.journal.append(9, 0, 0, [bytes('recovering')]);
      await untilDurable(third.journal);
      await subject.crash();
      const fourth = await openAndRead(subject);
      t.strictSame(fourth.state, { kind: 'intact' });
      t.strictSame(fourth.records, ['9/0/0 recovering']);
      await fourth.journal.close();
    },
  );

  t.test('journal: a closed journal rejects records and can be closed again', async (t) => {
    const { journal } = await openAndRead(await createSubject(t));
    await journal.close();
    await journal.close();
    t.throws(() => journal.append(1, 1, 0, []));
  });
}
