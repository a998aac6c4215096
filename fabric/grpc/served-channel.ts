/** Which channels Broadcast and Deliver serve. For clients, the others do not exist. */
import type { Channel } from '../channels/channel.ts';

export function isServed({ relation, status }: Channel): boolean {
  return relation === 'consenter' && status !== 'onboarding';
}
