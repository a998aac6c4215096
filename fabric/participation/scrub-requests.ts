/**
 * The resources of `verbatim server scrub` below `/participation/v1/channels`, which Fabric's orderers do not have:
 *
 *     POST _scrub                  checks keys and settings, and lists the channels. No channel can have this name
 *     POST <name>/scrub?step=<n>   takes one step of the check of a channel, as `/v1/scrub` of the REST interface does
 */
import { describeFailures, type Port } from '../../api/port.ts';
import type { Damage } from '../../ledger/store-interface.ts';
import { ApiError, answerWith, type Methods, queryOf } from './answers.ts';

type OwnFiles = Readonly<Record<'damage' | 'repaired', readonly Damage[]>>;

export type ScrubStart = OwnFiles & { readonly channels: readonly string[] };

export type ScrubContext = {
  readonly port: Pick<Port, 'channel' | 'channels'>;
  checkOwnFiles(): Promise<OwnFiles>;
};

/** `name`: undefined for `_scrub`. */
export const scrubMethods = (context: ScrubContext, name: string | undefined): Methods => ({
  async POST(request) {
    if (name === undefined) return answerWith(await begin(context));
    return answerWith(await takeStep(context, name, queryOf(request).get('step') ?? '0'));
  },
});

async function begin({ port, checkOwnFiles }: ScrubContext): Promise<ScrubStart> {
  return { ...(await checkOwnFiles()), channels: port.channels().map(({ name }) => name) };
}

async function takeStep({ port }: ScrubContext, name: string, step: string) {
  if (!/^\d{1,15}$/.test(step)) throw new ApiError(400, 'step must be a whole number');
  const summary = port.channels().find((channel) => channel.name === name);
  if (summary === undefined) throw new ApiError(404, 'channel does not exist');
  const result = await port
    .channel(name)
    ?.scrub(Number(step))
    .catch(({ message }: Error) => message);
  if (typeof result === 'object') return result;
  throw new ApiError(409, result ?? describeFailures(summary.checks).join('; '));
}
