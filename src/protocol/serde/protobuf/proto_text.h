// Writes a file as the text that a registry stores. All spellings of one schema give one text:
// comments go, and types and options get one form. Read again, each message has the index that it
// had, which libprotobuf's own printer does not ensure beside maps.
#pragma once

#include <google/protobuf/descriptor.h>
#include <string>

namespace moldau::serde::protobuf {

namespace pb = google::protobuf;

// `normalized` also sorts imports, fields and the values of enums.
[[nodiscard]] std::string proto_text(const pb::FileDescriptor& file, bool normalized);

}  // namespace moldau::serde::protobuf
