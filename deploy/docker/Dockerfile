# One Queen TS node. Build from the root of the repository.

FROM node:24 AS build
WORKDIR /build
COPY . .
RUN npm ci --no-audit --no-fund && npm run build && npm prune --omit=dev --no-audit --no-fund
# The pinned Node only builds: the image brings its own.
RUN rm -r node_modules/node node_modules/.bin/node

FROM node:24-slim
ENV NODE_ENV=production \
    QUEEN_RAFT_DIR=/data/node \
    QUEEN_LOG_JSON=true
COPY --from=build --chown=root:root /build/package.json /app/package.json
COPY --from=build --chown=root:root /build/node_modules /app/node_modules
COPY --from=build --chown=root:root /build/packages /app/packages
RUN mkdir /data && chown node:node /data
USER node
VOLUME /data
EXPOSE 6632 7400
# The check asks its own container, for whose loopback address no certificate is issued.
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s \
  CMD ["node", "-e", "require(process.env.QUEEN_TLS_CERT ? 'https' : 'http').get({ host: '127.0.0.1', port: process.env.PORT || 6632, path: '/health', rejectUnauthorized: false }, (r) => process.exit(r.statusCode === 200 ? 0 : 1)).on('error', () => process.exit(1))"]
# No shell in between: SIGTERM reaches the node.
# The flags are explained in scripts/node-flags.mjs.
ENTRYPOINT ["node", "--max-semi-space-size=8", "--external-memory-accounted-in-global-limit", "--heap-growing-percent=50", "--no-allocation-site-pretenuring", "/app/packages/server/dist/main.js"]
