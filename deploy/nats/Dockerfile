# A region's nats-server, configured by start.sh and run as a non-root user. Build context: deploy/nats.
ARG NATS_IMAGE=nats:2.15-alpine
FROM ${NATS_IMAGE}
COPY start.sh /etc/nats/start.sh
# A new volume takes its owner from here.
RUN mkdir -p /data && chown 1000:1000 /data
USER 1000:1000
EXPOSE 4222 6222
HEALTHCHECK --interval=10s --timeout=15s --start-period=120s --retries=5 CMD ["wget", "-q", "-O", "/dev/null", "http://127.0.0.1:8222/healthz"]
ENTRYPOINT ["/bin/sh", "/etc/nats/start.sh"]
CMD []
