# kvtest with the Linux tools that it needs. On macOS and Windows, kvtest builds this by itself.
# The context is the installed package, or this repository after `npm ci`:
#
#     docker build --file src/Dockerfile --tag kvtest .
FROM node:22-trixie-slim

RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates curl faketime git iproute2 nftables procps python3 strace tini \
    && rm -rf /var/lib/apt/lists/* \
    && mkdir -m 1777 /var/tmp/home \
    && ln -s /opt/kvtest/dist/src/cli/main.js /usr/local/bin/kvtest

# Nothing can be installed later, so the image gets the clients of all protocols.
COPY package.json /opt/kvtest/
RUN cd /opt/kvtest \
    && npm pkg delete scripts devDependencies peerDependenciesMeta peerDependencies.vitest \
    && npm install --ignore-scripts --no-audit \
    && npm cache clean --force
COPY dist /opt/kvtest/dist

# Nodes write to overlays, which neither the container's own files nor a shared folder can hold.
VOLUME /var/tmp
ENV LANG=C.UTF-8
ENV HOME=/var/tmp/home
ENV KVTEST_VOLUME=/var/tmp
ENTRYPOINT ["tini", "--"]
CMD ["kvtest", "--help"]
