/*
 * A follower rejoins the ISR under continuous writes: src/broker/replication/leader/watermark-wait-for-joiners.ts and
 * src/broker/replication/follower/followed-partition.ts.
 *
 * Offsets are distances below the high watermark. The ISR commits up to RATE records during each of the follower's
 * round trips, and a fetch copies up to FETCH, so the load is sustainable. The follower may stop at any time. A new
 * leader epoch or a premature deadline may discard the leader's evidence, a bounded number of times.
 *
 * Safety: a follower joins only with every committed record synced, and commits wait only for one that is close.
 * Liveness: a running follower joins, and a stopped one does not block commits.
 *
 * check: safety pass
 * check: liveness pass
 * check: liveness fail -DNO_WAIT
 * check: liveness fail -DNO_DEADLINE
 * check: safety fail -DCOUNT_UNSYNCED
 * check: safety fail -DCAUGHT_UP_AFTER_ELECTION
 */
#define RATE 2
#define FETCH 3
#define BACKLOG 7
#define NO_FETCH 255

byte missing = BACKLOG;       /* committed, and neither in the follower's log nor on the way there */
byte sinceCounted = NO_FETCH; /* commits since the last counted fetch */
byte sinceFetch, resets;
bool unsynced, counts = true, awaited, inSync, stopped;

active proctype leader() {
end:
  do
  :: d_step {
       !awaited && !inSync && sinceFetch < RATE ->
       missing++; sinceFetch++;
       sinceCounted = (sinceCounted == NO_FETCH -> NO_FETCH : sinceCounted + 1)
     }
  :: d_step {
       resets < 2 -> resets++; sinceCounted = NO_FETCH;
#ifdef CAUGHT_UP_AFTER_ELECTION
       awaited = true;
#else
       awaited = false;
#endif
       assert(!awaited || missing <= RATE)
     }
  :: d_step { resets < 2 -> resets++ } /* fairness must not force a reset */
#ifndef NO_DEADLINE
  :: d_step { awaited && stopped -> awaited = false }
#endif
  od
}

active proctype follower() {
end:
  do
  :: d_step {
       !stopped && !inSync ->
#ifndef COUNT_UNSYNCED
       unsynced = unsynced && !counts;
#endif
       /* The fetch reaches the leader. */
       if
       :: counts && missing == 0 -> assert(!unsynced); inSync = true
       :: counts && missing > 0 ->
#ifndef NO_WAIT
          awaited = sinceCounted != NO_FETCH && missing <= sinceCounted;
#endif
          assert(!awaited || missing <= RATE);
          sinceCounted = 0
       :: else
       fi;
       /* The response. The follower syncs before its next fetch only if this one reaches the high watermark. */
       unsynced = unsynced || missing > 0;
       missing = (missing > FETCH -> missing - FETCH : 0);
       counts = missing == 0;
       sinceFetch = 0
     }
  :: d_step { !inSync -> stopped = true }
  od
}

ltl settles { <> [] (inSync || (stopped && !awaited)) }
