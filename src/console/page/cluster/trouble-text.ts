/** The line for some partitions in the banner, whose sentence has named the brokers that are away already. */

const AWAY = /^brokers? [\d, ]+ (is|are) (down|not answering)$/;

/** @param reason as `kontiki status` has it: causes, separated by semicolons */
export function troubleText(reason: string): string {
  const causes = reason.split("; ");
  const others = causes.filter((cause) => !AWAY.test(cause));
  return others.length === causes.length ? reason : ["under-replicated", ...others].join("; ");
}
