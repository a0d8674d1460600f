/** Removes passwords from text that is stored in a run directory, because people share those. */

export const HIDDEN = "***";

const SECRET_NAME = String.raw`(?:passw(?:or)?d|pass(?:phrase)?|_pwd|secret|token|auth|credentials?|(?:api|access|secret)[-_]?key)`;
/** The first group stays. */
const PATTERNS = [
  // user:password@host, but not image:tag@digest.
  /((?:\/\/|^|[\s='",])[\w.%~+-]{0,100}:)(?!\/\/)[^\s@'"]{1,200}(?=@(?!sha256:))/g,
  new RegExp(String.raw`(${SECRET_NAME}=)(?:"[^"\n]*"|'[^'\s]+'|[^\s&;'"]+)`, "gi"),
  new RegExp(String.raw`(--[\w-]{0,30}${SECRET_NAME} +|sshpass +-p *)(?:'[^'\n]*'|[^\s'"-][^\s'"]*)`, "gi"),
];
/** Shorter values would match ordinary text. */
const LENGTH_MIN = 6;

const SECRET_VARIABLE = new RegExp(
  `(?:${SECRET_NAME}|authorization|cookie|(?:private|signing|encryption|master|jwt)[-_]key)$`,
  "i",
);
const values = new Map<string, RegExp>();

/** From now on, hides the values of those of these variables or headers whose names say that they are secret. */
export function addSecrets(variables: { readonly [name: string]: string | undefined }): void {
  for (const [name, text = ""] of Object.entries(variables)) {
    const value = text.replace(/^(?:Bearer|Basic) /, "");
    // Without the name of a database that is its own password.
    if (SECRET_VARIABLE.test(name) && value.length >= LENGTH_MIN)
      values.set(value, new RegExp(`(?<!--db )${value.replaceAll(/[^\w]/g, "\\$&")}`, "g"));
  }
}
addSecrets(process.env);

/**
 * Hides the passwords of URLs, what follows names such as PASSWORD= and --token, and the values of environment variables with
 * such names.
 */
export function hideSecrets(text: string): string {
  const withoutValues = [...values.values()].reduce((rest, value) => rest.replace(value, HIDDEN), text);
  return PATTERNS.reduce((rest, pattern) => rest.replace(pattern, `$1${HIDDEN}`), withoutValues);
}
