/** Makes a proposal from the configs in force. */
import { randomBytes } from 'node:crypto';
import { Failure } from '../../base/failure.ts';
import { configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import { type ChannelTerms, encodeTerms } from '../../ledger/consortium/terms.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { surveyNetwork } from '../channel/administration.ts';
import { fetchFurtherChannels } from '../channel/network-channels.ts';
import { genesisOf } from '../client/anchors.ts';
import { confirmChain } from '../client/chain-survey.ts';
import { networkUrls } from '../client/connection.ts';
import { channelUrls } from '../network/home.ts';
import { nonceFor } from './chains.ts';
import type { Proposal } from './proposal-file.ts';

export const validDaysDefault = 7;
export const dayMs = 24 * 60 * 60 * 1000;

/** A proposal on an outdated config is only refused. And an owner who hands over its orderers can read ever fewer. */
const surveyOptions = { acceptsDoubt: true };

/** The config of the first channel, and those of the further ones: of all, or of those in `wanted`. */
export async function fetchConfigs(
  wanted?: readonly string[],
  urls: readonly string[] = networkUrls(),
): Promise<VerifiedConfig[]> {
  const first = await fetchConfig(urls);
  const listed = first.consortium?.channels;
  const names =
    listed?.map(({ name }) => name) ??
    (await fetchFurtherChannels(await surveyNetwork(undefined, surveyOptions)));
  const unknown = wanted?.find((name) => name !== first.channel && !names.includes(name));
  if (unknown !== undefined) throw new Failure('failed', `There is no channel "${unknown}".`);
  const configs = [first];
  for (const [index, name] of names.entries()) {
    if (wanted?.includes(name) === false) continue;
    const config = await fetchConfig(channelUrls(urls, name));
    if (listed && !equalBytes(listed[index]!.genesis, genesisOf(config).hash))
      throw new Failure('unverified', `The orderers show another channel ${name} than is listed.`);
    configs.push(config);
  }
  return configs;
}

async function fetchConfig(urls: readonly string[]): Promise<VerifiedConfig> {
  const { config, doubt } = await confirmChain(urls).catch(() => confirmChain(urls, surveyOptions));
  if (doubt !== undefined)
    console.error(`The proposal will be refused if the config is outdated: ${doubt}.`);
  return config;
}

/** `configs`: of the first channel, and of each further one that the terms change. Throws like `encodeTerms`. */
export function draftChange(
  configs: readonly VerifiedConfig[],
  channels: readonly ChannelTerms[],
  validMs = validDaysDefault * dayMs,
): Proposal {
  const createdMs = Date.now();
  const nonce = configs.length > 0 ? nonceFor(configs) : randomBytes(24);
  return {
    kind: 'change',
    terms: encodeTerms({ nonce, createdMs, expiresMs: createdMs + validMs, channels }),
    chains: configs.map((config) => configsUpTo(config).map(({ bytes }) => bytes)),
    approvals: [],
    parts: [],
  };
}
