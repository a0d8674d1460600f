/**
 * Builds the image in which kvtest runs on macOS and Windows. The container gets no access to the
 * engine, so the programs of the database are added to that image beforehand.
 */

import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { packageFile } from "../../../nemesis/host/package-file.js";
import { USER_ID } from "../../../nemesis/host/privileges.js";
import { UsageError } from "../../core/usage-error.js";
import { ProgramError } from "../installed-program.js";
import type { Container } from "../launch.js";
import { createEnvironment, FROM_CONDA_FORGE, installCommand } from "../packages.js";
import { buildImage, listImages, locateCache, openImage } from "./container-image.js";

interface ImageContents {
  /** The images and Dockerfiles of the nodes. */
  readonly containers: readonly Container[];
  /** The packages of the system that the database needs, as `installCommand` names them. */
  readonly packages: readonly string[];
  /** The user and the group that run kvtest in the container. */
  readonly uid: number;
  readonly gid: number;
}

/** In the container, this names a folder that outlasts it, for logs that the user is to read. */
export const KEPT_LOGS_VARIABLE = "KVTEST_KEPT_LOGS";

const hash = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 16);

/** The name of the image of src/Dockerfile. main.js names the rest of the code by its hashes. */
export function nameOwnImage(): string {
  const files = ["src/Dockerfile", "package.json", "dist/src/cli/main.js"];
  return `localhost/kvtest:${hash(files.map((file) => readFileSync(packageFile(file), "utf8")).join())}`;
}

const MICROMAMBA_IMAGE = "docker.io/mambaorg/micromamba:2";

/** The last lines of a failed build say why it has failed. */
const QUOTED_LINES = 10;

/**
 * Builds what the engine does not have yet, and resolves with the name of the image. `say` is
 * called before anything that can take long.
 * @throws UsageError if a build fails
 */
export async function buildOwnImage(
  engine: string,
  { containers, packages, uid, gid }: ImageContents,
  say: (text: string) => void,
): Promise<string> {
  const buildOnce = async (tag: string, file: string, context: string): Promise<string> => {
    const known = await execa(engine, ["image", "inspect", tag], { reject: false });
    if (!known.failed) return tag;

    say(`building ${tag} with ${engine}`);
    const args = ["build", "--force-rm", "--tag", tag, "--file", file, context];
    const { failed, all } = await execa(engine, args, { all: true, reject: false });
    if (!failed) return tag;
    throw new UsageError(`${engine} cannot build ${tag}:`, all.split("\n").slice(-QUOTED_LINES));
  };

  await openImages(containers, say);
  const dockerfile = packageFile("src/Dockerfile");
  const lines = [`FROM ${await buildOnce(nameOwnImage(), dockerfile, packageFile("."))}`];

  const wanted = [...new Set(packages)];
  const installs = wanted
    .filter((name) => !FROM_CONDA_FORGE.has(name))
    .map((name) => installCommand(name, "apt-get", true));
  if (installs.length > 0) {
    // PostgreSQL requires that its user has a name.
    lines.push(`RUN apt-get update && ${installs.join(" && ")} && useradd -o -u ${uid} kvtest`);
  }
  for (const name of wanted.filter((one) => FROM_CONDA_FORGE.has(one))) {
    lines.push(
      `COPY --from=${MICROMAMBA_IMAGE} /bin/micromamba /usr/local/bin/`,
      `RUN HOME=/root ${createEnvironment(name, `/opt/${name}`)}`,
      `ENV PATH=$PATH:/opt/${name}/bin`,
    );
  }

  // Root gives the programs of images to another user.
  const owner = uid === 0 ? `${USER_ID}:${USER_ID}` : `${uid}:${gid}`;
  for (const { name, root } of listImages()) {
    lines.push(`COPY --from=${name} --chown=${owner} / ${root}`);
  }

  const id = hash(lines.join());
  const context = join(locateCache(), "dockerfiles", id);
  mkdirSync(context, { recursive: true });
  writeFileSync(join(context, "Dockerfile"), lines.join("\n"));
  return buildOnce(`localhost/kvtest-test:${id}`, join(context, "Dockerfile"), context);
}

/** Opens the images. Their failures are passed on to the container, which reports them as usual. */
async function openImages(containers: readonly Container[], say: (text: string) => void) {
  for (const { image = "", build, fallback, programs } of containers) {
    if (programs === "machine") continue;
    try {
      await (build === undefined ? openImage(image, say) : buildImage(build, say));
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error;
      if (build === undefined && fallback !== undefined) {
        await openImages([{ build: fallback }], say);
      }
    }
  }
}
