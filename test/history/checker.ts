/** Finds everything in a history that `docs/api.md` rules out. It believes nothing but hashes and times. */
import { readAccusation } from '../support/accusations.ts';
import { addTo, Chain, placeAt, RisingValue } from './chain.ts';
import {
  type Block,
  type History,
  mayBeDropped,
  type Operation,
  type Place,
  type Violation,
} from './history.ts';

type Finding = readonly [kind: Violation['kind'], detail: string];
type Check = (
  chain: Chain,
  operations: readonly Operation[],
  history: History,
) => Iterable<Finding>;

export function checkHistory(history: History): Violation[] {
  const checks = [
    blocks,
    transactions,
    places,
    denials,
    reads,
    rejections,
    streams,
    progress,
    accusations,
  ];
  return history.channels.flatMap((channel) => {
    const operations = history.operations.filter((each) => each.channel === channel.name);
    const chain = new Chain(channel, operations);
    return checks
      .flatMap((check: Check) => [...check(chain, operations, history)])
      .map(([kind, detail]) => ({ kind, channel: channel.name, detail }));
  });
}

const show = (value: Operation | Place | readonly Place[]): string => JSON.stringify(value);

/** One block for each number, with the hashes of its envelopes and of the block before it. */
function* blocks({ channel, blocks }: Chain): Iterable<Finding> {
  for (const { number, hash, previousHash, dataHash, hashOfEnvelopes } of channel.blocks) {
    const other = blocks[number] as Block;
    if (hash !== other.hash) yield ['fork', `block ${number} is ${hash} and ${other.hash}`];
    if (dataHash !== hashOfEnvelopes) yield ['wrong data hash', `block ${number}`];
    const previous = blocks[number - 1];
    if (hash === other.hash && previous !== undefined && previous.hash !== previousHash)
      yield ['broken link', `block ${number} does not follow block ${number - 1}`];
  }
}

/** Each transaction was submitted to this channel, and is ordered once unless its block was pruned. */
function* transactions(chain: Chain, operations: readonly Operation[]): Iterable<Finding> {
  const submitted = new Set(operations.map((each) => each.kind === 'submit' && each.label));
  for (const [label, places] of chain.placesByLabel)
    if (!submitted.has(label)) yield ['foreign transaction', `${label} at ${show(places)}`];
  const repeats = new Map<string, string>();
  for (const [name, places] of [...chain.placesById, ...chain.placesByLabel]) {
    const isRepeated = places
      .slice(1)
      .some(({ number }, before) => !chain.mayBePruned(places[before]!.number, number));
    if (isRepeated) repeats.set(show(places), name);
  }
  for (const [places, name] of repeats) yield ['ordered twice', `${name} at ${places}`];
}

/** Each place that was reported as decided or certified has that transaction. */
function* places(chain: Chain, operations: readonly Operation[]): Iterable<Finding> {
  for (const operation of operations) {
    if (operation.kind !== 'submit' && operation.kind !== 'status') continue;
    const place = placeAt('decided', operation) ?? placeAt('certified', operation);
    if (place === undefined || chain.isInGap(place.number)) continue;
    const found = chain.transactionAt(place);
    const isKept =
      found !== undefined &&
      found.id === operation.id &&
      (operation.kind === 'status' || found.label === operation.label) &&
      (place.hash === undefined || place.hash === chain.blocks[place.number]?.hash);
    if (!isKept) yield ['place not kept', show(operation)];
  }
}

/** No 404, and no end of a list, hides what any client knew to be certified when the request began. */
function* denials(chain: Chain, operations: readonly Operation[]): Iterable<Finding> {
  for (const operation of operations) {
    const height = chain.knownHeight.before(operation.start);
    if (operation.kind === 'status' && operation.answer.kind === 'absent') {
      const { oldest } = operation.answer;
      const places = chain.placesById.get(operation.id) ?? [];
      if (places.some(({ number }) => oldest <= number && number < height))
        yield ['false 404', `${show(places)}: ${show(operation)}`];
    } else if (operation.kind === 'block' && operation.answer.kind === 'absent') {
      const { name } = operation;
      const number = typeof name === 'number' ? name : chain.numbersByHash.get(name);
      if (number !== undefined && number < height) yield ['false 404', show(operation)];
    } else if (operation.kind === 'list' && operation.answer.kind === 'page') {
      const { ids, isLast } = operation.answer;
      const expected: string[] = [];
      let number = operation.from;
      for (; number < chain.blocks.length; number++) {
        if (expected.length >= ids.length && !(isLast && number < height)) break;
        expected.push(...(chain.blocks[number]?.transactions ?? []).map(({ id }) => id));
      }
      const isPrefix = ids.every((id, index) => id === expected[index]);
      if (!isPrefix || (isLast && ids.length < expected.length))
        yield ['wrong list', `${expected.length} transactions are due: ${show(operation)}`];
    }
  }
}

