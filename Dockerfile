# Builds the container image from a clone, also on macOS and Windows:  docker build -t moldau .
# No container engine has run this file: ./test debian13 runs its commands in a chroot.
FROM debian:13 AS build
WORKDIR /src
COPY . /src
RUN ./run --build
RUN packaging/image.py --unpacked build/release/moldau /image

FROM scratch
COPY --from=build /image /
USER 10001
WORKDIR /var/lib/moldau
VOLUME /var/lib/moldau
EXPOSE 8081 9092 9644
ENTRYPOINT ["/usr/bin/moldau-entrypoint"]
CMD ["start", "--config", "/etc/moldau/server.properties"]
