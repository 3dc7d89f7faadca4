// Writes a file as the text that a registry stores. All spellings of one schema give one text:
// comments go, and types and options get one form. Read again, each message has the index that it
// had, which libprotobuf's own printer does not ensure beside maps.
#pragma once

#include <cstdint>
#include <google/protobuf/descriptor.h>
#include <string>
#include <string_view>

#include "serde/schema.h"

namespace moldau::serde::protobuf {

namespace pb = google::protobuf;

// How a text shows the entry of a map, or a group, whose index is below a declared message's.
enum class Layout : std::uint8_t {
  kInOrder,   // by the position of its field, which only protoc counts
  kDeclared,  // an entry as a message, and a group by a place
  kLast,      // not at all, so the declared messages move up
};

// Follows the name of a declared entry. Other registries break the line there.
inline constexpr std::string_view kEntryOpening = " { option map_entry = true; ";
inline constexpr std::string_view kPlaceComment =
    "// Gives the next messages the same indexes in every client.";

// kNormalized sorts imports, fields and the values of enums; kIdentity all but messages.
[[nodiscard]] std::string proto_text(const pb::FileDescriptor& file, TextForm form, Layout layout);

}  // namespace moldau::serde::protobuf
