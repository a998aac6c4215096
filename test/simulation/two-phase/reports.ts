/** Attacks with reports that its counter did not make, or made earlier. */
import type { Report } from '../../../counter/interface.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import type { AttackHooks, Step } from '../byzantine/interceptor.ts';
import type { AttackSetup } from '../byzantine/messages.ts';
import { decodeReport, encodeReport, randomDigest } from './messages.ts';

/** Replaces its channel's reports of these steps. `earlier`: one that it sent before, or the same. */
function forgeReports(
  setup: AttackSetup,
  steps: readonly Step[],
  forge: (report: Report, to: PeerId, earlier: Report) => readonly Report[],
): AttackHooks {
  const sent: Report[] = [];
  return {
    transformSent(to, message) {
      const report = decodeReport(setup, message);
      if (report?.replica !== setup.self) return [message];
      if (sent.at(-1)?.signature !== report.signature) sent.push(report);
      if (!steps.includes(setup.forger.stepOf(setup, message)!)) return [message];
      const forged = forge(report, to, setup.random.pick(sent.slice(-8)));
      return forged.map((each) => (each === report ? message : encodeReport(each)));
    },
  };
}

/** Sends some peers a vote for another chain, an earlier vote, or an earlier one after the newest. */
export function equivocateReports(setup: AttackSetup): AttackHooks {
  const variant = setup.random.pick(['head', 'earlier', 'both']);
  return forgeReports(setup, ['prepare', 'commit'], (report, to, earlier) => {
    if (variant === 'both') return [report, earlier];
    if (to % 2 === 1) return [report];
    return [variant === 'head' ? { ...report, head: randomDigest(setup) } : earlier];
  });
}

/** Claims a higher vote in its view-changes than its counter has, beside the true one or in its place. */
export function overstateLastVote(setup: AttackSetup): AttackHooks {
  const { random, context } = setup;
  return forgeReports(setup, ['view-change'], (report) => {
    const sequence = report.sequence + random.pick([1, context.window, 2 ** 40]);
    const forged = { ...report, votedView: report.view - 1, sequence, head: randomDigest(setup) };
    return random.pick([[forged], [forged, report], [report, forged]]);
  });
}

/** Claims an earlier vote in its view-changes, with the signature of either report. */
export function hideLastVote(setup: AttackSetup): AttackHooks {
  return forgeReports(setup, ['view-change'], (report, _to, earlier) => {
    const { signature } = setup.random.pick([report, earlier]);
    return [{ ...earlier, view: report.view, signature }];
  });
}

/** Begins its view at some peers only, or claims that it begins with an earlier chain. */
export function forgeNewViews(setup: AttackSetup): AttackHooks {
  const variant = setup.random.pick(['some', 'earlier']);
  return forgeReports(setup, ['new-view'], (report, to, { sequence, head }) => {
    if (variant === 'some') return to % 2 === 0 ? [report] : [];
    return [{ ...report, sequence: Math.min(sequence, report.sequence - 1), head }].filter(
      (forged) => forged.sequence >= 0,
    );
  });
}
