/**
 * Default size of libuv's thread pool. Half of it is for disks (thread-pool-limiter.ts). Idle threads cost nothing
 * measurable.
 */
export const POOL_THREADS = "32";
