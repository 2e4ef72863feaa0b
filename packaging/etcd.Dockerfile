# etcd 3.6 for the Compose file and the Helm chart. It also has 3.5, through which etcd/run upgrades the volumes of 3.4.
FROM golang:1.27-bookworm AS build
COPY etcd/build /usr/local/bin/build-etcd
RUN build-etcd 3.5.37 /etcd/3.5 etcd
RUN build-etcd 3.6.18 /etcd/3.6 etcd etcdctl etcdutl bbolt

FROM debian:bookworm-slim
COPY --from=build /etcd/3.5/etcd /usr/local/bin/etcd-3.5
COPY --from=build /etcd/3.6/etcd /usr/local/bin/etcd-3.6
COPY --from=build /etcd/3.6/etcdctl /etcd/3.6/etcdutl /etcd/3.6/bbolt /usr/local/bin/
COPY --from=build /etcd/3.5/licenses /etcd/3.6/licenses /usr/share/doc/etcd/
COPY etcd/run /usr/local/bin/etcd
RUN install -d -o 1000 -g root -m 775 /var/lib/etcd
USER 1000
EXPOSE 2379 2380
VOLUME /var/lib/etcd
CMD ["etcd", "--data-dir=/var/lib/etcd/data"]
