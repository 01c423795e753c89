export function short(value: number | undefined): string;
export function table(rows: readonly (readonly string[])[], hasFigures?: boolean): string;
