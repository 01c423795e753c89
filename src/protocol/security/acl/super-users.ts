/** `super.users`: principals that may do everything, regardless of ACLs. Separated by semicolons, since a certificate's name has commas; there is no escaping. */

/** @returns the principals as ACLs write them, or which item is wrong */
export function readSuperUsers(text: string): ReadonlySet<string> | { readonly wrong: string } {
  const users = text
    .split(";")
    .map((one) => one.trim())
    .filter((one) => one !== "");
  const wrong = users.find((one) => !/^[^:]+:./s.test(one));
  if (wrong !== undefined) return { wrong: `${wrong} is not a principal: write User:NAME, separated by semicolons` };
  return new Set(users);
}
