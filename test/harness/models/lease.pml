/*
 * Lease handover between controllers: src/controller/raft/core/broker-lease-window.ts and
 * src/controller/coordination/failure-detector/broker-liveness.ts.
 *
 * There are three voters. The old leader renews a broker's lease while the follower acknowledges its rounds. The
 * follower then elects the successor, which never hears from the broker and moves its coordinators.
 *
 * Safety: the broker does not rely on its lease once they have moved. Liveness: they do move.
 *
 * Messages may be delayed for any time or lost, the follower may restart, and the old leader and the broker may be
 * suspended. The follower may vote at any time: safety must not depend on election timeouts. Every time is a countdown
 * in ticks. A slow clock is modelled as a countdown that starts DRIFT ticks higher.
 *
 * check: safety pass
 * check: liveness pass
 * check: safety fail -DRENEW_WITHOUT_MAJORITY
 * check: safety fail -DRENEWAL_FROM_ACK
 * check: safety fail -DLEASE_FROM_RESPONSE
 * check: safety fail -DVOTE_WITHOUT_RENEWAL
 * check: safety fail -DRESTART_FORGETS
 * check: safety fail -DMARGIN=0
 * check: safety fail -DSUSPEND_STOPS_LEADER_CLOCK
 * check: safety fail -DSUSPEND_STOPS_BROKER_CLOCK
 * check: liveness fail -DWAIT_FOR_BROKER
 */
#define RENEWAL 3
#define LEASE 2
#define DRIFT 1
#ifndef MARGIN
#define MARGIN DRIFT
#endif
#define DOWN(t) t = (t > 0 -> t - 1 : 0)

mtype = { none, sent, answered };
mtype round = none, heartbeat = none, vote = none;
byte roundLeft, heartbeatLeft; /* what the message in flight is worth, counted from when it was sent */
byte renewal;                  /* old leader: mayRenew */
byte promised;                 /* follower: renewedUntilMs */
byte voteSays;                 /* renewalMs in its vote */
byte waiting;                  /* successor: coordinatesUntilMs */
byte lease;                    /* broker: undisputed */
bool moved;

active proctype Time() {
  do
  :: atomic {
       DOWN(promised); DOWN(waiting);
       if
       :: DOWN(renewal); DOWN(roundLeft)
#ifdef SUSPEND_STOPS_LEADER_CLOCK
       :: skip
#endif
       fi;
       if
       :: DOWN(lease); DOWN(heartbeatLeft)
#ifdef SUSPEND_STOPS_BROKER_CLOCK
       :: skip
#endif
       fi
     }
  od
}

active proctype OldLeader() {
  do
  :: atomic { round = sent; roundLeft = RENEWAL + DRIFT }
#ifdef RENEWAL_FROM_ACK
  :: atomic { round == answered -> round = none; renewal = RENEWAL }
#else
  :: atomic { round == answered -> round = none; renewal = roundLeft }
#endif
#ifdef RENEW_WITHOUT_MAJORITY
  :: atomic { heartbeat == sent -> heartbeat = answered }
#else
  :: atomic { heartbeat == sent && renewal > 0 -> heartbeat = answered }
#endif
  od
}

active proctype Follower() {
  do
  :: atomic { round == sent -> round = answered; promised = RENEWAL + MARGIN }
#ifdef RESTART_FORGETS
  :: promised = 0
#else
  :: promised = RENEWAL + MARGIN /* a restart */
#endif
  :: atomic { vote = sent; voteSays = promised; break } /* in the new term it rejects the old leader's rounds */
  od
}

active proctype Successor() {
#ifdef VOTE_WITHOUT_RENEWAL
  atomic { vote == sent -> waiting = LEASE + MARGIN };
#else
  atomic { vote == sent -> waiting = voteSays + LEASE + MARGIN };
#endif
#ifdef WAIT_FOR_BROKER
  heartbeat == none;
#endif
  waiting == 0 -> moved = true
}

active proctype Broker() {
  do
  :: atomic { heartbeat = sent; heartbeatLeft = LEASE + DRIFT }
#ifdef LEASE_FROM_RESPONSE
  :: atomic { heartbeat == answered -> heartbeat = none; lease = LEASE }
#else
  :: atomic { heartbeat == answered -> heartbeat = none; lease = heartbeatLeft }
#endif
  :: atomic { lease > 0 -> assert(!moved) } /* serves a committed offset */
  od
}

ltl handover { [] (vote == sent -> <> moved) }
