# An image with quorate and ssh, for examples/fleet and examples/drift:
#
#   podman build -t quorate .
ARG BASE=docker.io/library/debian:trixie-slim

FROM docker.io/library/rust:1.95-slim-trixie AS build
WORKDIR /src
COPY Cargo.toml Cargo.lock build.rs README.md ./
COPY src src
COPY modules modules
# Cargo.toml declares the test tools as examples.
COPY tests/tools tests/tools
RUN cargo build --release --locked --bin quorate

FROM $BASE
# ssh takes the home directory from /etc/passwd, and refuses to run without an entry there.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates openssh-client \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --uid 65532 --user-group --create-home quorate
COPY --from=build /src/target/release/quorate /usr/local/bin/
USER 65532:65532
WORKDIR /spec
ENTRYPOINT ["quorate"]
