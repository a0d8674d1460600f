/** Makes the JSON Schemas of the package from those that validate the files. The build runs it. */

import * as z from "zod";
import { toKebabCase } from "../../checker/base/text.js";
import { launchTemplate } from "../cluster/launch.js";
import { TEST_OPTIONS } from "../config/options.js";
import { SHARED_FIELDS, suiteSchema } from "../config/suite.js";
import {
  scoreSchema,
  subjectSchema,
  tableRowSchema,
  tableSchema,
} from "../result/diagnosis/result-schemas.js";
import { violationSchema } from "../result/diagnosis/violations.js";
import { type StoredVerdict, storedVerdict } from "../result/directory/run-directory.js";
import { databaseDefinition } from "../store/database/definition-schema.js";
import { DATABASES } from "../store/database/known/catalogue.js";

/** The options under `run`, in every spelling. They are read as text, so any value may be right. */
function describeOptions(): z.ZodType {
  const fields = Object.entries(TEST_OPTIONS).flatMap(([name, option]) => {
    const field = z.unknown().optional().meta({ description: option.description });
    const spellings = [name, toKebabCase(name)];
    return spellings.map((spelling) => [spelling, field] as const);
  });
  return z.strictObject(Object.fromEntries(fields));
}

/** These fields take any value at first, because a second step explains their mistakes better. */
const SECOND_STEPS = new Map<unknown, z.ZodType>([
  [
    SHARED_FIELDS.database,
    z.union([
      databaseDefinition,
      z.string().meta({ examples: [...DATABASES.keys()] }),
      z.looseObject({ extends: z.enum([...DATABASES.keys()]) }),
    ]),
  ],
  [SHARED_FIELDS.run, describeOptions()],
  [databaseDefinition.shape.start, launchTemplate],
]);

const { shape: read } = storedVerdict;

const table = tableSchema.extend({ rows: z.array(tableRowSchema.omit({ trial: true })) });

/** kvtest writes more fields than it reads back. The objects within them may have further fields. */
const writtenVerdict = z.object({
  format: read.format.describe("The version of this format."),
  status: read.status.describe("The worst result of the checkers in `expectedChecks`."),
  because: read.because.describe("The reason for the status, for people."),
  expectedChecks: read.expectedChecks.describe(
    "The checkers that count. The others are informational.",
  ),
  verdicts: read.verdicts.describe("The result of each checker."),
  lostWrites: read.lostWrites.describe("The acknowledged writes that are missing, if counted."),
  history: read.history.describe("The length and the hash of the history that was checked."),
  subject: subjectSchema.describe("What was tested."),
  scorecard: z.array(scoreSchema).describe("The rows of the summary."),
  violations: z.array(violationSchema).describe("The distinct defects, the most harmful first."),
  excuses: storedVerdict.shape.excuses.describe(
    "What was seen and did not count, by reason. Absent if all did.",
  ),
  table: table.nullable().describe("The result of each trial, with a cell for each property."),
} satisfies Record<keyof StoredVerdict, z.ZodType>);

function convert(schema: z.ZodType): object {
  const { $schema: _, ...converted } = z.toJSONSchema(schema, {
    target: "draft-7",
    io: "input",
    unrepresentable: "any",
    override({ zodSchema, jsonSchema }) {
      const second = SECOND_STEPS.get(zodSchema);
      if (second !== undefined) Object.assign(jsonSchema, convert(second));
      // `readonly()` is meant for the compiler, and says nothing about a file.
      delete jsonSchema.readOnly;
      // YAML has no functions.
      if (zodSchema instanceof z.ZodCustom) jsonSchema.not = {};
      // A node that is listed without fields is null.
      if (Object.is(zodSchema, databaseDefinition.shape.nodes.unwrap().valueType)) {
        Object.assign(jsonSchema, { type: ["object", "null"] });
      }
    },
  });
  return converted;
}

const $schema = "http://json-schema.org/draft-07/schema#";

/** The schemas, by the names of their files in `dist`. */
export const JSON_SCHEMAS = {
  "config.schema.json": { $schema, title: "kvtest.config.yaml", ...convert(suiteSchema) },
  "verdict.schema.json": { $schema, title: "verdict.json", ...convert(writtenVerdict) },
};
