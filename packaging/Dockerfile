# An image that contains only tesd. docs/cluster/containers.md says how to build it in a clone, or in an unpacked Linux archive.
# scripts/image replaces the first stage by a directory with the same files.
FROM --platform=$BUILDPLATFORM golang:1.27-alpine AS build
ARG TARGETARCH
WORKDIR /files
COPY . .
RUN if [ -f go.mod ]; then \
      export CGO_ENABLED=0 GOTOOLCHAIN=auto GOARCH=$TARGETARCH && \
      go build -trimpath -buildvcs=false -ldflags='-s -w' -o tesd ./cmd/tesd && \
      sh scripts/licenses > LICENSES-OF-LIBRARIES; \
    fi
RUN cp /etc/ssl/certs/ca-certificates.crt . && mkdir -p empty root/etc root/var/lib && mkdir -m 1777 root/tmp

FROM scratch
COPY --from=build /files/root /
# New volumes at these paths inherit this owner.
COPY --from=build --chown=65532:65532 /files/empty /etc/tesd
COPY --from=build --chown=65532:65532 /files/empty /var/lib/tesd
COPY --from=build /files/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /files/LICENSE /files/LICENSES-OF-LIBRARIES /usr/share/doc/tesd/
COPY --from=build --chmod=755 /files/tesd /usr/bin/tesd
USER 65532:65532
WORKDIR /var/lib/tesd
ENV PATH=/usr/bin \
    TESD_DATA_DIR=/var/lib/tesd \
    TESD_HTTP=0.0.0.0:8001 \
    TESD_RAFT=0.0.0.0:9001 \
    TESD_RAFT_TLS_CA=/etc/tesd/ca.crt \
    TESD_RAFT_TLS_REQUIRED=true \
    TESD_ENDPOINTS=https://localhost:8001 \
    TESD_CA_FILE=/etc/tesd/ca.crt
EXPOSE 8001 9001
HEALTHCHECK --interval=10s --start-period=60s CMD ["tesd", "status", "--checks"]
ENTRYPOINT ["tesd"]
CMD ["serve"]
