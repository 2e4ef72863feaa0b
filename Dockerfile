FROM debian:bookworm-slim AS build
# With it, ./dev fetches the compiler, CMake and Python, of which Debian has older versions.
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
WORKDIR /src
COPY . .
ARG BRAID_REVISION
# By default, ./dev starts as many compilers as the available memory allows.
ARG BRAID_BUILD_JOBS
RUN ./dev package

FROM debian:bookworm-slim
COPY --from=build /src/build/packages/*.deb /tmp/
RUN apt-get update \
 && apt-get install -y --no-install-recommends /tmp/*.deb libgssapi-krb5-2 netcat-openbsd net-tools \
 && rm -rf /tmp/*.deb /var/lib/apt/lists/* \
 && useradd --uid 1000 --no-create-home braid
COPY packaging/docker-run /etc/kafka/docker/run
COPY packaging/docker-health /etc/kafka/docker/health
COPY packaging/image /usr/lib/braid/image
RUN /usr/lib/braid/image/install
ENV KAFKA_HOME=/opt/kafka
USER 1000
EXPOSE 9092 9404
VOLUME /var/lib/kafka/data
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --start-period=60s CMD ["/etc/kafka/docker/health"]
CMD ["/etc/kafka/docker/run"]
