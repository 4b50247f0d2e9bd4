# One Queen TS node, and the command `queen-ts`. Build from the root of the repository.

# Only what decides the dependencies, so that a change of the source installs nothing again.
FROM node:26 AS manifests
WORKDIR /source
COPY . .
RUN mkdir /manifests && \
    cp --parents .npmrc package*.json */package.json packages/*/package.json /manifests && \
    cd /manifests && npm pkg delete scripts

FROM node:26 AS dependencies
WORKDIR /app
COPY --from=manifests /manifests .
# The versions of the lock file, without what the package has bundled. The native modules are prebuilt.
RUN npm pkg delete workspaces devDependencies && npm install --ignore-scripts

FROM node:26 AS tools
WORKDIR /build
COPY --from=manifests /manifests .
RUN npm ci

FROM tools AS build
COPY . .
RUN npm pack --loglevel=warn && mkdir /app && tar -xzf queen-ts-*.tgz -C /app --strip-components=1

FROM node:26-slim
# A published port does not lead to the container's loopback. So a node needs JWT, or QUEEN_ALLOW_ANONYMOUS=true.
ENV NODE_ENV=production \
    QUEEN_BIND_ADDR=0.0.0.0 \
    QUEEN_RAFT_DIR=/data/node \
    QUEEN_LOG_JSON=true
COPY --from=dependencies /app/node_modules /app/node_modules
COPY --from=build /app /app
COPY deploy/docker/entrypoint.sh /usr/local/bin/
# A new volume takes the owner of the directory that it covers.
RUN chmod 755 /usr/local/bin/entrypoint.sh /app/scripts/queen-ts.mjs && \
    ln -s /app/scripts/queen-ts.mjs /usr/local/bin/queen-ts && \
    install -d -o node -g node /data /shared /backups
USER node
VOLUME /data
EXPOSE 6632 7400 9092
# The check asks its own container, for whose loopback address no certificate is issued.
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s \
  CMD ["node", "-e", "require(process.env.QUEEN_TLS_CERT ? 'https' : 'http').get({ host: '127.0.0.1', port: process.env.PORT || 6632, path: '/health', rejectUnauthorized: false }, (r) => process.exit(r.statusCode === 200 ? 0 : 1)).on('error', () => process.exit(1))"]
ENTRYPOINT ["entrypoint.sh"]
