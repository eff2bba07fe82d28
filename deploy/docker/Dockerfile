# The image of a node: one static binary, which includes root certificates, its licences and SBOM, and an empty
# directory for the cache. It runs as user 65532, also with a read-only root file system.
#
#   docker build -f deploy/docker/Dockerfile -t rookery .
#   docker buildx build --platform linux/amd64,linux/arm64 -f deploy/docker/Dockerfile -t REGISTRY/rookery:1 --push .
#
# "make image" builds the same image without a Docker engine. It reads the last stage of this file.
FROM --platform=$BUILDPLATFORM golang:1.27.5 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN --mount=type=cache,target=/go/pkg/mod go mod download
COPY . .
ARG TARGETOS
ARG TARGETARCH
ARG VERSION=unknown
ARG COMMIT
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH \
    go build -tags nodynamic -trimpath -ldflags "-s -w -X main.version=$VERSION -X main.commit=$COMMIT" -o /image/rookery ./cmd/rookery && \
    deploy/packages/notices /image/rookery /image/doc && mkdir /image/cache

FROM scratch
ARG VERSION=unknown
ARG COMMIT
LABEL org.opencontainers.image.title="Rookery"
LABEL org.opencontainers.image.description="A cluster of caching proxy nodes in front of S3"
LABEL org.opencontainers.image.licenses="MIT"
LABEL org.opencontainers.image.version="$VERSION"
LABEL org.opencontainers.image.revision="$COMMIT"
COPY --from=build /image/rookery /rookery
COPY --from=build /image/doc /usr/share/doc/rookery
COPY --from=build --chown=65532:65532 /image/cache /var/lib/rookery
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["/rookery"]
CMD ["serve", "--config", "/etc/rookery/rookery.yaml"]
