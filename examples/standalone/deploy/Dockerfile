# docker build -f examples/standalone/deploy/Dockerfile -t registry.example/chat:1 .
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /standalone ./examples/standalone

FROM gcr.io/distroless/static:nonroot
COPY --from=build /standalone /standalone
# A node sets Go's memory limit to two thirds of the container's memory, so it needs no GOMEMLIMIT.
ENTRYPOINT ["/standalone"]
