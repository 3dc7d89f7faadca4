// Reads what a client sends as a Protobuf schema: the text of a .proto file, or its descriptor in
// base64. libprotobuf trusts its input, so all that would make it recurse or take quadratic time is
// limited here first.
#pragma once

#include <cstddef>
#include <google/protobuf/descriptor.pb.h>
#include <string>
#include <string_view>

#include "serde/protobuf/indexes.h"
#include "serde/schema.h"

namespace moldau::serde::protobuf {

namespace pb = google::protobuf;

// With its package and the messages around it. Each field holds a copy.
inline constexpr std::size_t kFullNameBytesMax = 512;
// Of reserved numbers and of extensions, in one file.
inline constexpr std::size_t kRangesMax = 2000;
// Of one file, message, field or other element.
inline constexpr std::size_t kOptionsMax = 1000;

// An error of libprotobuf, which may quote any bytes of a schema: as ASCII, and cut if it is long.
[[nodiscard]] std::string printable(std::string_view message);

struct SourceFile {
  pb::FileDescriptorProto file;  // with no name, and no json_name that only repeats the default
  Origin origin;
};

[[nodiscard]] Result<SourceFile> read_source(std::string_view source);

// Such as confluent.field_meta. The name counts as a full one in any package.
[[nodiscard]] bool is_meta_option(std::string_view name);

}  // namespace moldau::serde::protobuf
