# An image that contains only tesd. Build it in a checkout, or in an unpacked Linux archive:
#   docker build --file packaging/Dockerfile --tag tesd:0.4.0 .
FROM golang:1.26-alpine AS build
WORKDIR /src
COPY . .
RUN if [ -f go.mod ]; then CGO_ENABLED=0 GOTOOLCHAIN=auto go build -trimpath -buildvcs=false -o tesd ./cmd/tesd; fi

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build --chmod=755 /src/tesd /usr/bin/tesd
USER 65532:65532
# New volumes at these paths inherit this owner.
WORKDIR /etc/tesd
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
