/** Short histories in the notation of Jepsen. */

/** Lines of EDN. `7 ok read 1`: client, type, f, value. */
export const events = (...lines: readonly string[]): string =>
  lines
    .map((line) =>
      line.replace(/^(\S+) (\S+) (\S+) (.*)$/, "{:process $1 :type :$2 :f :$3 :value $4}"),
    )
    .join("\n");
/** Operations that follow each other. `write 1 -> 1` */
export const inTurn = (...operations: readonly string[]): string =>
  events(
    ...operations.flatMap((operation) => {
      const [, f = "", value = "", result = value] =
        /^(\S+) (.*?)(?: -> (.*))?$/.exec(operation) ?? [];
      return [`0 invoke ${f} ${value}`, `0 ok ${f} ${result}`];
    }),
  );
