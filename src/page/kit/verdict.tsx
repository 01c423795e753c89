import type { ComponentChildren } from "preact";
import { Sign, type Tone } from "./parts.js";

/** How things stand, in one sentence. A screen reader says it when it changes. */
export function Verdict({ tone, sentence, children }: { tone: Tone; sentence: string; children?: ComponentChildren }) {
  return (
    <div class={`verdict ${tone}`}>
      <Sign tone={tone} />
      <p class="sentence" role="status">
        {sentence}
      </p>
      {children}
    </div>
  );
}
