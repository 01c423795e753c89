# docker build -f deploy/Dockerfile -t kontiki:0.7.0 .
# Runs on the machines of --platform: linux/amd64, linux/arm64, or both with `docker buildx build --push`. The build itself needs no emulation.
FROM node:26.15.1-bookworm-slim AS node

# The build is the same for all machines. Its compiler and bundler are native, so this stage has the packages of the building one.
FROM --platform=$BUILDPLATFORM node:26-bookworm-slim AS dist
WORKDIR /source
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN node .ci/build/build.mjs

FROM --platform=$BUILDPLATFORM node:26-bookworm-slim AS build
ARG TARGETARCH
WORKDIR /source
COPY package.json package-lock.json ./
RUN arch=${TARGETARCH:-$(dpkg --print-architecture)} && \
    npm ci --ignore-scripts --no-audit --no-fund --omit=dev --os=linux --libc=glibc --cpu=$(echo $arch | sed s/amd64/x64/)
RUN arch=${TARGETARCH:-$(dpkg --print-architecture)} && dpkg --add-architecture $arch && apt-get update && \
    cd /tmp && apt-get download busybox-static:$arch bash-static:$arch libatomic1:$arch && \
    for one in *.deb; do dpkg -x $one /packages; done
COPY . .
COPY --from=dist /source/dist dist
RUN node deploy/image.mjs /app && node deploy/image-root.mjs /root-files /packages
# In the base image /bin is a link to /usr/bin, and a folder cannot be copied over a link.
RUN mv /root-files/bin/* /root-files/usr/bin/ && rmdir /root-files/bin

# The C library and certificates. Any user can read all files, and users of group 0, as on OpenShift, can write to /data.
FROM gcr.io/distroless/cc-debian13
COPY --from=node /usr/local/bin/node /usr/bin/node
COPY --from=build --chmod=755 /app /app
COPY --from=build /root-files/ /
ENV PATH=/app:/usr/bin:/bin NODE_ENV=production
USER 10001:10001
WORKDIR /data
EXPOSE 9092 9093 8080
ENTRYPOINT ["/etc/kontiki-entrypoint"]
CMD ["/etc/kafka/docker/run"]
