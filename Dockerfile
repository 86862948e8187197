# A node in a container. It needs the host's network, as multicast does not reach others:
#   docker build -t distchat .
#   docker run --detach --name distchat --network host --volume distchat:/data distchat
#   docker exec distchat distchat tail general -f
# A relay. On the host's network it sees the true addresses of nodes, which they need to punch holes:
#   docker run --detach --name relay --network host --volume relay:/data distchat distchat relay --quiet --public HOST
#   docker exec relay distchat relay --address
FROM rust:1-slim-bookworm AS build
RUN apt-get update && apt-get install --yes --no-install-recommends gcc libc6-dev
WORKDIR /build
COPY . .
RUN cargo build --locked --profile packaged --package distchat

FROM debian:bookworm-slim
RUN useradd --system --no-create-home --home-dir /data distchat \
    && mkdir --mode=700 /data /run/distchat && chown distchat /data /run/distchat
COPY --from=build /build/target/packaged/distchat /usr/local/bin/
USER distchat
ENV DISTCHAT_DATA_DIR=/data DISTCHAT_RUN_DIR=/run/distchat
VOLUME /data
STOPSIGNAL SIGTERM
CMD ["distchat", "daemon", "--room", "general"]
