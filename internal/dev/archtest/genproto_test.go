package archtest

// cockroachdb/errors requires a version of google.golang.org/genproto that
// still contains googleapis/api. An application that uses googleapis/api as
// well, for example with grpc-gateway, would find its packages in two modules,
// and go mod tidy would fail there. This import keeps the first version without
// these packages in go.mod. TestInstall_Tidy checks it.
import _ "google.golang.org/genproto/protobuf/field_mask"
