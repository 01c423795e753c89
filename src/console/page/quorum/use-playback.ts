/** The playback clock of the simulation player. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Step } from "../../drawings/playback-steps.js";
import type { Period } from "../../drawings/role-history.js";

/** A multiple of real time, or `guided`: real time, with a pause at each step to read its caption. */
export type Speed = "guided" | number;

const REST = { minMs: 1_200, perCharacterMs: 22, maxMs: 6_000 };
/** Limits the time added per frame, so that playback does not skip ahead after a stall or while the tab is hidden. */
const FRAME_MAX_MS = 200;

export function usePlayback({ fromMs, untilMs }: Period, steps: readonly Step[], speed: Speed) {
  const [atMs, setAtMs] = useState(fromMs);
  const [isPlaying, setPlaying] = useState(false);
  const playhead = useRef({ atMs, restMs: 0 });
  const move = (toMs: number, restMs = 0) => {
    playhead.current = { atMs: Math.max(fromMs, Math.min(untilMs, toMs)), restMs };
    setAtMs(playhead.current.atMs);
  };

  useLayoutEffect(() => {
    if (!isPlaying) return;
    let lastMs = performance.now();
    const tick = () => {
      const nowMs = performance.now();
      const passedMs = Math.min(FRAME_MAX_MS, nowMs - lastMs);
      lastMs = nowMs;
      frame = requestAnimationFrame(tick);
      const { atMs: wasMs, restMs } = playhead.current;
      if (speed === "guided" && restMs > 0) return void (playhead.current.restMs -= passedMs);
      if (wasMs >= untilMs) return setPlaying(false);
      const toMs = wasMs + passedMs * (speed === "guided" ? 1 : speed);
      const next = speed === "guided" ? steps.find((one) => one.atMs > wasMs) : undefined;
      if (next !== undefined && next.atMs <= toMs) move(next.atMs, readingMs(next));
      else move(toMs);
    };
    let frame = requestAnimationFrame(tick);
    return () => cancelAnimationFrame(frame);
  }, [isPlaying, speed, steps]);

  return {
    atMs,
    isPlaying,
    toggle() {
      if (!isPlaying && playhead.current.atMs >= untilMs) move(fromMs);
      setPlaying(!isPlaying);
    },
    seek(toMs: number) {
      setPlaying(false);
      move(toMs);
    },
    /** Seeks to the next of `times` in the given direction, or to the start or end if there is none. */
    jump(times: readonly number[], direction: 1 | -1) {
      const nowMs = playhead.current.atMs;
      setPlaying(false);
      move(
        direction > 0 ? (times.find((ms) => ms > nowMs) ?? untilMs) : (times.findLast((ms) => ms < nowMs) ?? fromMs),
      );
    },
  };
}

function readingMs({ captions }: Step): number {
  const characters = captions.reduce((sum, { text, lesson = "" }) => sum + text.length + lesson.length, 0);
  return Math.min(REST.maxMs, REST.minMs + characters * REST.perCharacterMs);
}
