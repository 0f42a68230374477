# The image of a node, a worker or a command: docs/deploy.md.
FROM node:26-slim AS build
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
# The image gets the files of the npm package, and the versions of the lock file.
RUN npm pack --silent \
  && tar -xzf quorate-*.tgz \
  && cp package-lock.json package \
  && npm ci --prefix package --omit=dev --ignore-scripts

FROM node:26-slim
# Process 1 must reap orphans, and can't kill itself if a disk hangs. So tini is process 1.
RUN apt-get update \
  && apt-get install --yes --no-install-recommends tini \
  && rm -rf /var/lib/apt/lists/*
COPY --from=build /build/package /opt/quorate
# A new volume gets the owner of the directory that it is mounted on.
RUN ln -s /opt/quorate/bin/quorate.js /usr/local/bin/quorate \
  && install -d -o 10001 -g 10001 -m 0700 /var/lib/quorate /etc/quorate
USER 10001:10001
ENV QUORATE_DATA_DIR=/var/lib/quorate
WORKDIR /var/lib/quorate
VOLUME /var/lib/quorate
EXPOSE 7401 7501
STOPSIGNAL SIGTERM
# Not readiness: a node without a quorum must not be restarted.
HEALTHCHECK --interval=10s --timeout=10s --start-period=30s CMD ["quorate", "status", "--check", "live"]
ENTRYPOINT ["tini", "-s", "--", "quorate"]
CMD ["start"]
