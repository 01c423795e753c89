/**
 * Default size of libuv's thread pool. Half of it is for disks (thread-pool.ts). Idle threads cost nothing measurable.
 */
export const POOL_THREADS = "32";
