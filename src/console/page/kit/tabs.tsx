/** The parts of one subject, each with an address of its own. */
export function Tabs<Name extends string | undefined>(props: {
  label: string;
  tabs: readonly (readonly [text: string, name: Name])[];
  shown: Name;
  hrefOf: (name: Name) => string;
}) {
  return (
    <nav class="tabs" aria-label={props.label}>
      {props.tabs.map(([text, name]) => (
        <a key={text} href={props.hrefOf(name)} aria-current={name === props.shown ? "page" : undefined}>
          {text}
        </a>
      ))}
    </nav>
  );
}
