import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Sign, type Tone } from "./parts.js";

/** How things stand, in one sentence. A screen reader says it when its words change, not for each new number. */
export function Verdict({ tone, sentence, children }: { tone: Tone; sentence: string; children?: ComponentChildren }) {
  const words = sentence.replaceAll(/[\d,.]/g, "");
  const isFirst = useRef(true);
  const [news, setNews] = useState("");
  useEffect(() => {
    if (!isFirst.current) setNews(sentence);
    isFirst.current = false;
  }, [words]);
  return (
    <div class={`verdict ${tone}`}>
      <Sign tone={tone} />
      <p class="sentence">{sentence}</p>
      {children}
      <p class="unseen" role="status">
        {news}
      </p>
    </div>
  );
}
