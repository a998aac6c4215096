/** The clock and the timers of Node, as the stages of a channel get them. */
export const systemTimers = {
  nowMs: (): number => performance.now(),
  after(ms: number, callback: () => void): () => void {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
};
