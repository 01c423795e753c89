import { useState } from "preact/hooks";
import type { MoveTarget } from "../../../protocol/reports/console-change-forms.js";
import { Field, Loaded } from "../kit/components.js";
import { useView } from "../kit/use-polled-data.js";
import { Change, Opener, useForm } from "./change-dialog.js";

export function MoveTopic({ topic }: { topic: string }) {
  return (
    <Opener label="Move topic">{(close) => <Dialog topic={topic} partition={null} now={[]} onClose={close} />}</Opener>
  );
}

export function MovePartition(props: { topic: string; partition: number; replicas: readonly number[] }) {
  const { topic, partition, replicas } = props;
  const label = (
    <>
      Move<span class="unseen"> partition {partition}</span>
    </>
  );
  return (
    <Opener label={label} isQuiet>
      {(close) => <Dialog topic={topic} partition={partition} now={replicas} onClose={close} />}
    </Opener>
  );
}

function Dialog(props: { topic: string; partition: number | null; now: readonly number[]; onClose: () => void }) {
  const { topic, partition, now, onClose } = props;
  const targets = useView<readonly MoveTarget[]>("move-targets", {}, { poll: false });
  const [chosen, setChosen] = useState(now);
  const [typed, control] = useForm({ replicas: "", throttle: "" });
  const to = chosen.filter((id) => targets.data?.some((one) => one.id === id));
  // When a single partition is moved, it gets one replica on each selected broker.
  const replicas = partition === null ? typed.replicas : to.length === now.length ? "" : `${to.length}`;
  const form = { ...typed, topic, partition: `${partition ?? ""}`, to: to.join(","), replicas };
  const toggle = (id: number) => setChosen(chosen.includes(id) ? chosen.filter((one) => one !== id) : [...chosen, id]);
  const title = partition === null ? `Move ${topic}` : `Move partition ${partition} of ${topic}`;
  return (
    <Change name="move-replicas" form={form} title={title} action="Move" onClose={onClose}>
      <fieldset class="change-brokers row">
        <legend>Target brokers</legend>
        <Loaded view={targets}>
          {(brokers) =>
            brokers.map(({ id, rack }) => (
              <label key={id}>
                <input type="checkbox" checked={chosen.includes(id)} onChange={() => toggle(id)} /> Broker {id}
                {rack !== null && <span class="muted"> in {rack}</span>}
              </label>
            ))
          }
        </Loaded>
      </fieldset>
      <div class="change-pair">
        {partition === null && (
          <Field label="Replicas">
            <input inputMode="numeric" placeholder="unchanged" {...control("replicas")} />
          </Field>
        )}
        <Field label="Throttle" hint="Bytes per second per broker, such as 50MiB">
          <input placeholder="none" {...control("throttle")} />
        </Field>
      </div>
    </Change>
  );
}