/** A read returns what it has asked for, and never less than the same orderer has said before. */
function* reads(chain: Chain, operations: readonly Operation[]): Iterable<Finding> {
  const certifiedAnswers = new Map<string, Operation[]>();
  const heightsByProcess = new Map<string, { at: number; value: number }[]>();
  for (const operation of operations) {
    const place = placeAt('certified', operation);
    if (place !== undefined && 'id' in operation)
      addTo(certifiedAnswers, `${operation.orderer} ${operation.id}`, operation);
    const isFound = operation.kind === 'block' && operation.answer.kind === 'found';
    const number = isFound ? operation.answer.number : place?.number;
    if (number !== undefined && operation.process !== undefined)
      addTo(heightsByProcess, operation.process, { at: operation.end, value: number });
  }
  const newest = new Map([...heightsByProcess].map(([key, all]) => [key, new RisingValue(all)]));
  for (const operation of operations) {
    const { orderer, process, disk, start, end } = operation;
    if (operation.kind === 'block' && operation.answer.kind === 'found') {
      const { name, answer } = operation;
      if (name !== 'latest' && name !== answer.number && name !== answer.hash)
        yield ['wrong block', show(operation)];
      if (name === 'latest' && answer.number < (newest.get(process ?? '')?.before(start) ?? 0))
        yield ['read went back', show(operation)];
    }
    if (operation.kind !== 'status') continue;
    const { kind } = operation.answer;
    if (kind !== 'admitted' && kind !== 'decided') continue;
    // After a crash, a repeat may be admitted again before the ledger has its block.
    const earlier = certifiedAnswers.get(`${orderer} ${operation.id}`)?.find((each) => {
      const isSame = kind === 'decided' ? each.disk === disk : each.process === (process ?? '');
      const { number } = placeAt('certified', each) as Place;
      return (
        isSame && each.end < start && !chain.mayBePruned(number, chain.knownHeight.before(end))
      );
    });
    if (earlier !== undefined) yield ['read went back', `${show(earlier)}, ${show(operation)}`];
  }
}

/**
 * An envelope is in no block if it was rejected, or if each request with it was refused. A conflict must name the
 * place of its *rival*, another envelope with that id. It is final until the block of the rival may be pruned.
 */
function* rejections(chain: Chain, operations: readonly Operation[]): Iterable<Finding> {
  const submissions = new Map<string, Submission[]>();
  for (const operation of operations) {
    if (operation.kind === 'submit') addTo(submissions, operation.label, operation);
    if (operation.kind !== 'stream' && operation.answer.kind === 'internal')
      yield ['internal error', show(operation)];
  }
  for (const [label, all] of submissions) {
    const places = chain.placesByLabel.get(label) ?? [];
    const areAllDenied = all.every(({ answer }) => ['refused', 'rejected'].includes(answer.kind));
    const denial =
      areAllDenied && places.length > 0
        ? all[0]
        : all.find((each) => isFalseRejection(chain, each, places));
    if (denial !== undefined) yield ['false rejection', `${show(places)}: ${show(denial)}`];
  }
}

type Submission = Operation & { kind: 'submit' };

/** `places`: those of the submitted envelope. */
function isFalseRejection(
  chain: Chain,
  { id, label, answer, end }: Submission,
  places: readonly Place[],
): boolean {
  if (answer.kind !== 'rejected') return false;
  const { rival } = answer;
  if (rival === undefined)
    return places.some(({ number }) => !chain.mayBePruned(number, chain.knownHeight.before(end)));
  const found = chain.transactionAt(rival);
  if (!chain.isInGap(rival.number) && (found?.id !== id || found?.label === label)) return true;
  return places.some(
    ({ number }) =>
      !chain.mayBePruned(Math.min(number, rival.number), Math.max(number, rival.number)),
  );
}

/** A stream has each block once, in order. `blocks` compares their content with the chain. */
function* streams(_: Chain, operations: readonly Operation[]): Iterable<Finding> {
  for (const operation of operations) {
    if (operation.kind !== 'stream') continue;
    if (operation.numbers.some((number, index) => number !== operation.from + index))
      yield ['broken stream', show(operation)];
  }
}

/** What a process has admitted is ordered, if it still ran when the faults had ended. */
function* progress(
  chain: Chain,
  operations: readonly Operation[],
  { healings }: History,
): Iterable<Finding> {
  const lastHealing = new Map(
    healings.flatMap(({ at, processes }) => processes.map((process) => [process, at] as const)),
  );
  for (const operation of operations) {
    if (operation.kind !== 'submit' || operation.answer.kind !== 'admitted') continue;
    const { process = '', start, end, id = '' } = operation;
    const isDue = end < (lastHealing.get(process) ?? 0) && !mayBeDropped(chain.channel, operation);
    const mayBeInGap = chain.channel.gaps.some(({ seenAt }) => start < seenAt);
    // By its id, because another envelope with that id may have won.
    if (isDue && !mayBeInGap && !chain.placesById.has(id))
      yield ['admitted and lost', show(operation)];
  }
}

/** No orderer lies, so none may ban or accuse another. One reports itself if it has lost its votes or its counter. */
function* accusations({ channel }: Chain, _: unknown, { warnings }: History): Iterable<Finding> {
  for (const warning of warnings.filter((each) => each.channel === channel.name))
    if (readAccusation(warning) !== undefined && warning['orderer'] !== warning.author)
      yield ['accusation', JSON.stringify(warning)];
}
