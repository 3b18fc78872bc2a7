# From the root of the repository: docker build -f examples/kubernetes/Dockerfile -t IMAGE . && docker push IMAGE
FROM rust:1.100-bookworm AS build
WORKDIR /src
COPY . .
RUN cargo build --release --locked

# The job needs a shell, and `kubectl cp` needs tar.
FROM debian:bookworm-slim
COPY --from=build /src/target/release/dynamo-sim /usr/local/bin/
