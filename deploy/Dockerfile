# One image for servers, workers and node agents. Pass `agent …` or `worker …` as the command.
#
# docker build -f deploy/Dockerfile -t steppe .
#
# The build context is either a checkout, which is built here, or the npm package, which already contains dist/.
ARG NODE_IMAGE=node:26-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /src
COPY . .
RUN if [ -d packages ]; then \
      npm ci --no-audit --no-fund && node scripts/generate.js && node scripts/build.js; \
    fi && mkdir /app && cp -R bin dist package.json deploy/entrypoint.sh deploy/healthcheck.js /app

FROM ${NODE_IMAGE}
COPY --from=build /app /app
# The user is numeric, so that a container runtime can verify that it is not root.
RUN mkdir -p /data /app/compile-cache && chown 1000:1000 /data /app/compile-cache
USER 1000:1000
ENV PATH=/app/bin:$PATH NODE_ENV=production NODE_COMPILE_CACHE=/app/compile-cache
# An agent that has started fills the compile cache, which saves each container a third of its CPU time at startup.
# Node keeps a cache for each user, and a node agent that runs docker tasks is root.
RUN node /app/dist/steppe.js agent -dev >/dev/null & \
    until node /app/healthcheck.js 2>/dev/null; do kill -0 $! && sleep 1 || exit; done; kill $! && wait $!; \
    node /app/dist/steppe.js worker -help >/dev/null && cd /app/compile-cache && for own in *-1000; do ln -s $own ${own%1000}0; done
WORKDIR /data
EXPOSE 4646 4647
# The timeouts are long because a host that starts thirty containers at once is slow to respond.
HEALTHCHECK --interval=10s --timeout=15s --start-period=120s --retries=5 CMD ["node", "/app/healthcheck.js"]
ENTRYPOINT ["/bin/sh", "/app/entrypoint.sh"]
CMD ["agent", "-dev", "-bind", "0.0.0.0", "-insecure"]
