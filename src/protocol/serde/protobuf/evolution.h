// Which changes of a file are compatible. The rules are those that users of Confluent's registry
// know, which are stricter than the wire: a message may not go, nor a field's type get a new name.
#pragma once

#include <google/protobuf/descriptor.h>
#include <vector>

#include "serde/schema.h"

namespace moldau::serde::protobuf {

namespace pb = google::protobuf;

[[nodiscard]] std::vector<Error> read_failures(const pb::FileDescriptor& reader,
                                               const pb::FileDescriptor& writer, Steps& left);

}  // namespace moldau::serde::protobuf
