import type { Step } from "../../drawings/playback-steps.js";

const CAPTIONS_SHOWN = 4;

/** @param props.start the text before the first step */
export function Captions({
  step,
  isAnnounced,
  start,
}: {
  step: Step | undefined;
  isAnnounced: boolean;
  start: string;
}) {
  const all = step?.captions ?? [{ kind: "event", text: start }];
  const shown = all.filter(({ kind }, i) => i < CAPTIONS_SHOWN || kind === "violation");
  const lessons = [...new Set(shown.flatMap(({ lesson }) => lesson ?? []))];
  return (
    <div class="captions" aria-live={isAnnounced ? "polite" : "off"} aria-atomic="true">
      <p class="happened">
        {shown.map(({ text }) => text).join(" ")}
        {all.length > shown.length && ` And ${all.length - shown.length} more.`}
      </p>
      <p>{lessons.slice(0, 2).join(" ")}</p>
    </div>
  );
}
